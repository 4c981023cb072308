/* Recovery of a log with a flipped bit that no checkpoint or CRC reveals. */
#include <stdio.h>

#include "storage/log_epochs.h"
#include "storage/verify/log_checksums.h"
#include "tests/unit/storage/sim_log.h"

enum { BATCHES = 9, SEGMENT_BATCHES = 3, VALUE_BYTES = 32, BATCH_BYTES = 100, RECOVERY_POINT = 1 };
enum { EPOCH_END = offsetof(struct batch_layout, magic) };

static const int32_t epochs[BATCHES] = {2, 2, 2, 2, 2, 3, 3, 3, 3};
static const struct log_shard_settings shard_settings = {0};

static void write_log(struct sim_log *f, uint64_t seed)
{
    sim_log_start(f, seed);
    f->settings.compact = true;
    f->settings.segment_bytes = (int64_t)SEGMENT_BATCHES * BATCH_BYTES;
    sim_log_open_shard(f, &shard_settings);
    ck_assert_int_eq(sim_log_open(f, -1, -1), STATUS_OK);
    for (int i = 0; i < BATCHES; i++) {
        sim_log_append(f, &(struct sim_log_batch){epochs[i], -1, -1, VALUE_BYTES});
    }
    sim_log_flush(f);
    ck_assert_uint_eq(partition_log_size_bytes(f->log), (uint64_t)BATCHES * BATCH_BYTES);
}

static void close_and_flip(struct sim_log *f, int offset, uint64_t byte, unsigned bit)
{
    char path[64];
    int place = offset % SEGMENT_BATCHES;
    sim_log_close_shard(f);
    snprintf(path, sizeof path, "/data/t-0/%020d.log", offset - place);
    ck_assert(sim_disk_flip(path, (uint64_t)place * BATCH_BYTES + byte, bit));
    sim_log_open_shard(f, &shard_settings);
}

START_TEST(a_wrong_offset_or_epoch_above_the_checkpoint_is_truncated)
{
    for (unsigned bit = 0; bit < EPOCH_END * 8; bit++) {
        struct sim_log f;
        write_log(&f, 1);
        close_and_flip(&f, _i, bit / 8, bit % 8);
        ck_assert_int_eq(sim_log_open(&f, RECOVERY_POINT, 0), STATUS_OK);
        ck_assert_str_eq(f.damage.file, "");
        ck_assert_msg(partition_log_end(f.log) == _i, "bit %u of batch %d", bit, _i);
        sim_log_close_shard(&f);
    }
}
END_TEST

/* A log in one segment that is synced only below `synced`, so leader-epoch-checkpoint has no later
 * epoch. */
static void write_unsynced_log(struct sim_log *f, const int32_t *written, int synced)
{
    sim_log_start(f, 1);
    sim_log_open_shard(f, &(struct log_shard_settings){.write_after_bytes = 1});
    ck_assert_int_eq(sim_log_open(f, -1, -1), STATUS_OK);
    for (int i = 0; i < BATCHES; i++) {
        sim_log_append(f, &(struct sim_log_batch){written[i], -1, -1, VALUE_BYTES});
        sim_log_settle(f);
        if (i + 1 == synced) {
            sim_log_flush(f);
        }
    }
    ck_assert_int_eq(partition_log_synced(f->log), synced);
    sim_disk_crash();
    sim_disk_keep();
    sim_log_close_shard(f);
    sim_disk_restart();
    sim_log_open_shard(f, &shard_settings);
}

static const char first_segment[] = "/data/t-0/00000000000000000000.log";

static void flip_epoch(int offset, unsigned bit)
{
    ck_assert(sim_disk_flip(first_segment, (uint64_t)offset * BATCH_BYTES + EPOCH_END - 1 - bit / 8,
                            bit % 8));
}

/* One bit turns some of these epochs into their neighbor's, which only the journal can tell. */
START_TEST(the_journal_finds_every_flipped_epoch_above_the_checkpoint)
{
    static const int32_t written[BATCHES] = {2, 2, 3, 3, 3, 7, 8, 8, 9};
    const struct log_identity identity = {"/data", "t", 0, {{1}}};
    struct log_epochs journal = {0};
    const struct log_recovery recovery = {_i, .journal_epochs = &journal};
    for (int i = _i; i < BATCHES; i++) {
        log_epochs_note(&journal, written[i], i);
    }
    /* The last round flips nothing. */
    for (int round = _i * 32; round <= BATCHES * 32; round++) {
        struct sim_log f;
        write_unsynced_log(&f, written, _i);
        if (round < BATCHES * 32) {
            flip_epoch(round / 32, (unsigned)round % 32);
        }
        ck_assert_int_eq(
            partition_log_open(f.shard, &identity, &f.settings, &recovery, &f.log, &f.damage),
            STATUS_OK);
        ck_assert_str_eq(f.damage.file, "");
        ck_assert_msg(partition_log_end(f.log) == round / 32, "bit %d of batch %d", round % 32,
                      round / 32);
        sim_log_close_shard(&f);
    }
    log_epochs_free(&journal);
}
END_TEST

/* A follower may apply a batch before its own journal has it. */
START_TEST(an_epoch_that_nothing_lists_needs_the_next_batch)
{
    static const int32_t written[BATCHES] = {5, 5, 5, 5, 5, 5, 5, 5, 5};
    for (unsigned bit = 0; bit < 32; bit++) {
        struct sim_log f;
        write_unsynced_log(&f, written, 0);
        flip_epoch(_i, bit);
        ck_assert_int_eq(sim_log_open(&f, 0, 0), STATUS_OK);
        ck_assert_msg(partition_log_end(f.log) == (_i == 1 ? 0 : _i), "bit %u", bit);
        sim_log_close_shard(&f);
    }
}
END_TEST

START_TEST(a_crash_during_a_truncation_leaves_no_gap)
{
    bool has_crashed = true;
    for (int operations = 0; has_crashed; operations++) {
        struct sim_log f;
        write_log(&f, (uint64_t)operations);
        close_and_flip(&f, 2, BATCH_BYTES - 2, 0);
        sim_disk_crash_after(operations);
        enum status status = sim_log_open(&f, RECOVERY_POINT, 0);
        has_crashed = sim_disk_crashed();
        ck_assert(has_crashed || status == STATUS_OK);
        sim_disk_crash();
        sim_log_close_shard(&f);
        sim_disk_restart();
        sim_log_open_shard(&f, &shard_settings);
        ck_assert_int_eq(sim_log_open(&f, RECOVERY_POINT, 0), STATUS_OK);
        ck_assert_int_eq(partition_log_end(f.log), 2);
        sim_log_close_shard(&f);
    }
}
END_TEST

/* With and without leader-epoch-checkpoint. The checkpoint is inside a closed segment. */
START_TEST(a_wrong_epoch_below_the_checkpoint_is_corruption)
{
    struct sim_log f;
    struct buffer checksums = {0};
    struct log_read read;
    write_log(&f, 1);
    log_checksums_save(f.log, 0, 2, &checksums);
    close_and_flip(&f, _i % 2, EPOCH_END - 2, 0);
    ck_assert(_i < 2 || sim_disk_lose_file("/data/t-0/leader-epoch-checkpoint"));
    const struct log_identity identity = {"/data", "t", 0, {{1}}};
    const struct log_recovery recovery = {2, .checksums = buffer_view(&checksums)};
    ck_assert_int_eq(
        partition_log_open(f.shard, &identity, &f.settings, &recovery, &f.log, &f.damage),
        STATUS_OK);
    for (int i = 0; i < BATCHES; i++) {
        ck_assert_int_eq(partition_log_epoch_at(f.log, i), epochs[i]);
    }
    ck_assert_int_eq(partition_log_read(f.log, _i % 2, BATCH_BYTES, true, &read), STATUS_CORRUPT);
    sim_log_close_shard(&f);
    buffer_free(&checksums);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_flips");
    TCase *tests = tcase_create("log_flips");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, a_wrong_offset_or_epoch_above_the_checkpoint_is_truncated,
                        RECOVERY_POINT, BATCHES);
    tcase_add_loop_test(tests, the_journal_finds_every_flipped_epoch_above_the_checkpoint, 0, 3);
    tcase_add_loop_test(tests, an_epoch_that_nothing_lists_needs_the_next_batch, 0, BATCHES);
    tcase_add_test(tests, a_crash_during_a_truncation_leaves_no_gap);
    tcase_add_loop_test(tests, a_wrong_epoch_below_the_checkpoint_is_corruption, 0, 4);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
