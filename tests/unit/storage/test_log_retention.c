/* Rolling and retention at the edge values of their settings, as in Kafka's LogSegment.shouldRoll
 * and UnifiedLog.deleteOldSegments. */
#include "storage/partition_log.h"

#include <utime.h>

#include "io/clock.h"
#include "storage/cache/log_cache.h"
#include "tests/unit/runner.h"
#include "tests/unit/storage/support.h"

enum { NO_TIMESTAMP = -1, DAY_MS = 24 * 3600 * 1000 };

struct fixture {
    const char *directory;
    struct support_shard support;
    struct log_settings settings;
    struct partition_log *log;
};

static struct fixture f;

static void open_log(int64_t recovery_point)
{
    struct log_identity identity = {f.directory, "t", 0, {{1}}};
    struct log_recovery recovery = {recovery_point, 0};
    struct log_damage damage;
    ck_assert_int_eq(
        partition_log_open(f.support.shard, &identity, &f.settings, &recovery, &f.log, &damage),
        STATUS_OK);
    ck_assert_str_eq(damage.file, "");
}

static void set_up(void)
{
    f.directory = support_directory();
    f.settings = log_settings_default();
    support_shard_open(&f.support, &(struct log_shard_settings){0});
    open_log(0);
}

static void tear_down(void)
{
    partition_log_close(f.log);
    support_shard_close(&f.support);
    support_clean(f.directory);
}

/* Appends one record and returns the number of segments. */
static size_t append(int64_t timestamp_ms, int64_t now_ms)
{
    struct slice batch = support_batch(partition_log_end(f.log), 0, 1, 10, timestamp_ms);
    ck_assert_int_eq(partition_log_append(f.log, batch, now_ms), STATUS_OK);
    block_unref(batch.block);
    return partition_log_segment_count(f.log);
}

static void reopen(void)
{
    int64_t end = partition_log_end(f.log);
    ck_assert_int_eq(support_flush(&f.support, f.log), STATUS_OK);
    partition_log_close(f.log);
    open_log(end);
}

START_TEST(segment_without_first_timestamp_rolls_by_the_clock)
{
    f.settings.segment_ms = 1000;
    ck_assert_uint_eq(append(NO_TIMESTAMP, 5000), 1);
    ck_assert_uint_eq(append(1, 5500), 1);
    ck_assert_uint_eq(append(DAY_MS, 6000), 1);
    ck_assert_uint_eq(append(NO_TIMESTAMP, 6001), 2);
}
END_TEST

START_TEST(segment_with_first_timestamp_rolls_by_timestamps)
{
    f.settings.segment_ms = 1;
    ck_assert_uint_eq(append(0, 5000), 1);
    ck_assert_uint_eq(append(1, DAY_MS), 1);
    ck_assert_uint_eq(append(NO_TIMESTAMP, DAY_MS), 1);
    ck_assert_uint_eq(append(2, DAY_MS), 2);
    f.settings.segment_ms = INT64_MAX;
    ck_assert_uint_eq(append(INT64_MAX - 1, DAY_MS), 2);
}
END_TEST

START_TEST(jitter_rolls_segments_earlier_by_varying_times)
{
    f.settings.segment_ms = 100;
    f.settings.segment_jitter_ms = 50;
    int64_t shortest = INT64_MAX;
    int64_t longest = 0;
    int64_t rolled_ms = 0;
    size_t count = append(0, 0);
    for (int64_t time_ms = 1; count < 30 && time_ms < 4000; time_ms++) {
        if (append(time_ms, time_ms) > count) {
            shortest = time_ms - rolled_ms < shortest ? time_ms - rolled_ms : shortest;
            longest = time_ms - rolled_ms > longest ? time_ms - rolled_ms : longest;
            rolled_ms = time_ms;
            count++;
        }
    }
    ck_assert_int_gt(shortest, 51);
    ck_assert_int_lt(shortest, longest);
    ck_assert_int_le(longest, 101);
}
END_TEST

START_TEST(full_time_index_rolls_the_segment)
{
    f.settings.index_interval_bytes = 0;
    f.settings.segment_index_bytes = 48; /* six offset entries, three time entries and the last */
    for (int64_t i = 0; i < 4; i++) {
        ck_assert_uint_eq(append(i, 0), 1);
    }
    ck_assert_uint_eq(append(4, 0), 2);
    f.settings.segment_index_bytes = 4;
    ck_assert_uint_eq(append(5, 0), 3);
    ck_assert_uint_eq(append(6, 0), 4);
}
END_TEST

/* Three segments of one record each, with timestamps 100, 200 and 300. */
static const struct {
    int64_t retention_ms;
    int64_t retention_bytes;
    int64_t now_ms;
    int64_t start_offset;
} retention_cases[] = {
    {-1, -1, DAY_MS, 0}, {INT64_MAX, INT64_MAX, DAY_MS, 0},
    {0, -1, 300, 2},     {0, -1, 301, 3},
    {1, -1, 301, 2},     {1, -1, 302, 3},
    {-1, 0, 0, 3},       {-1, 1, 0, 2},
    {-1, -2, DAY_MS, 0}, {0, -1, 50, 0},
};

START_TEST(one_retention_pass_deletes_all_that_is_due)
{
    f.settings.segment_ms = 1;
    for (int64_t i = 1; i <= 3; i++) {
        ck_assert_uint_eq(append(i * 100, 0), (size_t)i);
    }
    f.settings.retention_ms = retention_cases[_i].retention_ms;
    f.settings.retention_bytes = retention_cases[_i].retention_bytes;
    int64_t start_offset = retention_cases[_i].start_offset;
    for (int pass = 0; pass < 2; pass++) {
        ck_assert_int_eq(partition_log_retention(f.log, retention_cases[_i].now_ms), start_offset);
        support_settle(&f.support);
    }
    reopen();
    ck_assert_int_eq(partition_log_start(f.log), start_offset);
    ck_assert_int_eq(partition_log_end(f.log), 3);
}
END_TEST

START_TEST(restart_keeps_the_age_of_records_without_timestamps)
{
    int64_t now_ms = clock_wall_ms();
    time_t day_ago = (time_t)((now_ms - DAY_MS) / 1000);
    f.settings.retention_ms = DAY_MS / 2;
    append(NO_TIMESTAMP, now_ms);
    reopen();
    ck_assert_int_eq(partition_log_retention(f.log, now_ms), 0);
    const char *path = support_path(f.directory, "t-0/00000000000000000000.log");
    ck_assert_int_eq(utime(path, &(struct utimbuf){day_ago, day_ago}), 0);
    reopen();
    ck_assert_int_eq(partition_log_retention(f.log, now_ms), 1);
}
END_TEST

/* A power failure may give the offsets of held batches to other records. */
START_TEST(the_log_start_offset_does_not_pass_held_batches)
{
    f.settings.segment_ms = 1;
    f.settings.retention_ms = 1;
    append(100, 0);
    append(200, 0);
    log_cache_hold(f.log);
    append(200, 0);
    append(300, 0);
    ck_assert_int_eq(partition_log_retention(f.log, DAY_MS), 1);
    log_cache_release(f.log, 4);
    ck_assert_int_eq(partition_log_retention(f.log, DAY_MS), 4);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_retention");
    TCase *tests = tcase_create("log_retention");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, segment_without_first_timestamp_rolls_by_the_clock);
    tcase_add_test(tests, segment_with_first_timestamp_rolls_by_timestamps);
    tcase_add_test(tests, jitter_rolls_segments_earlier_by_varying_times);
    tcase_add_test(tests, full_time_index_rolls_the_segment);
    tcase_add_loop_test(tests, one_retention_pass_deletes_all_that_is_due, 0,
                        sizeof retention_cases / sizeof retention_cases[0]);
    tcase_add_test(tests, restart_keeps_the_age_of_records_without_timestamps);
    tcase_add_test(tests, the_log_start_offset_does_not_pass_held_batches);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
