/* Logs with many producers: which of them are evicted, and how often their state is saved. */
#include "base/log.h"
#include "storage/log_content.h"
#include "tests/unit/storage/sim_log.h"

enum { MANY = 1000, RUNNING_ID = 5000 };

static struct sim_log f;

static void start(void)
{
    sim_log_start(&f, 1);
    sim_log_open_shard(&f, &(struct log_shard_settings){0});
    ck_assert_int_eq(sim_log_open(&f, -1, -1), STATUS_OK);
}

static void end(void)
{
    struct producer_pool *pool = log_shard_producers(f.shard);
    partition_log_close(f.log);
    f.log = NULL;
    ck_assert(pool->bytes == 0 && pool->count == 0 && pool->table_count == 0);
    sim_log_close_shard(&f);
}

static void append(int64_t producer_id, int32_t sequence, size_t value_bytes)
{
    sim_log_append(&f, &(struct sim_log_batch){0, producer_id, sequence, value_bytes});
}

/* In descending order, which is not that of a snapshot. */
static void append_many(void)
{
    for (int64_t id = MANY - 1; id >= 0; id--) {
        append(id, 0, 1);
    }
}

static bool is_retry(int64_t producer_id, int32_t sequence)
{
    const struct producer_batch batch = {producer_id, 0, sequence, 1};
    return producer_state_check(partition_log_producers(f.log), &batch).verdict ==
           PRODUCER_DUPLICATE;
}

static void reopen(void)
{
    sim_log_flush(&f);
    partition_log_close(f.log);
    ck_assert_int_eq(sim_log_open(&f, f.synced, 0), STATUS_OK);
}

START_TEST(only_idle_producers_are_evicted_unless_it_is_urgent)
{
    struct producer_pool *pool = log_shard_producers(f.shard);
    append(RUNNING_ID, 0, 1);
    append_many();
    pool->now_ms += PRODUCER_IDLE_MS - 1;
    producer_pool_trim(pool, 0, false, SIZE_MAX);
    ck_assert_uint_eq(pool->count, MANY + 1);

    append(RUNNING_ID, 1, 1);
    pool->now_ms++;
    producer_pool_trim(pool, 0, false, 10);
    ck_assert(pool->count < MANY && pool->count > MANY - 100); /* the steps are bounded */
    producer_pool_trim(pool, 0, false, SIZE_MAX);
    ck_assert(is_retry(RUNNING_ID, 0) && is_retry(RUNNING_ID, 1));
    ck_assert(pool->idle_evictions == MANY && pool->early_evictions == 0);

    producer_pool_trim(pool, 0, true, SIZE_MAX);
    ck_assert(pool->count == 0 && pool->early_evictions == 1);
}
END_TEST

START_TEST(a_small_table_and_an_open_transaction_are_spared)
{
    struct producer_pool *pool = log_shard_producers(f.shard);
    struct producer_state *small = producer_state_new(10);
    producer_state_set_pool(small, pool);
    producer_state_update(small, &(struct producer_batch){RUNNING_ID, 0, 0, 1});
    producer_state_update(partition_log_producers(f.log),
                          &(struct producer_batch){RUNNING_ID, 0, 0, 1, .is_transactional = true});
    append_many();
    producer_pool_trim(pool, pool->bytes / 10, true, SIZE_MAX);
    ck_assert_uint_le(pool->count, MANY / 10);
    ck_assert_uint_eq(producer_state_count(small), 1);
    ck_assert(is_retry(RUNNING_ID, 0));
    producer_state_free(small);
}
END_TEST

START_TEST(after_a_restart_the_oldest_offsets_go_first)
{
    struct producer_pool *pool = log_shard_producers(f.shard);
    append_many();
    reopen();
    producer_pool_trim(pool, pool->bytes / 2, false, SIZE_MAX); /* their timestamps are old */
    for (int64_t id = 0; id < MANY; id++) {
        ck_assert(is_retry(id, 0) == (id < MANY / 2));
    }
}
END_TEST

START_TEST(a_large_table_is_saved_rarely_and_recovery_replays_the_rest)
{
    enum { ROUNDS = 100, VALUE_BYTES = 100000 };
    int snapshots = 0;
    append_many();
    for (int32_t sequence = 0; sequence < ROUNDS; sequence++) {
        append(RUNNING_ID, sequence, VALUE_BYTES);
        sim_log_flush(&f);
        snapshots += f.log->content->snapshots[0] == partition_log_end(f.log);
    }
    ck_assert_int_eq(snapshots, 4); /* the first, and one for each 3 MB */
    append(RUNNING_ID + 1, 0, 1);
    reopen();
    ck_assert_int_lt(f.log->content->snapshots[0], partition_log_end(f.log));
    ck_assert_uint_eq(producer_state_count(partition_log_producers(f.log)), MANY + 2);
    ck_assert(is_retry(RUNNING_ID, ROUNDS - 1) && is_retry(RUNNING_ID + 1, 0));
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("many_producers");
    TCase *tests = tcase_create("many_producers");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, start, end);
    tcase_add_test(tests, only_idle_producers_are_evicted_unless_it_is_urgent);
    tcase_add_test(tests, a_small_table_and_an_open_transaction_are_spared);
    tcase_add_test(tests, after_a_restart_the_oldest_offsets_go_first);
    tcase_add_test(tests, a_large_table_is_saved_rarely_and_recovery_replays_the_rest);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
