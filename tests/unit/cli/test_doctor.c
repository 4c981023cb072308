/* The thresholds of `ottla doctor`, and the ring that its history comes from. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "broker/diagnostics/load_ring.h"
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
    history[0].disk_free_bytes = 416;
    ck_assert_str_eq(found(), "");
    history[0].disk_free_bytes = 417;
    ck_assert_str_eq(found(), "warning disk012");
    history[0].time_ms = hour_ms - 60000;
    ck_assert_str_eq(found(), "");
    dir.usable_bytes = 150;
    ck_assert_str_eq(found(), "warning disk012");
    dir.usable_bytes = 50;
    ck_assert_str_eq(found(), "error disk012");
}
END_TEST

START_TEST(only_recent_and_repeated_slow_syncs_count)
{
    history[1].syncs = history[2].syncs = 100;
    history[1].sync_us = history[2].sync_us = 90000000;
    ck_assert_str_eq(found(), "");
    history[2].sync_us += 2000000;
    history[2].syncs = 102;
    ck_assert_str_eq(found(), "");
    history[2].syncs = 139;
    ck_assert_str_eq(found(), "warning sync012");
    history[2].syncs = 140;
    ck_assert_str_eq(found(), "");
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

START_TEST(backups_and_certificates_age)
{
    facts.brokers.items->load.backup_interval_ms = 5 * hour_ms;
    ck_assert_str_eq(found(), "");
    facts.now_ms++;
    ck_assert_str_eq(found(), "warning backup");
    facts.now_ms = 1500 * hour_ms;
    ck_assert_str_eq(found(), "warning certificate012, warning backup");
    listener.certificate_end_ms = INT64_MIN;
    ck_assert_str_eq(found(), "error certificate012, warning backup");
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

int main(void)
{
    Suite *suite = suite_create("cli_doctor");
    TCase *cases = tcase_create("doctor");
    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, a_disk_fills);
    tcase_add_test(cases, only_recent_and_repeated_slow_syncs_count);
    tcase_add_test(cases, syncs_limit_producers_if_they_are_slow_and_busy);
    tcase_add_test(cases, backups_and_certificates_age);
    tcase_add_test(cases, errors_come_first);
    tcase_add_test(cases, the_ring_keeps_an_hour_and_follows_the_clock_back);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_set_tap(runner, "-");
    srunner_run_all(runner, CK_SILENT);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
