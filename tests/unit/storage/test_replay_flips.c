/* Recovery of the producer state across corrupt batches between the last producer snapshot and the
 * checkpoint. */
#include "protocol/control.h"
#include "storage/log_content.h"
#include "tests/unit/storage/sim_log.h"

enum { PRODUCERS = 300, VALUE_BYTES = 4, MAGIC_BIT = offsetof(struct batch_layout, magic) * 8 };

/* The batches after the snapshot. */
enum step { KNOWN, NEW, ABORTED, ABORT, COMMITTED, COMMIT, OPEN, LAST, STEPS };

static const char segment_path[] = "/data/t-0/00000000000000000000.log";

struct fixture {
    struct sim_log sim;
    uint64_t positions[STEPS + 1];
    struct buffer producers;
    struct buffer aborted;
};

static void append_step(struct sim_log *f, enum step step, bool aborts)
{
    static const int64_t ids[STEPS] = {0, 1000, 1001, 1001, 1002, 1002, 1003, 1004};
    struct buffer bytes = {0};
    if (step == ABORT || step == COMMIT) {
        batch_write_marker(&bytes, ids[step], 1, 7, step == COMMIT || !aborts, 5);
    } else {
        struct batch_builder builder;
        batch_builder_start(&builder);
        builder.header.producer_id = ids[step];
        builder.header.producer_epoch = 0;
        builder.header.base_sequence = step == KNOWN ? 1 : 0;
        builder.header.attributes = step >= ABORTED && step <= OPEN ? BATCH_TRANSACTIONAL : 0;
        batch_builder_add(&builder, 5, VIEW_NULL, VIEW_LITERAL("value"), NULL, 0);
        batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &bytes);
    }
    batch_set_offset_and_epoch(bytes.data, partition_log_end(f->log), 1);
    struct block *block = block_copy(buffer_view(&bytes));
    ck_assert_int_eq(partition_log_append(f->log, slice_of(block, 0, bytes.length), 5), STATUS_OK);
    block_unref(block);
    buffer_free(&bytes);
}

static void read_state(struct partition_log *log, struct buffer *producers, struct buffer *aborted)
{
    producer_state_save(partition_log_producers(log), INT64_MAX, producers);
    enum status status = file_read_whole("/data/t-0/00000000000000000000.txnindex", 4096, aborted);
    ck_assert(status == STATUS_OK || status == STATUS_NOT_FOUND);
}

static void write_log(struct fixture *f, bool aborts)
{
    *f = (struct fixture){0};
    sim_log_start(&f->sim, 1);
    sim_log_open_shard(&f->sim, &(struct log_shard_settings){0});
    ck_assert_int_eq(sim_log_open(&f->sim, -1, -1), STATUS_OK);
    for (int id = 0; id < PRODUCERS; id++) {
        sim_log_append(&f->sim, &(struct sim_log_batch){1, id, 0, VALUE_BYTES});
    }
    sim_log_flush(&f->sim);
    for (enum step step = KNOWN; step < STEPS; step++) {
        f->positions[step] = partition_log_size_bytes(f->sim.log);
        append_step(&f->sim, step, aborts);
    }
    f->positions[STEPS] = partition_log_size_bytes(f->sim.log);
    sim_log_flush(&f->sim);
    ck_assert_int_eq(f->sim.log->content->snapshots[0], PRODUCERS);
    read_state(f->sim.log, &f->producers, &f->aborted);
    ck_assert(aborts == (f->aborted.length > 0));
}

/* Whether the log is usable. */
static bool reopen(struct sim_log *f, bool is_sole_replica)
{
    const struct log_identity identity = {"/data", "t", 0, {{1}}};
    const struct log_recovery recovery = {PRODUCERS + STEPS, .is_sole_replica = is_sole_replica};
    sim_log_close_shard(f);
    sim_log_open_shard(f, &(struct log_shard_settings){0});
    ck_assert_int_eq(
        partition_log_open(f->shard, &identity, &f->settings, &recovery, &f->log, &f->damage),
        STATUS_OK);
    return f->damage.file[0] == '\0';
}

static void finish(struct fixture *f)
{
    sim_log_close_shard(&f->sim);
    buffer_free(&f->producers);
    buffer_free(&f->aborted);
}

/* The next magic may be a newer release's, which no log opens around. */
START_TEST(no_flipped_bit_changes_the_producer_state)
{
    struct fixture f;
    write_log(&f, true);
    for (unsigned bit = 0; bit < (f.positions[_i + 1] - f.positions[_i]) * 8; bit++) {
        struct buffer producers = {0};
        struct buffer aborted = {0};
        ck_assert(sim_disk_flip(segment_path, f.positions[_i] + bit / 8, bit % 8));
        ck_assert_msg(reopen(&f.sim, false) == (bit != MAGIC_BIT), "bit %u", bit);
        if (bit != MAGIC_BIT) {
            read_state(f.sim.log, &producers, &aborted);
            ck_assert_int_eq(partition_log_end(f.sim.log), PRODUCERS + STEPS);
            ck_assert_msg(view_equal(buffer_view(&producers), buffer_view(&f.producers)) &&
                              view_equal(buffer_view(&aborted), buffer_view(&f.aborted)),
                          "bit %u", bit);
        }
        ck_assert(sim_disk_flip(segment_path, f.positions[_i] + bit / 8, bit % 8));
        buffer_free(&producers);
        buffer_free(&aborted);
    }
    finish(&f);
}
END_TEST

START_TEST(only_a_sole_replica_skips_an_unknown_batch_and_never_a_marker)
{
    for (int aborts = 0; aborts < 2; aborts++) {
        struct fixture f;
        write_log(&f, aborts);
        ck_assert(sim_disk_flip(segment_path, f.positions[_i + 1] - 1, 0));
        ck_assert(sim_disk_flip(segment_path, f.positions[_i + 1] - 1, 1));
        bool is_in_transaction = _i == ABORT || _i == COMMIT || _i == LAST;
        ck_assert(!reopen(&f.sim, false));
        ck_assert(reopen(&f.sim, true) == (!is_in_transaction && !aborts));
        finish(&f);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replay_flips");
    TCase *tests = tcase_create("replay_flips");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, no_flipped_bit_changes_the_producer_state, 0, STEPS);
    tcase_add_loop_test(tests, only_a_sole_replica_skips_an_unknown_batch_and_never_a_marker, 0,
                        STEPS);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
