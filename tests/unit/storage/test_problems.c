/* The table of problems on a simulated clock: what it lists, logs and forgets. */
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "io/problems.h"
#include "tests/sim/sim_clock.h"
#include "tests/unit/runner.h"

static int lines;
static char last_line[LOG_LINE_BYTES + 1];
static struct arena arena;
static struct problem *problems;
static const char owners[64];

static void take_line(const char *line, size_t length)
{
    lines++;
    (void)snprintf(last_line, sizeof last_line, "%.*s", (int)length, line);
}

static void setup(void)
{
    sim_clock_reset(1);
    log_set_level(LOG_WARN);
    log_set_output(take_line);
    arena_init(&arena, SIZE_MAX / 2);
    lines = 0;
}

static void teardown(void)
{
    log_set_output(NULL);
    problems_reset();
    arena_free(&arena);
}

static int32_t listed(void)
{
    int32_t count;
    problems = problems_list(&arena, &count);
    return count;
}

static void hold_link(const char *cause)
{
    problem_hold(PROBLEM_LINK_DOWN, ABOUT(owners, VIEW_LITERAL("node 2")), "%s", cause);
}

static void note_write(int group)
{
    char name[16];
    (void)snprintf(name, sizeof name, "g%d", group);
    problem_note(PROBLEM_COORDINATOR_WRITE, ABOUT(.subject = view_text(name)), "No %s.", name);
}

static void keep_noting(int seconds)
{
    for (int i = 0; i < seconds; i++) {
        sim_clock_pass(1000);
        note_write(0);
    }
}

START_TEST(a_state_is_logged_at_once_listed_after_its_wait_and_ends_with_its_owner)
{
    hold_link("Refused.");
    ck_assert_ptr_nonnull(strstr(last_line, "WARN peer: Refused. Check that node"));
    sim_clock_pass(problem_rows[PROBLEM_LINK_DOWN].wait_ms - 1);
    ck_assert_int_eq(listed(), 0);
    sim_clock_pass(3600000);
    problems_release(&owners[1]);
    ck_assert_int_eq(listed(), 1);
    problems_release(owners);
    ck_assert_int_eq(listed(), 0);
}
END_TEST

START_TEST(a_cause_is_logged_again_when_its_words_change_or_after_a_minute)
{
    hold_link("Port 1 refused.");
    hold_link("Port 22 refused.");
    ck_assert_int_eq(lines, 1);
    hold_link("Timed out.");
    sim_clock_pass(59000);
    hold_link("Timed out.");
    ck_assert_int_eq(lines, 2);
    sim_clock_pass(1000);
    hold_link("Timed out.");
    ck_assert_int_eq(lines, 3);
}
END_TEST

START_TEST(a_retry_that_fails_at_once_keeps_the_start)
{
    hold_link("Refused.");
    sim_clock_pass(30000);
    problem_clear(PROBLEM_LINK_DOWN, owners);
    sim_clock_pass(500);
    hold_link("Refused.");
    ck_assert_int_eq(listed(), 1);
    problem_clear(PROBLEM_LINK_DOWN, owners);
    sim_clock_pass(1000);
    hold_link("Refused.");
    ck_assert_int_eq(listed(), 0);
}
END_TEST

START_TEST(a_few_events_are_no_finding_and_many_end_after_the_quiet_time)
{
    for (int burst = 1; burst < PROBLEM_MIN_NOTES; burst++) {
        sim_clock_pass(14000);
        note_write(0);
        note_write(0);
    }
    ck_assert_int_eq(listed(), 0);
    keep_noting(1);
    ck_assert_int_eq(listed(), 1);
    sim_clock_pass(problem_rows[PROBLEM_COORDINATOR_WRITE].quiet_ms);
    ck_assert_int_eq(listed(), 0);
}
END_TEST

START_TEST(a_cause_hides_its_symptoms)
{
    hold_link("Refused.");
    keep_noting(30);
    ck_assert_int_eq(listed(), 1);
    ck_assert_str_eq(problems->row->name, "link.down");
    problems_release(owners);
    ck_assert_int_eq(listed(), 1);
    ck_assert_str_eq(problems->row->name, "coordinator.write");
}
END_TEST

START_TEST(a_flood_of_one_kind_is_bounded_and_hides_no_other)
{
    for (int i = 0; i < 30 * 1000; i++) {
        sim_clock_pass(1);
        note_write(i % 1000);
    }
    ck_assert_int_eq(lines, PROBLEM_MAX_LINES);
    problem_hold(PROBLEM_DISK_FULL, ABOUT(owners, VIEW_LITERAL("/data")), "Full.");
    ck_assert_int_eq(lines, PROBLEM_MAX_LINES + 1);
    ck_assert_int_eq(listed(), PROBLEM_MAX_SUBJECTS + 1);
    ck_assert_str_eq(problems->row->name, "disk.full");
}
END_TEST

START_TEST(a_pass_keeps_its_first_report_and_ends_what_it_has_not_found)
{
    const struct problem_about about = {owners, VIEW_LITERAL("g")};
    problem_find(PROBLEM_GROUP_STUCK, about, "First.");
    problem_find(PROBLEM_GROUP_STUCK, about, "Second.");
    problem_find(PROBLEM_GROUP_STUCK, ABOUT(&owners[1], about.subject), "Another shard's.");
    ck_assert_ptr_nonnull(strstr(last_line, "New or lasting finding (group)"));
    problems_end_pass(owners);
    ck_assert_int_eq(listed(), 1);
    ck_assert(view_is(problems->cause, "First."));
    problems_end_pass(owners);
    ck_assert_int_eq(listed(), 1);
    ck_assert(view_is(problems->cause, "Another shard's."));
}
END_TEST

START_TEST(only_a_held_kind_with_an_effect_changes_the_verdict)
{
    hold_link("Refused.");
    problem_hold(PROBLEM_DISK_FULL, ABOUT(owners), "Full.");
    ck_assert_ptr_null(problems_reason(EFFECT_UNREADY));
    ck_assert_ptr_nonnull(strstr(problems_reason(EFFECT_UNHEALTHY), "disk full"));
    problem_clear(PROBLEM_DISK_FULL, owners);
    ck_assert_ptr_null(problems_reason(EFFECT_UNHEALTHY));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("problems");
    TCase *tests = tcase_create("problems");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, a_state_is_logged_at_once_listed_after_its_wait_and_ends_with_its_owner);
    tcase_add_test(tests, a_cause_is_logged_again_when_its_words_change_or_after_a_minute);
    tcase_add_test(tests, a_retry_that_fails_at_once_keeps_the_start);
    tcase_add_test(tests, a_few_events_are_no_finding_and_many_end_after_the_quiet_time);
    tcase_add_test(tests, a_cause_hides_its_symptoms);
    tcase_add_test(tests, a_flood_of_one_kind_is_bounded_and_hides_no_other);
    tcase_add_test(tests, a_pass_keeps_its_first_report_and_ends_what_it_has_not_found);
    tcase_add_test(tests, only_a_held_kind_with_an_effect_changes_the_verdict);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
