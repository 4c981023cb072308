/* The thresholds of `ottla doctor`, the ring that its history comes from, and the table of slow
 * requests. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/min_max.h"
#include "broker/diagnostics/load_ring.h"
#include "broker/diagnostics/slow_requests.h"
#include "client/admin/doctor/findings.h"

static const int64_t hour_ms = 3600000;
static struct arena arena;
static struct cluster_facts facts;
static struct log_dir_info dir;
static struct describe_load_response_listener listener;
static struct describe_load_response_sample history[3];

/* A sound cluster of three brokers, which share the variables above. */
static void set_up(void)
{
    array_arena_init(&arena);
    facts = (struct cluster_facts){1000 * hour_ms, .voter_count = 3, .backups = BACKUPS_LISTED,
                                   .last_backup_ms = 990 * hour_ms};
    dir = (struct log_dir_info){"/data", .total_bytes = 1000, .usable_bytes = 400};
    listener = (struct describe_load_response_listener){VIEW_LITERAL("L"), .has_tls = true,
                                                        .has_login = true,
                                                        .certificate_end_ms = 2000 * hour_ms};
    for (int32_t i = 0; i < 3; i++) {
        const char *name = text_number(&arena, i);
        history[i] = (struct describe_load_response_sample){
            i == 0 ? 0 : hour_ms - 2 + i, .disk_free_bytes = 400, .disk_size_bytes = 1000};
        *ARRAY_PUSH(&arena, facts.brokers) = (struct broker_facts){
            {i, {name, 9092}, name},
            NULL,
            false,
            {&dir, 1},
            {.history = history, .history_count = 3, .listeners = &listener, .listeners_count = 1}};
    }
}

static void tear_down(void)
{
    arena_free(&arena);
}

static const char *found(void)
{
    struct findings findings = doctor_examine(&arena, &facts);
    struct strings lines = {0};
    EACH(one, findings) {
        strings_add(&arena, &lines,
                    text_format(&arena, "%s %s%s", doctor_severity_name(one->severity), one->check,
                                ints_join(&arena, one->brokers, "")));
    }
    return strings_join(&arena, lines, ", ");
}

START_TEST(a_disk_fills)
{
    struct load_reading first = {0, .disk_free_bytes = 416, .disk_size_bytes = 1000};
    const struct load_reading last = {hour_ms, .disk_free_bytes = 400, .disk_size_bytes = 1000};
    ck_assert_double_eq(load_ms_until_full(&first, &last), 25.0 * (double)hour_ms);
    first.time_ms = hour_ms - 60000;
    ck_assert_double_eq(load_ms_until_full(&first, &last), -1);
    ck_assert_str_eq(found(), "");
    dir.usable_bytes = 150;
    ck_assert_str_eq(found(), "warning disk012");
    dir.usable_bytes = 50;
    ck_assert_str_eq(found(), "error disk012");
}
END_TEST

START_TEST(live_findings_are_merged_with_causes_first)
{
    static struct describe_load_response_finding live[] = {
        {VIEW_LITERAL("group"), false, VIEW_LITERAL("g"), VIEW_LITERAL("Stuck."), .since_ms = 1},
        {VIEW_LITERAL("sync"), false, VIEW_LITERAL("/d"), VIEW_LITERAL("Slow."), .since_ms = 9},
        {VIEW_LITERAL("sync"), false, VIEW_LITERAL("/d"), VIEW_LITERAL("Slow."), .since_ms = 5}};
    facts.voter_count = 2;
    for (int i = 0; i < 3; i++) {
        facts.brokers.items[i].load.findings = &live[i];
        facts.brokers.items[i].load.findings_count = 1;
    }
    ck_assert_str_eq(found(), "warning sync12, warning group0, warning quorum");
    ck_assert_int_eq(doctor_examine(&arena, &facts).items->since_ms, 5);
    facts.lacks_controller = true;
    ck_assert_str_eq(doctor_examine(&arena, &facts).items->check, "quorum");
}
END_TEST

START_TEST(syncs_limit_producers_if_they_are_slow_and_busy)
{
    history[2].time_ms = history[1].time_ms + 10000;
    history[2].syncs = 1500;
    history[2].sync_us = history[2].sync_busy_us = 5990000;
    ck_assert_str_eq(found(), "");
    history[2].sync_us = history[2].sync_busy_us = 6000000;
    ck_assert_str_eq(found(), "warning sync012");
    ck_assert_ptr_nonnull(strstr(doctor_examine(&arena, &facts).items->problem, "most 20 MB/s"));
    history[2].syncs = 6001;
    ck_assert_str_eq(found(), "");
}
END_TEST

START_TEST(backups_age)
{
    facts.brokers.items->load.backup_interval_ms = 5 * hour_ms;
    ck_assert_str_eq(found(), "");
    facts.now_ms++;
    ck_assert_str_eq(found(), "warning backup");
}
END_TEST

START_TEST(errors_come_first)
{
    facts.voter_count = 2;
    facts.brokers.items[0].unknown = "Denied.";
    facts.brokers.items[0].node.rack = NULL;
    facts.brokers.items[1].node.address.host = "2";
    ck_assert_str_eq(found(), "error address12, warning quorum, warning racks0, skipped broker0");
}
END_TEST

START_TEST(the_ring_keeps_an_hour_and_follows_the_clock_back)
{
    struct load_ring *ring = ARRAY_NEW(&arena, 1, struct load_ring);
    for (int64_t at = 0; at <= 3 * hour_ms; at += LOAD_INTERVAL_MS) {
        load_ring_add(ring, &(struct load_reading){at});
        ck_assert_int_eq(load_ring_at(ring, 0)->time_ms, at > hour_ms ? at - hour_ms : 0);
        ck_assert_int_eq(load_ring_at(ring, ring->count - 1)->time_ms, at);
    }
    load_ring_add(ring, &(struct load_reading){2 * hour_ms + LOAD_INTERVAL_MS, 7});
    ck_assert_int_eq(ring->count, 2);
    ck_assert_int_eq(load_ring_at(ring, 1)->records_in, 7);
}
END_TEST

/* Source 0 sends nine requests in ten, and all of them are slower than the others'. */
START_TEST(each_source_keeps_its_slowest_request)
{
    enum { SOURCES = SLOW_OF_PERIOD / SLOW_OF_SOURCE };
    struct slow_requests *table = ARRAY_NEW(&arena, 1, struct slow_requests);
    unsigned seed = 93;
    for (uint64_t period = 0; period < 5; period++) {
        uint64_t slowest[SOURCES] = {0};
        for (int i = 0; i < 2000; i++) {
            uint64_t source = rand_r(&seed) % 10 == 0 ? (uint64_t)rand_r(&seed) % SOURCES : 0;
            uint64_t rank_us = (5 - period) * 1000 + (uint64_t)rand_r(&seed) % 1000;
            const struct slow_request request = {source, rank_us << (source == 0 ? 8 : 0), period};
            struct slow_request *place = slow_requests_place(table, &request);
            if (place != NULL) {
                *place = request;
            }
            slowest[source] = max_u64(slowest[source], request.rank_us);
        }
        int found = 0;
        EACH_OF(kept, table->entries, 2L * SLOW_OF_PERIOD) {
            ck_assert(kept->rank_us == 0 || kept->period + 1 >= period);
            if (kept->period == period && kept->rank_us == slowest[kept->source]) {
                found |= 1 << kept->source;
            }
        }
        ck_assert_int_eq(found, (1 << SOURCES) - 1);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_doctor");
    TCase *cases = tcase_create("doctor");
    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, a_disk_fills);
    tcase_add_test(cases, live_findings_are_merged_with_causes_first);
    tcase_add_test(cases, syncs_limit_producers_if_they_are_slow_and_busy);
    tcase_add_test(cases, backups_age);
    tcase_add_test(cases, errors_come_first);
    tcase_add_test(cases, the_ring_keeps_an_hour_and_follows_the_clock_back);
    tcase_add_test(cases, each_source_keeps_its_slowest_request);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_set_tap(runner, "-");
    srunner_run_all(runner, CK_SILENT);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
