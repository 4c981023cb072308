/* Property test: with any file size and journal size, also changed between starts, the journal
 * opens, keeps its records and stores payloads of journal_max_payload_bytes. */
#include "storage/journal/journal.h"

#include <string.h>

#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_file.h"
#include "tests/unit/runner.h"

enum { KIB = 1024, MIB = 1024 * KIB, SEEDS = 40, STARTS = 4, RECORDS = 8 };

struct fixture {
    struct journal *journal;
    struct journal_op op;
    uint64_t random;
    uint64_t written_index;
    uint64_t replayed_index;
};

static uint64_t below(struct fixture *f, uint64_t limit)
{
    f->random = f->random * 6364136223846793005U + 1442695040888963407U;
    return (f->random >> 33) % limit;
}

static void replay(void *context, const struct journal_record *record)
{
    struct fixture *f = context;
    if (record->kind == JOURNAL_ENTRY) {
        f->replayed_index = record->index;
    }
}

static void damage(void *context, const struct journal_damage *found)
{
    (void)context;
    ck_abort_msg("%s is corrupt", found->file);
}

/* Checkpoints as late as possible: only when the ring is full. */
static void pressure(void *context, const struct journal_pressure *request)
{
    struct fixture *f = context;
    if (request->is_stalled && request->count > 0) {
        journal_mark(f->journal, 1, f->written_index);
    }
}

static void written(struct journal_op *op, enum status status)
{
    ck_assert_int_eq(status, STATUS_OK);
    container_of(op, struct fixture, op)->written_index++;
}

static void open_journal(struct fixture *f, uint64_t file_bytes, uint64_t size_bytes)
{
    struct journal_settings settings = {
        .directory = "/journal", .file_bytes = file_bytes, .size_bytes = size_bytes};
    struct journal_handler handler = {f, replay, damage, pressure, NULL};
    ck_assert_int_eq(journal_open(&settings, &handler, &f->journal), STATUS_OK);
    ck_assert_uint_eq(f->replayed_index, f->written_index);
    journal_running(f->journal);
}

static void write_record(struct fixture *f, size_t bytes)
{
    struct block *block = block_new(bytes);
    memset(block->bytes, 'x', bytes);
    struct journal_record record = {.kind = JOURNAL_ENTRY, .group = 1, .term = 1};
    record.index = f->written_index + 1;
    record.payload = slice_of(block, 0, bytes);
    f->op = (struct journal_op){.records = &record, .record_count = 1, .done = written};
    journal_submit(f->journal, &f->op);
    for (uint64_t turn = 0; turn < 1000 && f->written_index < record.index; turn++) {
        journal_run_once(f->journal, turn * 1000);
    }
    ck_assert_msg(f->written_index == record.index, "stalled on %zu bytes", bytes);
    block_unref(block);
}

START_TEST(max_payload_is_stored_under_any_sizes)
{
    struct fixture f = {.random = (uint64_t)_i};
    sim_disk_reset(f.random);
    sim_clock_reset(f.random);
    for (int start = 0; start < STARTS; start++) {
        uint64_t size_bytes = MIB / 2 + below(&f, MIB);
        open_journal(&f, below(&f, (uint64_t)MIB >> below(&f, 5)) + 1, size_bytes);
        size_t max = journal_max_payload_bytes(f.journal);
        ck_assert_uint_ge(max, size_bytes / 8);
        ck_assert_uint_le(journal_max_uncommitted_payload_bytes(f.journal), max);
        for (int i = 0; i < RECORDS; i++) {
            write_record(&f, below(&f, 2) == 0 ? max : below(&f, max) + 1);
        }
        journal_abandon(f.journal);
    }
    sim_disk_reset(0);
}
END_TEST

START_TEST(file_size_is_reduced_to_fit_the_journal)
{
    struct fixture f = {0};
    struct journal_stats stats;
    sim_disk_reset(1);
    open_journal(&f, (uint64_t)KIB * MIB, MIB);
    journal_read_stats(f.journal, &stats);
    ck_assert_uint_eq(stats.limit_bytes, MIB);
    journal_abandon(f.journal);
    sim_disk_reset(0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("journal_sizes");
    TCase *tests = tcase_create("journal_sizes");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, max_payload_is_stored_under_any_sizes, 0, SEEDS);
    tcase_add_test(tests, file_size_is_reduced_to_fit_the_journal);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
