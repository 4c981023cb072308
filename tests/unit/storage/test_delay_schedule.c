/* The schedule of delayed records against a model, on real logs: with small steps, states that are
 * loaded again, steps that are discarded, and transactions. */
#include "tests/unit/storage/sim_log.h"

#include <inttypes.h>
#include <stdio.h>

#include "io/random.h"
#include "protocol/control.h"
#include "storage/delay/schedule.h"

enum { SEEDS = 30, RECORDS = 6000, SEGMENT_BYTES = 32 * 1024, FAR_MS = 1000000000 };

enum record_state { RECORD_IN_TRANSACTION, RECORD_WAITING, RECORD_ENDED };

struct world {
    struct sim_log disk; /* its log is the schedule log */
    struct partition_log *intake;
    struct schedule_state state;
    size_t step_bytes;
    int64_t now_ms;
    int32_t sequence;
    size_t max_runs;
    int count;
    int64_t due_ms[RECORDS];
    enum record_state states[RECORDS];
};

static struct world world;

static void open_world(uint64_t seed, size_t step_bytes)
{
    world = (struct world){.step_bytes = step_bytes, .now_ms = 1000};
    sim_log_start(&world.disk, seed);
    world.disk.settings.segment_bytes = SEGMENT_BYTES;
    world.disk.settings.file_delete_delay_ms = 0;
    sim_log_open_shard(&world.disk, &(struct log_shard_settings){.tail_budget_bytes = 4096});
    ck_assert_int_eq(sim_log_open(&world.disk, -1, -1), STATUS_OK);
    struct log_identity identity = {"/data", "t", 0, {{1}}, "delay-intake"};
    ck_assert_int_eq(partition_log_open(world.disk.shard, &identity, &world.disk.settings,
                                        &(struct log_recovery){-1, -1}, &world.intake,
                                        &world.disk.damage),
                     STATUS_OK);
}

static void close_world(void)
{
    sim_log_settle(&world.disk);
    schedule_state_free(&world.state);
    partition_log_close(world.intake);
    sim_log_close_shard(&world.disk);
}

static void append(struct partition_log *log, struct view batch)
{
    struct block *block = block_copy(batch);
    batch_set_offset_and_epoch(block->bytes, partition_log_end(log), 1);
    ck_assert_int_eq(partition_log_append(log, slice_of(block, 0, batch.length), world.now_ms),
                     STATUS_OK);
    block_unref(block);
}

/* A value is the record's number and some padding. */
static void produce(int count, int64_t least_ms, uint64_t spread_ms, bool is_transactional)
{
    static uint8_t value[40000];
    struct batch_builder builder;
    struct buffer batch = {0};
    batch_builder_start(&builder);
    builder.header.attributes = random_below(8) == 0 ? COMPRESSION_LZ4 : COMPRESSION_NONE;
    if (is_transactional) {
        builder.header.attributes |= BATCH_TRANSACTIONAL;
        builder.header.producer_id = 1;
        builder.header.producer_epoch = 0;
        builder.header.base_sequence = world.sequence;
        world.sequence += count;
    }
    for (int i = 0; i < count; i++, world.count++) {
        char text[24];
        world.due_ms[world.count] = world.now_ms + least_ms + (int64_t)random_below(spread_ms);
        world.states[world.count] = is_transactional ? RECORD_IN_TRANSACTION : RECORD_WAITING;
        snprintf(text, sizeof text, "%" PRId64, world.due_ms[world.count]);
        memcpy(value, &world.count, sizeof world.count);
        struct record_header header = {VIEW_LITERAL("ottla-deliver-at"), view_text(text)};
        size_t length = sizeof(int) + random_below(random_below(500) == 0 ? 30000 : 100);
        batch_builder_add(&builder, world.now_ms, VIEW_NULL, (struct view){value, length}, &header,
                          1);
    }
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
    append(world.intake, buffer_view(&batch));
    buffer_free(&batch);
}

static void end_transaction(bool commit)
{
    struct buffer marker = {0};
    batch_write_marker(&marker, 1, 0, 0, commit, world.now_ms);
    append(world.intake, buffer_view(&marker));
    buffer_free(&marker);
    for (int i = 0; i < world.count; i++) {
        if (world.states[i] == RECORD_IN_TRANSACTION) {
            world.states[i] = commit ? RECORD_WAITING : RECORD_ENDED;
        }
    }
}

static void check_delivery(int number)
{
    bool is_first = true;
    ck_assert(number >= 0 && number < world.count && world.states[number] == RECORD_WAITING);
    for (int i = 0; i < number; i++) {
        is_first &= world.states[i] == RECORD_ENDED || world.due_ms[i] > world.due_ms[number];
    }
    ck_assert(is_first && world.due_ms[number] <= world.now_ms);
    world.states[number] = RECORD_ENDED;
}

static void check_delivered(struct view batch)
{
    struct batch_header header;
    struct buffer scratch = {0};
    struct view bytes;
    struct record record;
    ck_assert_int_eq(batch_validate(batch, &header), STATUS_OK);
    ck_assert_int_eq(batch_unpack(batch, &header, 1 << 24, &scratch, &bytes), STATUS_OK);
    ck_assert(header.record_count == 1 || bytes.length <= world.step_bytes);
    struct record_iterator records = record_iterator_start(&header, bytes);
    while (record_next(&records, &record) == STATUS_OK) {
        int number;
        memcpy(&number, record.value.data, sizeof number);
        check_delivery(number);
    }
    buffer_free(&scratch);
}

static void reload(void)
{
    schedule_state_free(&world.state);
    ck_assert_int_eq(schedule_load(&world.state, world.intake, world.disk.log), STATUS_OK);
}

static struct schedule_step compute_step(void)
{
    struct schedule_step step;
    struct schedule_input input = {.intake = world.intake,
                                   .log = world.disk.log,
                                   .now_ms = world.now_ms,
                                   .step_bytes = world.step_bytes,
                                   .batch_bytes = world.step_bytes,
                                   .garbage_bytes = SEGMENT_BYTES,
                                   .compression = SCHEDULE_KEEPS_COMPRESSION,
                                   .compression_level = COMPRESS_LEVEL_DEFAULT};
    schedule_step(&world.state, &input, &step);
    world.max_runs =
        world.state.run_count > world.max_runs ? world.state.run_count : world.max_runs;
    return step;
}

/* Returns whether another step has work. */
static bool run_step(void)
{
    struct schedule_step step = compute_step();
    struct view batches = buffer_view(&step.batches);
    struct view batch;
    struct batch_header header;
    ck_assert_int_eq(step.status, STATUS_OK);
    if (step.delivered.length > 0) {
        check_delivered(buffer_view(&step.delivered));
    }
    while (batch_next(&batches, &batch, &header) == STATUS_OK) {
        ck_assert(header.base_offset == partition_log_end(world.disk.log));
        append(world.disk.log, batch);
    }
    ck_assert_int_eq(partition_log_delete_records(world.disk.log, step.start_offset), STATUS_OK);
    bool has_more = step.has_more || step.batches.length > 0;
    schedule_step_free(&step);
    return has_more;
}

/* A power failure may leave the pages of a step without its state. */
static void discard_step(bool keeps_pages)
{
    struct schedule_step step = compute_step();
    struct view batches = buffer_view(&step.batches);
    struct view batch;
    struct batch_header header;
    while (keeps_pages && batch_next(&batches, &batch, &header) == STATUS_OK &&
           batches.length > 0) {
        append(world.disk.log, batch);
    }
    schedule_step_free(&step);
    reload();
}

static void drain(void)
{
    for (int steps = 0; run_step(); steps++) {
        ck_assert_int_lt(steps, 100000);
    }
    sim_log_flush(&world.disk);
    int64_t waiting = 0;
    for (int i = 0; i < world.count; i++) {
        waiting += world.states[i] == RECORD_WAITING;
        ck_assert(world.states[i] == RECORD_ENDED || world.due_ms[i] > world.now_ms);
    }
    ck_assert_int_eq(schedule_record_count(&world.state), waiting);
}

static void random_event(uint64_t spread_ms)
{
    uint64_t draw = random_below(100);
    if (draw < 35) {
        produce(1 + (int)random_below(12), 0, spread_ms, draw < 5);
    } else if (draw < 42) {
        end_transaction(draw < 40);
    } else if (draw < 48) {
        discard_step(draw == 42);
    } else if (draw < 52) {
        reload();
    } else if (draw < 55) {
        sim_log_flush(&world.disk);
    } else {
        world.now_ms += (int64_t)random_below(20);
        run_step();
    }
}

START_TEST(each_record_is_delivered_once_in_order_and_not_early)
{
    static const size_t step_bytes[] = {2048, 16384, 200000};
    static const uint64_t spreads_ms[] = {1, 50, 5000, FAR_MS, 500};
    open_world((uint64_t)_i, step_bytes[_i % 3]);
    while (world.count < RECORDS / 2) {
        random_event(spreads_ms[_i % 5]);
    }
    end_transaction(true);
    drain();
    world.now_ms += FAR_MS;
    drain();
    ck_assert_uint_eq(world.state.run_count, 0);
    ck_assert_int_eq(partition_log_end(world.disk.log) - partition_log_start(world.disk.log), 1);
    close_world();
}
END_TEST

START_TEST(a_backlog_in_any_order_keeps_the_runs_bounded)
{
    open_world(1, 512);
    while (world.count < RECORDS) {
        produce(10, 0, FAR_MS, false);
    }
    drain();
    ck_assert_uint_gt(world.max_runs, 30);
    ck_assert_uint_le(world.max_runs, SCHEDULE_RUNS_MAX);
    ck_assert_uint_le(world.state.run_count, 30);
    world.now_ms += FAR_MS;
    drain();
    close_world();
}
END_TEST

START_TEST(a_constant_delay_makes_one_run)
{
    open_world(2, 200000);
    for (int i = 0; i < 300; i++, world.now_ms++) {
        produce(3, 100, 1, false);
        run_step();
    }
    ck_assert_int_eq(world.state.last_run_id, 1);
    close_world();
}
END_TEST

START_TEST(a_far_record_does_not_pin_the_log)
{
    open_world(3, 16384);
    produce(1, FAR_MS, 1, false);
    for (; world.count + 10 < RECORDS; world.now_ms += 10) {
        produce(10, 0, 20, false);
        run_step();
    }
    world.now_ms += 100;
    drain();
    ck_assert_int_eq(schedule_record_count(&world.state), 1);
    ck_assert_uint_lt(partition_log_size_bytes(world.disk.log), (uint64_t)4 * SEGMENT_BYTES);
    world.now_ms += FAR_MS;
    drain();
    close_world();
}
END_TEST

START_TEST(a_corrupt_page_is_an_error_and_nothing_is_skipped)
{
    open_world(4, 200000);
    produce(5, 0, 1, false);
    struct schedule_step step = compute_step();
    struct view batches = buffer_view(&step.batches);
    struct view batch;
    struct batch_header header;
    step.batches.data[BATCH_HEADER_BYTES + 30] ^= 1;
    while (batch_next(&batches, &batch, &header) == STATUS_OK) {
        append(world.disk.log, batch);
    }
    schedule_step_free(&step);
    step = compute_step();
    ck_assert_int_eq(step.status, STATUS_CORRUPT);
    ck_assert(step.delivered.length == 0 && schedule_record_count(&world.state) == 5);
    schedule_step_free(&step);
    close_world();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("delay_schedule");
    TCase *tests = tcase_create("delay_schedule");
    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, each_record_is_delivered_once_in_order_and_not_early, 0, SEEDS);
    tcase_add_test(tests, a_backlog_in_any_order_keeps_the_runs_bounded);
    tcase_add_test(tests, a_constant_delay_makes_one_run);
    tcase_add_test(tests, a_far_record_does_not_pin_the_log);
    tcase_add_test(tests, a_corrupt_page_is_an_error_and_nothing_is_skipped);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
