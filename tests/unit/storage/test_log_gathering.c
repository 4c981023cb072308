/* When batches that are too few for a write of their own get into their file. */
#include "storage/log_shard.h"
#include "tests/unit/storage/sim_log.h"

enum { SOON_MS = 200, LATE_MS = 3200, BUDGET_BYTES = 40000 };

static const struct {
    bool has_readers;
    size_t value_bytes;
    int64_t flush_ms;
    int64_t flush_messages;
    int64_t written_after_ms;
    size_t others_bytes; /* unwritten in the shard's other logs */
} cases[] = {
    {true, 100, INT64_MAX, INT64_MAX, SOON_MS},
    {false, 100, INT64_MAX, INT64_MAX, LATE_MS},
    {false, BUDGET_BYTES / 4, INT64_MAX, INT64_MAX, SOON_MS},
    {false, 100, 1000, INT64_MAX, SOON_MS},
    {false, 100, INT64_MAX, 10, SOON_MS},
    {true, 100, INT64_MAX, INT64_MAX, LATE_MS, (size_t)256 * 1024},
};

static uint64_t writes_after(struct sim_log *f, int64_t ms)
{
    struct log_shard_stats stats;
    log_shard_tick(f->shard, clock_wall_ms() + ms);
    sim_log_settle(f);
    log_shard_read_stats(f->shard, &stats);
    return stats.writes;
}

START_TEST(what_nobody_reads_waits_longer_while_there_is_room)
{
    struct sim_log f;
    const struct sim_log_batch batch = {1, -1, -1, cases[_i].value_bytes};
    sim_log_start(&f, 1);
    f.settings.flush_ms = cases[_i].flush_ms;
    f.settings.flush_messages = cases[_i].flush_messages;
    size_t budget_bytes = BUDGET_BYTES + 4 * cases[_i].others_bytes;
    sim_log_open_shard(&f, &(struct log_shard_settings){.tail_budget_bytes = budget_bytes});
    ck_assert_int_eq(sim_log_open(&f, -1, -1), STATUS_OK);
    partition_log_expect_readers(f.log, cases[_i].has_readers);
    sim_log_append(&f, &batch);
    sim_log_flush(&f);
    uint64_t before = writes_after(&f, 0);
    f.shard->unwritten_bytes += cases[_i].others_bytes;
    sim_log_append(&f, &batch);
    ck_assert_uint_eq(writes_after(&f, cases[_i].written_after_ms - 1), before);
    ck_assert_uint_eq(writes_after(&f, cases[_i].written_after_ms), before + 1);
    f.shard->unwritten_bytes -= cases[_i].others_bytes;
    sim_log_close_shard(&f);
    sim_disk_reset(0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_gathering");
    TCase *tests = tcase_create("log_gathering");
    tcase_add_loop_test(tests, what_nobody_reads_waits_longer_while_there_is_room, 0,
        sizeof cases / sizeof *cases);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
