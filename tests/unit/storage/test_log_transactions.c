/* Transactions in a partition log, against a model: the last stable offset, the aborted
 * transactions of any range and reads below an offset, with seeded power cuts and deletions. */
#include "tests/unit/storage/sim_log.h"

#include "io/random.h"
#include "protocol/control.h"

enum { SEEDS = 300, STEPS = 250, PRODUCERS = 4 };

enum step_kind { STEP_PLAIN, STEP_DATA, STEP_COMMIT, STEP_ABORT };

/* One batch of one record; its index is its offset. */
struct step {
    enum step_kind kind;
    int64_t producer_id;
    int16_t epoch;
    int32_t sequence;
    int64_t first_offset; /* of a marker's transaction; -1 without one */
};

struct world {
    struct sim_log f;
    struct step steps[STEPS];
    int64_t count;
    int64_t open[PRODUCERS];
    int16_t epochs[PRODUCERS];
    int32_t sequences[PRODUCERS];
    int64_t checkpoint;
    int64_t log_start;
    bool is_aborted[STEPS]; /* by the last lookup */
};

static void append_step(struct world *world, int64_t offset)
{
    const struct step *step = &world->steps[offset];
    struct buffer out = {0};
    if (step->kind == STEP_COMMIT || step->kind == STEP_ABORT) {
        batch_write_marker(&out, step->producer_id, step->epoch, (int32_t)offset,
                           step->kind == STEP_COMMIT, 5);
    } else {
        struct batch_builder builder;
        batch_builder_start(&builder);
        if (step->kind == STEP_DATA) {
            builder.header.attributes = BATCH_TRANSACTIONAL;
            builder.header.producer_id = step->producer_id;
            builder.header.producer_epoch = step->epoch;
            builder.header.base_sequence = step->sequence;
        }
        batch_builder_add(&builder, 5, VIEW_NULL, VIEW_LITERAL("value"), NULL, 0);
        batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &out);
    }
    batch_set_offset_and_epoch(out.data, offset, 1);
    struct block *block = block_copy(buffer_view(&out));
    ck_assert_int_eq(partition_log_append(world->f.log, slice_of(block, 0, out.length), 5),
                     STATUS_OK);
    block_unref(block);
    buffer_free(&out);
}

/* Producer 0 is a coordinator: its batches have no sequence. */
static void add_step(struct world *world)
{
    int64_t id = (int64_t)random_below(PRODUCERS);
    uint64_t dice = random_below(10);
    struct step step = {dice < 2 ? STEP_PLAIN : STEP_DATA, id, world->epochs[id], -1, -1};
    if (dice >= 7) {
        step.kind = dice == 7 ? STEP_COMMIT : STEP_ABORT;
        step.first_offset = world->open[id];
        world->open[id] = -1;
        if (id % 2 == 1) {
            step.epoch = ++world->epochs[id];
            world->sequences[id] = 0;
        }
    } else if (step.kind == STEP_DATA) {
        step.sequence = id == 0 ? -1 : world->sequences[id]++;
        world->open[id] = world->open[id] < 0 ? world->count : world->open[id];
    }
    world->steps[world->count] = step;
    append_step(world, world->count++);
}

/* The marker that ends the transaction of this data batch; world->count if there is none yet. */
static int64_t marker_of(const struct world *world, int64_t offset)
{
    int64_t at = offset;
    while (at < world->count &&
           (world->steps[at].kind < STEP_COMMIT ||
            world->steps[at].producer_id != world->steps[offset].producer_id)) {
        at++;
    }
    return at;
}

/* As a consumer does: drops the producer's data from first_offset up to its next marker. */
static void note_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    struct world *world = context;
    ck_assert_int_eq(world->steps[first_offset].producer_id, producer_id);
    int64_t marker = marker_of(world, first_offset);
    for (int64_t at = first_offset; at < marker; at++) {
        if (world->steps[at].kind == STEP_DATA && world->steps[at].producer_id == producer_id) {
            ck_assert(!world->is_aborted[at]);
            world->is_aborted[at] = true;
        }
    }
}

static void check_read(struct world *world, int64_t from, int64_t below)
{
    struct log_read read;
    size_t max_bytes = random_below(2) == 0 ? 100000 : 1 + (size_t)random_below(500);
    ck_assert_int_eq(partition_log_read_below(world->f.log, from, below, max_bytes, true, &read),
                     STATUS_OK);
    ck_assert_int_eq(read.total_bytes > 0, from < below);
    ck_assert_int_le(read.next_offset, from < below ? below : from);
    size_t bytes = 0;
    size_t available = 0;
    for (int64_t at = from; at < below; at++) {
        available += world->steps[at].kind >= STEP_COMMIT ? 78 : 73;
        bytes = at < read.next_offset ? available : bytes;
    }
    ck_assert_uint_eq(read.total_bytes, bytes);
    ck_assert_uint_le(read.available_bytes, available);
    log_read_release(&read);
}

static void check(struct world *world)
{
    int64_t start = partition_log_start(world->f.log);
    int64_t stable = partition_log_last_stable(world->f.log);
    int64_t first_open = world->count;
    int64_t first_unstable = world->count; /* at or above the log start */
    for (int64_t at = world->count - 1; at >= 0; at--) {
        if (world->steps[at].kind == STEP_DATA && marker_of(world, at) == world->count) {
            first_open = at;
            first_unstable = at >= start ? at : first_unstable;
        }
    }
    ck_assert_int_ge(stable, first_open > start ? first_open : start);
    ck_assert_int_le(stable, first_unstable);
    int64_t from = start + (int64_t)random_below((uint64_t)(stable - start + 1));
    int64_t to = from + (int64_t)random_below((uint64_t)(stable - from + 1));
    memset(world->is_aborted, 0, sizeof world->is_aborted);
    ck_assert_int_eq(partition_log_aborted(world->f.log, from, to, note_aborted, world), STATUS_OK);
    for (int64_t at = from; at < to; at++) {
        ck_assert_int_eq(world->is_aborted[at],
                         world->steps[at].kind == STEP_DATA &&
                             world->steps[marker_of(world, at)].kind == STEP_ABORT);
    }
    check_read(world, from, to);
}

static void open_log(struct world *world)
{
    struct log_shard_settings shard = {
        .write_after_bytes = 300, .sync_after_bytes = 500, .tail_budget_bytes = 600};
    sim_log_open_shard(&world->f, &shard);
    ck_assert_int_eq(sim_log_open(&world->f, world->checkpoint, world->log_start), STATUS_OK);
    ck_assert_str_eq(world->f.damage.file, "");
}

static void run_jobs(struct world *world, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++) {
        log_writer_run_once(world->f.writer, clock_wall_ms());
        log_shard_drain(world->f.shard);
    }
}

static void checkpointed(void *context, enum status status, int64_t synced_offset)
{
    struct world *world = context;
    world->checkpoint = status == STATUS_OK ? synced_offset : world->checkpoint;
}

/* The journal applies again whatever the log has lost. */
static void crash(struct world *world)
{
    sim_disk_crash_after((int64_t)random_below(25));
    run_jobs(world, 3);
    sim_disk_crash();
    if (random_below(4) == 0) {
        sim_disk_keep();
    }
    sim_log_close_shard(&world->f);
    sim_disk_restart();
    open_log(world);
    for (int64_t at = partition_log_end(world->f.log); at < world->count; at++) {
        append_step(world, at);
    }
}

START_TEST(transactions_survive_power_cuts)
{
    struct world *world = calloc(1, sizeof *world);
    sim_log_start(&world->f, (uint64_t)_i);
    world->f.settings.segment_bytes = 400 + (int64_t)random_below(6000);
    world->f.settings.index_interval_bytes = 200;
    memset(world->open, 0xff, sizeof world->open);
    open_log(world);
    while (world->count < STEPS) {
        uint64_t dice = random_below(100);
        add_step(world);
        if (dice < 25) {
            run_jobs(world, 1 + random_below(3));
        } else if (dice < 32) {
            partition_log_flush(world->f.log, checkpointed, world);
        } else if (dice < 36) {
            crash(world);
        } else if (dice < 38 && _i % 2 == 0) {
            world->log_start +=
                (int64_t)random_below((uint64_t)(world->checkpoint - world->log_start + 1));
            ck_assert_int_eq(partition_log_delete_records(world->f.log, world->log_start),
                             STATUS_OK);
        }
        if (dice % 4 == 0 || (dice >= 32 && dice < 38)) {
            check(world);
        }
    }
    sim_log_close_shard(&world->f);
    sim_disk_reset(0);
    free(world);
}
END_TEST

START_TEST(a_marker_is_read_back_and_other_batches_are_not)
{
    struct buffer out = {0};
    bool commit = false;
    int32_t coordinator_epoch = 0;
    batch_write_marker(&out, 7, 3, 12, true, 1000);
    ck_assert_int_eq(batch_read_marker(buffer_view(&out), &commit, &coordinator_epoch), STATUS_OK);
    ck_assert(commit);
    ck_assert_int_eq(coordinator_epoch, 12);
    out.data[offsetof(struct batch_layout, attributes) + 1] = BATCH_TRANSACTIONAL;
    ck_assert_int_eq(batch_read_marker(buffer_view(&out), &commit, &coordinator_epoch),
                     STATUS_INVALID);
    buffer_free(&out);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("log_transactions");
    TCase *tests = tcase_create("log_transactions");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, transactions_survive_power_cuts, 0, SEEDS);
    tcase_add_test(tests, a_marker_is_read_back_and_other_batches_are_not);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
