/* Flipped bits in the base offsets and in the offset index of a log with gaps. */
#include "io/file_whole.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/log_index.h"
#include "storage/verify/log_repair.h"
#include "tests/unit/storage/sim_log.h"

enum { BATCH_BYTES = 80, SEGMENT_BATCHES = 40, END = 2 * SEGMENT_BATCHES + 1, OFFSET_BITS = 6 };
enum { CLEANED, COPIED, LAYOUTS };

/* The batches of the first segment, which are followed by a gap. */
static const int64_t kept[] = {0, 4, 5, 6, 12, 20, 21, 32};
enum { KEPT = sizeof kept / sizeof kept[0] };

static const char log_path[] = "/data/t-0/00000000000000000000.log";
static const char index_path[] = "/data/t-0/00000000000000000000.index";
static struct sim_log f;
static enum status outcome;

static bool is_kept(int64_t offset)
{
    bool is_found = offset >= SEGMENT_BATCHES + 2;
    for (size_t i = 0; i < KEPT; i++) {
        is_found |= kept[i] == offset;
    }
    return is_found;
}

/* A batch that is not kept has the key of the second segment's last batch. */
static struct block *batch_at(int64_t offset)
{
    struct batch_builder builder;
    struct buffer out = {0};
    uint32_t key = is_kept(offset) ? (uint32_t)offset : END - 2;
    batch_builder_start(&builder);
    builder.header.base_offset = offset;
    builder.header.leader_epoch = 1;
    batch_builder_add(&builder, clock_wall_ms() + offset, (struct view){(const uint8_t *)&key, 4},
                      VIEW_LITERAL("12345678"), NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &out);
    ck_assert_uint_eq(out.length, BATCH_BYTES);
    struct block *block = block_copy(buffer_view(&out));
    buffer_free(&out);
    return block;
}

static void note_outcome(void *context, enum status status)
{
    (void)context;
    outcome = status;
}

static void cleaned(void *context, const struct cleaning_result *result)
{
    note_outcome(context, result->status);
}

static enum status clean(void)
{
    const struct cleaner_limits limits = {1 << 20, 0.9, 500, 1e12};
    struct cleaning_plan plan = log_cleaner_plan(f.log, clock_wall_ms());
    ck_assert(plan.is_due);
    outcome = STATUS_BUSY;
    log_cleaner_start(f.log, &plan, &limits, cleaned, NULL);
    sim_log_settle(&f);
    return outcome;
}

static void append(int64_t from, int64_t to, bool has_gaps)
{
    for (int64_t offset = from; offset < to; offset++) {
        struct block *block = batch_at(offset);
        if (!has_gaps || is_kept(offset)) {
            ck_assert_int_eq(
                partition_log_append(f.log, slice_of(block, 0, BATCH_BYTES), clock_wall_ms()),
                STATUS_OK);
        }
        block_unref(block);
    }
    sim_log_flush(&f);
}

/* The cleaner makes the gaps, or they are appended, as in a catch-up. */
static void write_log(int layout)
{
    sim_log_start(&f, 1);
    f.settings.compact = true;
    f.settings.delete_old = false;
    f.settings.min_cleanable_ratio = 0;
    f.settings.segment_bytes = (int64_t)SEGMENT_BATCHES * BATCH_BYTES;
    sim_log_open_shard(&f, &(struct log_shard_settings){0});
    ck_assert_int_eq(sim_log_open(&f, -1, -1), STATUS_OK);
    append(0, END, layout == COPIED);
    ck_assert(layout == COPIED || clean() == STATUS_OK);
}

static void reopen(int64_t recovery_point)
{
    sim_log_settle(&f);
    partition_log_close(f.log);
    ck_assert_int_eq(sim_log_open(&f, recovery_point, 0), STATUS_OK);
    ck_assert_str_eq(f.damage.file, "");
}

/* Reads at each offset up to the last kept batch. Returns how many reads found corruption. */
static int read_all(void)
{
    int failures = 0;
    for (int64_t offset = kept[KEPT - 1], expected = offset; offset >= 0; offset--) {
        struct log_read read;
        expected = is_kept(offset) ? offset : expected;
        enum status status = partition_log_read(f.log, offset, BATCH_BYTES, true, &read);
        ck_assert(status == STATUS_OK || status == STATUS_CORRUPT);
        ck_assert_int_eq(status == STATUS_OK ? read.base_offset : expected, expected);
        failures += status == STATUS_CORRUPT;
        log_read_release(&read);
    }
    sim_log_settle(&f);
    return failures;
}

/* Flips a bit of a kept batch's base offset, unless that makes it overlap another batch. */
static bool move(int layout, size_t number, unsigned bit)
{
    int64_t moved = kept[number] ^ (1 << bit);
    if ((number > 0 && moved <= kept[number - 1]) ||
        moved >= (number + 1 < KEPT ? kept[number + 1] : SEGMENT_BATCHES)) {
        return false;
    }
    write_log(layout);
    ck_assert(sim_disk_flip(log_path, number * BATCH_BYTES + sizeof(int64_t) - 1, bit));
    return true;
}

static enum status repair(int64_t offset)
{
    struct log_corruption range;
    struct block *block = batch_at(offset);
    ck_assert(log_find_corruption(f.log, 0, &range));
    outcome = STATUS_BUSY;
    enum status status =
        log_repair(f.log, &range, (struct view){block->bytes, BATCH_BYTES}, note_outcome, NULL);
    block_unref(block);
    sim_log_settle(&f);
    return status == STATUS_OK ? outcome : status;
}

/* The later rounds show that neither recovery nor an index rebuild has accepted the offset. */
START_TEST(a_moved_batch_is_corrupt_until_it_is_repaired)
{
    for (unsigned i = 0; i < KEPT * OFFSET_BITS; i++) {
        if (move(_i, i / OFFSET_BITS, i % OFFSET_BITS)) {
            for (int round = 0; round < 4; round++) {
                /* Without this file, recovery replays every segment. */
                ck_assert(round != 2 || sim_disk_lose_file("/data/t-0/leader-epoch-checkpoint"));
                reopen(END);
                ck_assert_int_gt(read_all(), 0);
            }
            ck_assert_int_eq(repair(kept[i / OFFSET_BITS] ^ (1 << i % OFFSET_BITS)),
                             STATUS_INVALID);
            ck_assert_int_eq(repair(kept[i / OFFSET_BITS]), STATUS_OK);
            ck_assert_int_eq(read_all(), 0);
            sim_log_close_shard(&f);
        }
    }
}
END_TEST

START_TEST(the_cleaner_does_not_copy_a_moved_batch)
{
    struct log_corruption range;
    ck_assert(move(_i, 4, 1));
    append(END, END + SEGMENT_BATCHES, false);
    ck_assert_int_eq(clean(), STATUS_CORRUPT);
    ck_assert(log_find_corruption(f.log, 0, &range));
    ck_assert_uint_eq(range.position, (uint64_t)4 * BATCH_BYTES);
    sim_log_close_shard(&f);
}
END_TEST

START_TEST(a_moved_batch_above_the_checkpoint_is_truncated)
{
    ck_assert(move(CLEANED, 4, 1));
    reopen(kept[1] + 1);
    ck_assert_int_eq(partition_log_end(f.log), kept[3] + 1);
    sim_log_close_shard(&f);
}
END_TEST

/* As an older version of the file does, from before the cleaner merged others into it. */
START_TEST(a_segment_that_ends_before_its_last_pair_is_corrupt)
{
    write_log(_i);
    sim_log_settle(&f);
    partition_log_close(f.log);
    ck_assert(sim_disk_cut_file(log_path, (uint64_t)(KEPT - 2) * BATCH_BYTES));
    for (int start = 0; start < 2; start++) {
        ck_assert_int_eq(sim_log_open(&f, END, 0), STATUS_CORRUPT);
    }
    ck_assert(sim_disk_lose_file(index_path));
    ck_assert(sim_disk_lose_file("/data/t-0/00000000000000000000.timeindex"));
    ck_assert_int_eq(sim_log_open(&f, END, 0), STATUS_OK);
    sim_log_close_shard(&f);
}
END_TEST

START_TEST(a_flip_in_the_index_costs_no_record)
{
    struct buffer index = {0};
    struct log_corruption range;
    write_log(_i);
    ck_assert_int_eq(file_read_whole(index_path, INT32_MAX, &index), STATUS_OK);
    ck_assert_uint_ge(index.length, (size_t)2 * (KEPT - 1) * LOG_OFFSET_ENTRY_BYTES);
    sim_log_close_shard(&f);
    for (unsigned bit = 0; bit < index.length * 8; bit++) {
        write_log(_i);
        ck_assert(sim_disk_flip(index_path, bit / 8, bit % 8));
        reopen(END);
        ck_assert_int_eq(read_all(), 0);
        ck_assert(!log_find_corruption(f.log, 0, &range));
        sim_log_close_shard(&f);
    }
    buffer_free(&index);
}
END_TEST

/* A read meets the entry whose offset has changed, and rebuilds the index. */
START_TEST(a_rebuilt_index_keeps_its_pairs)
{
    write_log(_i);
    ck_assert(sim_disk_flip(index_path, 3 * LOG_OFFSET_ENTRY_BYTES + 3, 0));
    reopen(END);
    ck_assert_int_eq(read_all(), 0);
    ck_assert_uint_eq(f.shard->stats.index_rebuilds, 1);
    ck_assert(sim_disk_flip(log_path, 4 * BATCH_BYTES + 7, 1));
    reopen(END);
    ck_assert_int_gt(read_all(), 0);
    sim_log_close_shard(&f);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_gaps");
    TCase *tests = tcase_create("log_gaps");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, a_moved_batch_is_corrupt_until_it_is_repaired, 0, LAYOUTS);
    tcase_add_loop_test(tests, the_cleaner_does_not_copy_a_moved_batch, 0, LAYOUTS);
    tcase_add_test(tests, a_moved_batch_above_the_checkpoint_is_truncated);
    tcase_add_loop_test(tests, a_segment_that_ends_before_its_last_pair_is_corrupt, 0, LAYOUTS);
    tcase_add_loop_test(tests, a_flip_in_the_index_costs_no_record, 0, LAYOUTS);
    tcase_add_loop_test(tests, a_rebuilt_index_keeps_its_pairs, 0, LAYOUTS);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
