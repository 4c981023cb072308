/* The cleaner's rules, one at a time: when a log is due, what stays, and its limits. Crashes and
 * transactions are in tests/sim/storage/sim_compaction.c. */
#include "tests/unit/storage/sim_log.h"

#include "io/random.h"
#include "storage/compaction/cleaner_checkpoint.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/compaction/offset_map.h"
#include "tests/unit/storage/time_finder.h"

static struct sim_log f;
static struct cleaner_limits limits;
static struct cleaning_result result;
static bool is_cleaning;

static void start(void)
{
    struct log_shard_settings shard = {0};
    sim_log_start(&f, 1);
    f.settings.compact = true;
    f.settings.delete_old = false;
    f.settings.segment_bytes = 800; /* ten batches */
    limits = (struct cleaner_limits){1 << 20, 0.9, 500, 1e12};
    sim_log_open_shard(&f, &shard);
    ck_assert_int_eq(sim_log_open(&f, -1, -1), STATUS_OK);
}

static void stop(void)
{
    sim_log_close_shard(&f);
    ck_assert(!is_cleaning);
    sim_disk_reset(0);
}

/* A batch of 80 bytes. */
static void put_record(struct view key, struct view value)
{
    struct batch_builder builder;
    struct buffer out = {0};
    batch_builder_start(&builder);
    builder.header.base_offset = partition_log_end(f.log);
    batch_builder_add(&builder, clock_wall_ms(), key, value, NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &out);
    ck_assert_uint_eq(out.length, 80);
    struct block *block = block_copy(buffer_view(&out));
    ck_assert_int_eq(partition_log_append(f.log, slice_of(block, 0, 80), clock_wall_ms()),
                     STATUS_OK);
    block_unref(block);
    buffer_free(&out);
}

/* `count` batches of one record, whose keys cycle through `keys` numbers. */
static void put(int count, uint32_t keys)
{
    for (int i = 0; i < count; i++) {
        uint32_t key = (uint32_t)partition_log_end(f.log) % keys;
        put_record((struct view){(const uint8_t *)&key, 4}, VIEW_LITERAL("12345678"));
    }
    sim_log_flush(&f);
}

static void cleaned(void *context, const struct cleaning_result *outcome)
{
    (void)context;
    result = *outcome;
    is_cleaning = false;
}

/* Whether a cleaning was due. It runs until it ends or pauses. */
static bool clean(void)
{
    log_cleaner_plan(f.log, clock_wall_ms()); /* may roll */
    sim_log_settle(&f);
    struct cleaning_plan plan = log_cleaner_plan(f.log, clock_wall_ms());
    if (plan.is_due) {
        is_cleaning = true;
        log_cleaner_start(f.log, &plan, &limits, cleaned, NULL);
        sim_log_settle(&f);
    }
    return plan.is_due;
}

static void pass(uint64_t ms)
{
    sim_clock_pass(ms);
    log_shard_tick(f.shard, clock_wall_ms());
    sim_log_settle(&f);
}

static uint64_t batch_count(void)
{
    return partition_log_size_bytes(f.log) / 80;
}

START_TEST(a_log_is_due_above_the_dirty_ratio)
{
    put(31, 1000);
    ck_assert(clean());
    ck_assert_int_eq(log_cleaner_clean_offset(f.log), 30);
    put(30, 1000);
    ck_assert(!clean()); /* exactly half */
    put(10, 1000);
    ck_assert(clean());
    ck_assert_int_eq(log_cleaner_clean_offset(f.log), 70);
}
END_TEST

START_TEST(small_segments_are_merged_and_the_log_start_stays)
{
    put(101, 3);
    ck_assert(clean());
    put(100, 3);
    ck_assert(clean());
    ck_assert_uint_eq(batch_count(), 3 + 1);
    ck_assert_uint_le(partition_log_segment_count(f.log), 3);
    partition_log_close(f.log);
    ck_assert_int_eq(sim_log_open(&f, 201, 0), STATUS_OK);
    ck_assert_int_eq(partition_log_start(f.log), 0);
    ck_assert_int_eq(log_cleaner_clean_offset(f.log), 200);
    ck_assert(!clean());
}
END_TEST

START_TEST(the_last_batch_of_the_range_stays_without_its_records)
{
    put(9, 1000);
    put_record(VIEW_NULL, VIEW_LITERAL("has no key.."));
    put(1, 1000);
    ck_assert(clean());
    ck_assert_uint_eq(partition_log_size_bytes(f.log), 10 * 80 + BATCH_HEADER_BYTES);
}
END_TEST

START_TEST(min_lag_holds_young_segments_back)
{
    f.settings.min_compaction_lag_ms = 1000;
    put(20, 1);
    pass(600);
    put(21, 1);
    ck_assert(!clean());
    pass(600);
    ck_assert(clean());
    ck_assert_uint_eq(batch_count(), 1 + 21);
}
END_TEST

START_TEST(max_lag_rolls_and_cleans_an_idle_log)
{
    f.settings.max_compaction_lag_ms = 1000;
    f.settings.min_cleanable_ratio = 1;
    put(5, 1);
    ck_assert(!clean());
    pass(1001);
    ck_assert(clean());
    ck_assert_uint_eq(batch_count(), 1);
}
END_TEST

START_TEST(segment_ms_rolls_an_idle_log)
{
    f.settings.segment_ms = 1000;
    put(5, 1);
    ck_assert(!clean());
    pass(1001);
    ck_assert(clean());
    ck_assert_uint_eq(batch_count(), 1);
}
END_TEST

START_TEST(retention_waits_for_a_cleaning_and_passes_empty_segments)
{
    f.settings.delete_old = true;
    f.settings.retention_ms = 1000;
    limits.bytes_per_second = 1000;
    put(31, 1);
    ck_assert(clean());
    ck_assert(is_cleaning);
    sim_clock_pass(1001);
    ck_assert_int_eq(partition_log_retention(f.log, clock_wall_ms()), 31);
    while (is_cleaning) {
        pass(100);
    }
    ck_assert_int_eq(result.status, STATUS_OK);
    pass(100);
    ck_assert_uint_eq(partition_log_segment_count(f.log), 1);
    ck_assert_uint_eq(batch_count(), 0);
}
END_TEST

START_TEST(the_throttle_spreads_the_work)
{
    limits.bytes_per_second = 2000;
    put(101, 1000);
    uint64_t began_ms = clock_monotonic_ms();
    ck_assert(clean());
    while (is_cleaning) {
        pass(50);
    }
    ck_assert_uint_eq(result.read_bytes + result.written_bytes, 24000); /* two reads, one write */
    ck_assert_uint_ge(clock_monotonic_ms() - began_ms, 11000);
    ck_assert_uint_le(clock_monotonic_ms() - began_ms, 12500);
}
END_TEST

START_TEST(a_pin_holds_the_swap_back)
{
    struct log_pin pin = {0};
    put(21, 1);
    log_pin_take(&pin, f.log);
    ck_assert(clean());
    pass(1000);
    ck_assert_uint_eq(batch_count(), 21);
    log_pin_release(&pin);
    pass(1);
    ck_assert_uint_eq(batch_count(), 2);
}
END_TEST

START_TEST(a_reset_cancels_the_cleaning_and_removes_its_files)
{
    struct log_pin pin = {0};
    put(21, 1);
    log_pin_take(&pin, f.log);
    ck_assert(clean());
    ck_assert_int_eq(partition_log_reset(f.log, 100), STATUS_OK);
    sim_log_settle(&f);
    ck_assert_int_eq(result.status, STATUS_CLOSED);
    for (size_t i = 0; sim_disk_file_name(i) != NULL; i++) {
        ck_assert_ptr_null(strstr(sim_disk_file_name(i), ".tmp"));
    }
    log_pin_release(&pin);
}
END_TEST

/* The caller reads the log after a success. */
START_TEST(a_cleaning_whose_log_is_closed_at_any_step_does_not_succeed)
{
    for (int steps = 0; result.status != STATUS_OK || steps == 0; steps++) {
        put(21, 1);
        struct cleaning_plan plan = log_cleaner_plan(f.log, clock_wall_ms());
        ck_assert(plan.is_due);
        is_cleaning = true;
        log_cleaner_start(f.log, &plan, &limits, cleaned, NULL);
        for (int i = 0; i < steps && is_cleaning; i++) {
            log_writer_run_once(f.writer, clock_wall_ms());
            log_shard_drain(f.shard);
        }
        bool has_ended = !is_cleaning;
        stop();
        ck_assert_int_eq(result.status, has_ended ? STATUS_OK : STATUS_CLOSED);
        start();
    }
}
END_TEST

START_TEST(a_full_disk_fails_the_cleaning_but_not_the_log)
{
    put(21, 1000);
    sim_disk_set_capacity(sim_disk_used() + 1000);
    ck_assert(clean());
    ck_assert_int_eq(log_cleaner_failure(f.log), STATUS_NO_SPACE);
    put(1, 1000);
    sim_disk_set_capacity(0);
    ck_assert(!clean());
    pass(1000);
    ck_assert(clean());
    ck_assert_int_eq(log_cleaner_failure(f.log), STATUS_OK);
}
END_TEST

START_TEST(more_keys_than_the_map_holds_take_several_passes)
{
    int passes = 0;
    f.settings.segment_bytes = 80000;
    f.settings.min_cleanable_ratio = 0;
    limits = (struct cleaner_limits){0, 0.9, 100000, 1e12};
    put(12001, 6000);
    for (; clean(); passes++) {
        ck_assert_uint_eq(result.map_bytes, OFFSET_MAP_MIN_BYTES);
    }
    ck_assert_int_ge(passes, 4);
    ck_assert_uint_eq(batch_count(), 6001);
}
END_TEST

START_TEST(a_lookup_by_time_skips_removed_records)
{
    struct log_time_offset found;
    int64_t first_ms = clock_wall_ms();
    for (int i = 0; i < 21; i++) {
        put(1, 2);
        sim_clock_pass(10);
    }
    ck_assert(clean());
    ck_assert_int_eq(partition_log_find_time(f.log, first_ms + 5, &time_finder, &found), STATUS_OK);
    ck_assert_int_eq(found.offset, 18);
    ck_assert_int_eq(found.timestamp_ms, first_ms + 180);
}
END_TEST

/* A tombstone never expires early, and at most a quarter of the retention late. */
START_TEST(horizons_expire_in_time)
{
    enum { COUNT = 2000, RETENTION_MS = 100000 };
    static int64_t times[COUNT + 1];
    struct cleaner_checkpoint checkpoint = {0};
    sim_clock_reset((uint64_t)_i);
    for (int64_t offset = 1; offset <= COUNT; offset++) {
        int64_t now_ms = times[offset] = times[offset - 1] + (int64_t)random_below(1000);
        checkpoint.clean_offset = offset;
        cleaner_checkpoint_add_horizon(&checkpoint, (struct cleaner_horizon){offset, now_ms});
        int64_t expired = cleaner_checkpoint_expired(&checkpoint, INT64_MAX, RETENTION_MS, now_ms);
        ck_assert(expired == 0 || now_ms - times[expired] >= RETENTION_MS);
        ck_assert_int_lt(now_ms - times[expired + 1], RETENTION_MS + RETENTION_MS / 4);
        cleaner_checkpoint_purge(&checkpoint, expired);
    }
    struct buffer bytes = {0};
    struct cleaner_checkpoint read;
    cleaner_checkpoint_encode(&checkpoint, &bytes);
    ck_assert_int_eq(cleaner_checkpoint_decode(buffer_view(&bytes), &read), STATUS_OK);
    ck_assert_uint_eq(read.horizon_count, checkpoint.horizon_count);
    ck_assert_mem_eq(read.horizons, checkpoint.horizons,
                     read.horizon_count * sizeof *read.horizons);
    for (size_t i = 0; i < bytes.length; i++) {
        ck_assert_int_ne(cleaner_checkpoint_decode((struct view){bytes.data, i}, &read), STATUS_OK);
        bytes.data[i] ^= 0x10;
        ck_assert_int_ne(cleaner_checkpoint_decode(buffer_view(&bytes), &read), STATUS_OK);
        bytes.data[i] ^= 0x10;
    }
    buffer_free(&bytes);
}
END_TEST

/* No replica repairs a deleted record. The new log start is in its segment, or in the next. */
START_TEST(corruption_below_the_log_start_does_not_stop_the_cleaner)
{
    put(31, 3);
    ck_assert(sim_disk_flip("/data/t-0/00000000000000000000.log", 150, 0));
    ck_assert(clean());
    ck_assert_int_eq(result.status, STATUS_CORRUPT);
    ck_assert_int_eq(partition_log_delete_records(f.log, 1), STATUS_OK);
    ck_assert(!clean());
    ck_assert_int_eq(partition_log_delete_records(f.log, _i == 0 ? 2 : 12), STATUS_OK);
    ck_assert(clean());
    ck_assert_int_eq(result.status, STATUS_OK);
    ck_assert_uint_eq(batch_count(), 4);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_cleaner");
    TCase *tests = tcase_create("log_cleaner");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, start, stop);
    tcase_add_test(tests, a_log_is_due_above_the_dirty_ratio);
    tcase_add_test(tests, small_segments_are_merged_and_the_log_start_stays);
    tcase_add_test(tests, the_last_batch_of_the_range_stays_without_its_records);
    tcase_add_test(tests, min_lag_holds_young_segments_back);
    tcase_add_test(tests, max_lag_rolls_and_cleans_an_idle_log);
    tcase_add_test(tests, segment_ms_rolls_an_idle_log);
    tcase_add_test(tests, retention_waits_for_a_cleaning_and_passes_empty_segments);
    tcase_add_test(tests, the_throttle_spreads_the_work);
    tcase_add_test(tests, a_pin_holds_the_swap_back);
    tcase_add_test(tests, a_reset_cancels_the_cleaning_and_removes_its_files);
    tcase_add_test(tests, a_cleaning_whose_log_is_closed_at_any_step_does_not_succeed);
    tcase_add_test(tests, a_full_disk_fails_the_cleaning_but_not_the_log);
    tcase_add_test(tests, more_keys_than_the_map_holds_take_several_passes);
    tcase_add_test(tests, a_lookup_by_time_skips_removed_records);
    tcase_add_loop_test(tests, corruption_below_the_log_start_does_not_stop_the_cleaner, 0, 2);
    tcase_add_loop_test(tests, horizons_expire_in_time, 0, 5);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
