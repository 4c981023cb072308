/* Cuts the power, or fails a call, at every file operation of rounds over several logs that leave
 * their index entries and producers to the checkpoints.
 *
 * A batch follows from its offset, so recovery can append those that the journal would have. */
#include <inttypes.h>

#include "base/log.h"
#include "storage/checkpoint_store.h"
#include "storage/flush/unsaved.h"
#include "storage/log_shard.h"
#include "tests/unit/storage/sim_log.h"
#include "tests/unit/storage/time_finder.h"

#define REQUIRE(condition) \
    ((condition) ? (void)0 : ck_abort_msg("round %" PRIu64 ": %s", run.round, #condition))
#define OK(call) REQUIRE((call) == STATUS_OK)

enum { LOGS = 2, ROUNDS = 9, ROUND_BATCHES = 20, PRODUCERS = 2, VALUE_BYTES = 200, SEEDS = 2 };

static struct {
    uint64_t round;
    bool syncs_file_system;
    struct sim_log f; /* without a log */
    struct checkpoint_store *store;
    struct partition_log *logs[LOGS];
    int64_t marked; /* the journal has dropped the batches below */
    bool has_failed;
    uint64_t read_bytes; /* of segments */
} run;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
enum status __real_file_read(struct file *file, uint64_t position, void *bytes, size_t length,
                             size_t *got);
enum status __wrap_file_read(struct file *file, uint64_t position, void *bytes, size_t length,
                             size_t *got);

enum status __wrap_file_read(struct file *file, uint64_t position, void *bytes, size_t length,
                             size_t *got)
{
    enum status status = __real_file_read(file, position, bytes, length, got);
    run.read_bytes += status == STATUS_OK && strstr(file_path(file), ".log") != NULL ? *got : 0;
    return status;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* It rises in the first half of a round and is low in the second, so a log's max timestamp is not
 * in the batches that recovery reads. */
static int64_t timestamp_of(int64_t offset)
{
    return offset % ROUND_BATCHES < ROUND_BATCHES / 2 ? 1000 + offset : 5;
}

/* The second producer writes only one batch in a round. */
static struct producer_batch producer_of(int64_t offset)
{
    bool is_rare = offset % ROUND_BATCHES == 0;
    int64_t rare_count = offset / ROUND_BATCHES;
    return (struct producer_batch){.producer_id = is_rare ? 1 : 0,
                                   .base_sequence =
                                       (int32_t)(is_rare ? rare_count : offset - rare_count - 1),
                                   .record_count = 1};
}

static void append_up_to(struct partition_log *log, int64_t end, size_t value_bytes)
{
    static const uint8_t value[32768];
    for (int64_t offset = partition_log_end(log); offset < end && !run.has_failed; offset++) {
        struct batch_builder builder;
        struct buffer batch = {0};
        batch_builder_start(&builder);
        builder.header.base_offset = offset;
        builder.header.leader_epoch = 1;
        builder.header.producer_id = producer_of(offset).producer_id;
        builder.header.producer_epoch = 0;
        builder.header.base_sequence = producer_of(offset).base_sequence;
        batch_builder_add(&builder, timestamp_of(offset), VIEW_NULL,
                          (struct view){value, value_bytes}, NULL, 0);
        batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
        struct block *block = block_copy(buffer_view(&batch));
        run.has_failed = partition_log_append(log, slice_of(block, 0, batch.length),
                                              clock_wall_ms()) != STATUS_OK;
        block_unref(block);
        buffer_free(&batch);
    }
}

static void open_logs(void)
{
    const struct log_writer_settings writer = {.group_min = run.syncs_file_system ? 1 : 8};
    run.f.writer = log_writer_new(&writer);
    run.f.shard = log_shard_new(run.f.writer, &(struct log_shard_settings){0});
    run.store = checkpoint_store_new("/data/groups");
    run.has_failed = false;
    unsaved_allow(run.f.shard, 0);
    for (int32_t i = 0; i < LOGS; i++) {
        struct checkpoint checkpoint;
        struct log_recovery recovery = {0};
        enum status status = checkpoint_store_read(run.store, (uint64_t)i + 1, &checkpoint);
        REQUIRE(status == STATUS_OK || status == STATUS_NOT_FOUND);
        if (status == STATUS_OK) {
            recovery.next_offset = checkpoint.partitions[0].next_offset;
            recovery.index_end = buffer_view(&checkpoint.partitions[0].index_end);
            recovery.producers = buffer_view(&checkpoint.partitions[0].producers);
        }
        REQUIRE(recovery.next_offset >= run.marked);
        OK(partition_log_open(run.f.shard, &(struct log_identity){"/data", "t", i, {{1}}},
                              &run.f.settings, &recovery, &run.logs[i], &run.f.damage));
        REQUIRE(run.f.damage.file[0] == '\0' && partition_log_end(run.logs[i]) >= run.marked);
        checkpoint_free(&checkpoint);
    }
}

static void close_logs(void)
{
    for (int i = 0; i < LOGS; i++) {
        partition_log_close(run.logs[i]);
    }
    sim_log_close_shard(&run.f);
    checkpoint_store_free(run.store);
}

static void restart(bool keeps_page_cache)
{
    sim_disk_crash();
    if (keeps_page_cache) {
        sim_disk_keep();
    }
    close_logs();
    sim_disk_restart();
    open_logs();
}

static void flushed(void *context, enum status status, int64_t synced_offset)
{
    (void)context;
    (void)synced_offset;
    run.has_failed = run.has_failed || status != STATUS_OK;
}

static void record(int64_t end)
{
    struct checkpoint_partition partitions[LOGS] = {0};
    struct checkpoint checkpoints[LOGS];
    const struct checkpoint *list[LOGS];
    for (int i = 0; i < LOGS; i++) {
        partitions[i].next_offset = partition_log_synced(run.logs[i]);
        REQUIRE(partitions[i].next_offset == end);
        unsaved_save(run.logs[i], end, &partitions[i].index_end, &partitions[i].producers);
        checkpoints[i] = (struct checkpoint){(uint64_t)i + 1, 1, 1, .partitions = &partitions[i],
                                             .partition_count = 1};
        list[i] = &checkpoints[i];
    }
    run.has_failed = checkpoint_store_write(run.store, list, LOGS, true) != STATUS_OK;
    run.marked = run.has_failed ? run.marked : end;
    for (int i = 0; i < LOGS; i++) {
        buffer_free(&partitions[i].index_end);
        buffer_free(&partitions[i].producers);
    }
}

static void play_round(int64_t end, size_t value_bytes)
{
    for (int i = 0; i < LOGS; i++) {
        append_up_to(run.logs[i], end, value_bytes);
        partition_log_flush(run.logs[i], flushed, NULL);
    }
    sim_log_settle(&run.f);
    if (!run.has_failed) {
        record(end);
    }
}

static void start(uint64_t round, bool syncs_file_system)
{
    memset(&run, 0, sizeof run);
    run.round = round;
    run.syncs_file_system = syncs_file_system;
    sim_log_start(&run.f, round);
    run.f.settings.index_interval_bytes = 1;
    open_logs();
}

static void check_log(struct partition_log *log)
{
    int64_t end = partition_log_end(log);
    int64_t newest = -1;
    for (int64_t offset = 0; offset < end; offset++) {
        struct log_read read;
        struct log_time_offset found;
        if ((offset + (int64_t)run.round) % 7 == 0) {
            OK(partition_log_read(log, offset, 1, true, &read));
            REQUIRE(read.base_offset == offset);
            log_read_release(&read);
        }
        if ((offset + (int64_t)run.round) % 7 == 0 && timestamp_of(offset) > 1000) {
            OK(partition_log_find_time(log, timestamp_of(offset), &time_finder, &found));
            REQUIRE(found.offset == offset);
        }
        newest = newest < 0 || timestamp_of(offset) > timestamp_of(newest) ? offset : newest;
    }
    if (end > 0) {
        struct log_time_offset found;
        OK(partition_log_find_max_time(log, &time_finder, &found));
        REQUIRE(found.offset == newest);
        const int64_t last[PRODUCERS] = {end - 1, (end - 1) / ROUND_BATCHES * ROUND_BATCHES};
        for (int i = 0; i < PRODUCERS; i++) {
            const struct producer_batch batch = producer_of(last[i]);
            REQUIRE(producer_state_check(partition_log_producers(log), &batch).verdict ==
                    PRODUCER_DUPLICATE);
        }
    }
}

static void check_logs(void)
{
    for (int i = 0; i < LOGS; i++) {
        check_log(run.logs[i]);
    }
    /* Before the first checkpoint, a log's small files may be torn. */
    REQUIRE(run.marked == 0 ||
            run.f.shard->stats.corruptions + run.f.shard->stats.index_rebuilds == 0);
}

/* The second restart follows a checkpoint for which the logs did not change. */
static void check_recovery(bool keeps_page_cache)
{
    restart(keeps_page_cache);
    check_logs();
    int64_t end = run.marked + 2LL * ROUND_BATCHES;
    play_round(end, VALUE_BYTES);
    restart(false);
    play_round(end, VALUE_BYTES);
    REQUIRE(run.marked == end);
    restart(false);
    check_logs();
    close_logs();
}

/* The logs save their indexes after five rounds, and roll in the eighth. */
static void play(void)
{
    run.f.settings.segment_bytes = 40000;
    for (int64_t round = 1; round <= ROUNDS && !run.has_failed; round++) {
        play_round(round * ROUND_BATCHES, VALUE_BYTES);
    }
}

START_TEST(a_power_cut_in_a_round_loses_nothing)
{
    bool has_crashed = true;
    uint64_t round = 0;
    for (; has_crashed; round++) {
        start(round, _i > 0);
        sim_shared_syncs_are_late = _i == 2;
        sim_disk_crash_after((int64_t)(round / SEEDS));
        play();
        has_crashed = sim_disk_crashed();
        check_recovery(round % SEEDS == 0);
    }
    sim_shared_syncs_are_late = false;
    ck_assert_uint_gt(round / SEEDS, 100);
}
END_TEST

START_TEST(a_failed_call_in_a_round_loses_nothing)
{
    bool has_failed = true;
    uint64_t call = 1;
    for (; has_failed; call++) {
        start(call, _i == 1);
        sim_disk_fail_call(call);
        play();
        has_failed = sim_disk_has_failed_call();
        sim_disk_fail_call(0);
        check_recovery(true);
    }
    ck_assert_uint_gt(call, 100);
}
END_TEST

START_TEST(recovery_reads_no_batch_for_what_is_unsaved)
{
    enum { END = 3 * ROUND_BATCHES, BATCH_BYTES = 32768 };
    start(1, true);
    for (int64_t end = ROUND_BATCHES; end <= END; end += ROUND_BATCHES) {
        play_round(end, BATCH_BYTES);
    }
    ck_assert_uint_eq(sim_disk_file_size("/data/t-0/00000000000000000000.index"), 0);
    ck_assert(!sim_disk_lose_file("/data/t-0/00000000000000000060.snapshot"));
    run.read_bytes = 0;
    restart(false);
    ck_assert_uint_lt(run.read_bytes, (uint64_t)LOGS * END * BATCH_BYTES / 4);
    check_logs();
    close_logs();
}
END_TEST

START_TEST(a_log_saves_its_indexes_when_many_entries_wait)
{
    start(1, true);
    for (int64_t round = 1; round <= ROUNDS; round++) {
        play_round(round * ROUND_BATCHES, VALUE_BYTES);
    }
    ck_assert_uint_gt(sim_disk_file_size("/data/t-0/00000000000000000000.index"), 0);
    close_logs();
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("rounds");
    TCase *tests = tcase_create("rounds");
    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, a_power_cut_in_a_round_loses_nothing, 0, 3);
    tcase_add_loop_test(tests, a_failed_call_in_a_round_loses_nothing, 0, 2);
    tcase_add_test(tests, recovery_reads_no_batch_for_what_is_unsaved);
    tcase_add_test(tests, a_log_saves_its_indexes_when_many_entries_wait);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
