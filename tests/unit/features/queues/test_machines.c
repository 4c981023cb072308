/* The bounds and rarely reached states of the share partition and of the stored state. */
#include <string.h>

#include "features/queues/partition/partition.h"
#include "tests/unit/runner.h"

enum { HOLDER = 7, NOW_MS = 1000 };

static struct share_partition start(struct share_counters *counters)
{
    struct share_partition partition = {
        .settings = {.lock_ms = 30000, .max_locks = 100, .delivery_limit = 5},
        .counters = counters};
    share_partition_load(&partition, 0, NULL, 0, NOW_MS);
    return partition;
}

/* From a log with one batch. Returns the number of records. */
static int64_t acquire(struct share_partition *partition, int64_t last, bool is_record_limit)
{
    const struct share_log_batch batch = {0, last, false};
    struct share_acquisition acquisition = {
        .holder = HOLDER, .max_records = 500, .is_record_limit = is_record_limit};
    share_partition_acquire(partition, &acquisition, 0, &batch, 1, NOW_MS);
    buffer_free(&acquisition.ranges);
    return acquisition.record_count;
}

static void acknowledge(struct share_partition *partition, int64_t first, int64_t last, int8_t type)
{
    const struct SHARE_ACKNOWLEDGEMENT batch = {first, last, &type, 1};
    const char *message;
    ck_assert_int_eq(share_partition_acknowledge(partition, HOLDER, &batch, 1, NOW_MS, &message),
                     KAFKA_NONE);
}

START_TEST(late_deliveries_have_fewer_records_and_the_last_has_one)
{
    struct share_counters counters = {0};
    struct share_partition partition = start(&counters);
    const int64_t counts[] = {16, 16, 16, 8, 1};
    for (size_t i = 0; i < sizeof counts / sizeof *counts; i++) {
        ck_assert_int_eq(acquire(&partition, 15, false), counts[i]);
        share_partition_release(&partition, HOLDER);
    }
    ck_assert_int_eq(share_partition_start_offset(&partition), 1);
    share_partition_free(&partition);
}
END_TEST

START_TEST(a_huge_batch_exceeds_the_lock_limit_by_a_bounded_number)
{
    struct share_counters counters = {0};
    struct share_partition partition = start(&counters);
    ck_assert_int_eq(acquire(&partition, 999999, false), 100 + SHARE_MAX_OVERSHOOT);
    ck_assert_int_eq(acquire(&partition, 999999, false), 0);
    share_partition_free(&partition);
    ck_assert_uint_eq(counters.locked, 0);
}
END_TEST

START_TEST(complete_runs_behind_an_open_record_are_bounded)
{
    struct share_counters counters = {0};
    struct share_partition partition = start(&counters);
    int64_t end = 0;
    for (int64_t count; end < 9000 && (count = acquire(&partition, 9999, true)) > 0; end += count) {
        for (int64_t offset = end == 0 ? 1 : end; offset < end + count; offset++) {
            acknowledge(&partition, offset, offset, offset % 2 ? SHARE_ACCEPT : SHARE_REJECT);
        }
    }
    ck_assert_int_gt(end, 200);
    ck_assert_int_le(end, 300);
    acknowledge(&partition, 0, 0, SHARE_ACCEPT);
    ck_assert_int_eq(acquire(&partition, 9999, true), 100);
    share_partition_free(&partition);
}
END_TEST

START_TEST(the_backoff_doubles_up_to_its_max)
{
    struct share_counters counters = {0};
    struct share_partition partition = start(&counters);
    const int64_t waits_ms[] = {100, 200, 250};
    partition.settings.backoff_ms = 100;
    partition.settings.max_backoff_ms = 250;
    for (size_t i = 0; i < sizeof waits_ms / sizeof *waits_ms; i++) {
        ck_assert_int_eq(acquire(&partition, 0, false), 1);
        acknowledge(&partition, 0, 0, SHARE_RELEASE);
        share_partition_expire(&partition, NOW_MS + waits_ms[i] - 1);
        ck_assert_int_eq(acquire(&partition, 0, false), 0);
        share_partition_expire(&partition, NOW_MS + waits_ms[i]);
    }
    share_partition_free(&partition);
}
END_TEST

START_TEST(extreme_stored_offsets_and_counts_load)
{
    const struct SHARE_STATE_BATCH batches[] = {{0, 0, SHARE_AVAILABLE, INT16_MAX},
                                                {5, INT64_MAX - 1, SHARE_ACKNOWLEDGED, 1}};
    const int64_t starts[] = {0, INT64_MAX};
    for (int i = 0; i < 2; i++) {
        struct share_counters counters = {0};
        struct share_partition partition = start(&counters);
        const struct share_settings settings = partition.settings;
        share_partition_free(&partition);
        partition.settings = settings;
        share_partition_load(&partition, starts[i], batches, 2, NOW_MS);
        ck_assert_int_eq(acquire(&partition, 9, false), i == 0 ? 1 : 0);
        share_partition_free(&partition);
    }
}
END_TEST

static unsigned next_number(unsigned *seed, unsigned below)
{
    *seed = *seed * 1103515245U + 12345U;
    return (*seed >> 16) % below;
}

START_TEST(a_merge_keeps_the_highest_count_and_state_of_each_offset)
{
    enum { OFFSETS = 60, MAX_BATCHES = 12, STATES = 5 };
    for (unsigned round = 1; round <= 500; round++) {
        unsigned seed = round;
        int expected[OFFSETS] = {0};
        int found[OFFSETS] = {0};
        struct share_snapshot_value value = {0};
        for (int start = 0; start < 9; start += 4) {
            struct SHARE_STATE_BATCH batches[MAX_BATCHES];
            int32_t count = (int32_t)next_number(&seed, MAX_BATCHES);
            for (int32_t i = 0; i < count; i++) {
                int64_t first = next_number(&seed, OFFSETS - 10);
                int64_t last = first + next_number(&seed, 10);
                int rank = STATES + (int)next_number(&seed, 2 * STATES);
                batches[i] = (struct SHARE_STATE_BATCH){first, last, (int8_t)(rank % STATES),
                                                        (int16_t)(rank / STATES)};
                for (int64_t at = first; at <= last; at++) {
                    expected[at] = rank > expected[at] ? rank : expected[at];
                }
            }
            memset(expected, 0, (size_t)start * sizeof *expected);
            ck_assert(share_batches_merge(&value, start, batches, count));
        }
        for (int32_t i = 0; i < value.state_batches_count; i++) {
            const struct SHARE_STATE_BATCH *batch = &value.state_batches[i];
            ck_assert(i == 0 || batch[-1].last_offset < batch->first_offset);
            for (int64_t at = batch->first_offset; at <= batch->last_offset; at++) {
                found[at] = batch->delivery_count * STATES + batch->delivery_state;
            }
        }
        ck_assert_mem_eq(found, expected, sizeof found);
        free(value.state_batches);
    }
}
END_TEST

START_TEST(too_many_state_batches_change_nothing)
{
    enum { COUNT = SHARE_STATE_MAX_BATCHES + 1 };
    struct SHARE_STATE_BATCH *batches = calloc(COUNT, sizeof *batches);
    struct share_snapshot_value value = {0};
    for (int64_t i = 0; i < COUNT; i++) {
        batches[COUNT - 1 - i] = (struct SHARE_STATE_BATCH){2 * i, 2 * i, SHARE_ARCHIVED, 1};
    }
    ck_assert(share_batches_merge(&value, 0, batches, COUNT - 1));
    ck_assert(!share_batches_merge(&value, 0, batches + COUNT - 1, 1));
    ck_assert_int_eq(value.state_batches_count, COUNT - 1);
    free(value.state_batches);
    free(batches);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("share");
    TCase *tests = tcase_create("share");
    tcase_set_timeout(tests, 120);
    tcase_add_test(tests, late_deliveries_have_fewer_records_and_the_last_has_one);
    tcase_add_test(tests, a_huge_batch_exceeds_the_lock_limit_by_a_bounded_number);
    tcase_add_test(tests, complete_runs_behind_an_open_record_are_bounded);
    tcase_add_test(tests, the_backoff_doubles_up_to_its_max);
    tcase_add_test(tests, extreme_stored_offsets_and_counts_load);
    tcase_add_test(tests, a_merge_keeps_the_highest_count_and_state_of_each_offset);
    tcase_add_test(tests, too_many_state_batches_change_nothing);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
