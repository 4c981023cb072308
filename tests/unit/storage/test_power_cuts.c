/* Cuts the power at every file operation of the rolls, cleanings, swaps and checkpoints of a
 * compacted log, with and without write caching. Only held batches may be lost.
 *
 * The history stands in for the journal. It has every batch that is not held, and recovery applies
 * those that the log lacks. */
#include <inttypes.h>
#include <stdio.h>

#include "base/log.h"
#include "storage/cache/log_cache.h"
#include "storage/checkpoint.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/log_shard.h"
#include "storage/verify/log_checksums.h"
#include "tests/sim/log_oracle.h"
#include "tests/unit/storage/sim_log.h"

enum { GROUP = 7, PRODUCER = 9, VALUE_BYTES = 31, BATCH_BYTES = 100, SEGMENT_BATCHES = 6 };
enum { MAX_BATCHES = 32, SEEDS = 6 };

/* A letter appends a record of that key. With caching, a capital one is held until a `+`. Then
 *   .  writes a checkpoint
 *   /  has the cleaner roll the active segment
 *   !  cleans the log
 * A segment rolls after six batches. */
static const char *const scripts[] = {
    "kaa.aaaB!+.",            /* one batch survives above the checkpoint */
    "kaa.bcaB!+.",            /* three do, without a gap between them */
    "kaa.abbC!+.",            /* two do, with a gap */
    "kab.aaaB!+.",            /* the checkpoint's batch survives */
    "kaaaaa.aaaaaaB!+.",      /* the checkpoint is at a roll, and its segments are merged */
    "kaa.aaa/!B+.",           /* the new segment is empty */
    "kaa.aaABC!+!.",          /* the held batches span the roll */
    "klmnop.qaa.aaaBCDEFGH!+" /* two swaps, and two segments without a file */
};
enum { SCRIPTS = sizeof scripts / sizeof *scripts };

struct variant {
    const char *script;
    bool caches;
    bool has_producer;
    bool has_rising_times;
    bool syncs_file_system; /* instead of each file */
};

static struct {
    struct variant variant;
    struct sim_log f;
    struct log_oracle history;
    char keys[MAX_BATCHES]; /* by offset */
    int64_t stable_end;
    int64_t lost_batches;
    int64_t synced;
    int64_t clean_offset;
    int32_t epoch;
    char place[120]; /* for messages */
} run;

/* Unlike ck_assert, these make no system call when they pass. */
#define REQUIRE(condition) ((condition) ? (void)0 : ck_abort_msg("%s: %s", run.place, #condition))
#define OK(call) REQUIRE((call) == STATUS_OK)

/* Operations -------------------------------------------------------------------------------- */

static void open_shard(void)
{
    const struct log_writer_settings writer = {.group_min = run.variant.syncs_file_system ? 1 : 8};
    run.f.writer = log_writer_new(&writer);
    run.f.shard = log_shard_new(run.f.writer, &(struct log_shard_settings){0});
}

static enum status open_log(void)
{
    static const struct log_identity identity = {"/data", "t", 0, {{1}}};
    struct checkpoint checkpoint;
    struct log_recovery recovery = {0};
    enum status status = checkpoint_read("/data/groups", GROUP, &checkpoint);
    REQUIRE(status == STATUS_OK || status == STATUS_NOT_FOUND);
    if (status == STATUS_OK) {
        recovery.next_offset = checkpoint.partitions[0].next_offset;
        recovery.checksums = buffer_view(&checkpoint.partitions[0].checksums);
    }
    open_shard();
    status = partition_log_open(run.f.shard, &identity, &run.f.settings, &recovery, &run.f.log,
                                &run.f.damage);
    checkpoint_free(&checkpoint);
    return status;
}

static void apply(int64_t offset)
{
    struct block *block = block_copy(
        view_slice(buffer_view(&run.history.batches), (size_t)offset * BATCH_BYTES, BATCH_BYTES));
    OK(partition_log_append(run.f.log, slice_of(block, 0, BATCH_BYTES), clock_wall_ms()));
    block_unref(block);
}

static void append(char key)
{
    struct batch_builder builder;
    struct buffer batch = {0};
    uint8_t value[VALUE_BYTES];
    int64_t offset = run.history.end_offset;
    memset(value, (int)offset, sizeof value);
    batch_builder_start(&builder);
    builder.header.base_offset = offset;
    builder.header.leader_epoch = run.epoch;
    if (run.variant.has_producer) {
        builder.header.producer_id = PRODUCER;
        builder.header.producer_epoch = 0;
        builder.header.base_sequence = (int32_t)offset;
    }
    batch_builder_add(&builder, clock_wall_ms() + (run.variant.has_rising_times ? offset : 0),
                      (struct view){(const uint8_t *)&key, 1}, (struct view){value, sizeof value},
                      NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
    REQUIRE(batch.length == BATCH_BYTES && offset < MAX_BATCHES);
    run.keys[offset] = key;
    log_oracle_add(&run.history, buffer_view(&batch));
    buffer_free(&batch);
    apply(offset);
}

static void write_checkpoint(void *context, enum status status, int64_t synced_offset)
{
    (void)context;
    struct checkpoint_partition partition = {.topic_id = {{1}}, .next_offset = synced_offset};
    const struct checkpoint checkpoint = {GROUP, 1, 1, .partitions = &partition,
                                          .partition_count = 1};
    if (status == STATUS_OK) {
        log_checksums_save(run.f.log, 0, synced_offset, &partition.checksums);
        status = checkpoint_write("/data/groups", &checkpoint);
        buffer_free(&partition.checksums);
    }
    REQUIRE(status == STATUS_OK || sim_disk_crashed());
}

static void cleaned(void *context, const struct cleaning_result *result)
{
    (void)context;
    REQUIRE(result->status == STATUS_OK || sim_disk_crashed());
}

/* The first plan rolls, and has the closed segments synced. */
static void clean(void)
{
    const struct cleaner_limits limits = {
        .load_factor = 0.9, .step_bytes = 250, .bytes_per_second = 1e12};
    log_cleaner_plan(run.f.log, clock_wall_ms());
    sim_log_settle(&run.f);
    struct cleaning_plan plan = log_cleaner_plan(run.f.log, clock_wall_ms());
    if (plan.is_due) {
        log_cleaner_start(run.f.log, &plan, &limits, cleaned, NULL);
    }
}

static void step(char what)
{
    if (what == '.') {
        partition_log_flush(run.f.log, write_checkpoint, NULL);
    } else if (what == '/') {
        log_cleaner_want(run.f.log, partition_log_end(run.f.log));
        log_cleaner_plan(run.f.log, clock_wall_ms());
    } else if (what == '!') {
        clean();
    } else if (what == '+') {
        log_cache_release(run.f.log, INT64_MAX);
    } else if (what >= 'a') {
        append(what);
    } else {
        if (run.variant.caches) {
            log_cache_hold(run.f.log);
        }
        append((char)(what - 'A' + 'a'));
    }
    run.stable_end = log_cache_stable_end(run.f.log);
    log_shard_tick(run.f.shard, clock_wall_ms());
    sim_log_settle(&run.f);
    run.synced = partition_log_synced(run.f.log);
    run.clean_offset = log_cleaner_clean_offset(run.f.log);
}

static void play(const char *script)
{
    for (; *script != '\0' && !sim_disk_crashed(); script++) {
        step(*script);
    }
}

static void start(struct variant variant, uint64_t seed)
{
    log_oracle_free(&run.history);
    memset(&run, 0, sizeof run);
    run.variant = variant;
    run.epoch = 1;
    sim_log_start(&run.f, seed);
    OK(file_make_path("/data/groups"));
    OK(file_sync_directory("/data"));
    run.f.settings.compact = true;
    run.f.settings.delete_old = false;
    run.f.settings.min_cleanable_ratio = 0;
    run.f.settings.segment_bytes = (int64_t)SEGMENT_BATCHES * BATCH_BYTES;
    run.f.settings.merged_segment_bytes = (int64_t)(SEGMENT_BATCHES + 2) * BATCH_BYTES;
    run.f.settings.index_interval_bytes = 150;
    OK(open_log());
}

static void cut_power(bool keeps_page_cache)
{
    sim_disk_crash();
    if (keeps_page_cache) {
        sim_disk_keep();
    }
    sim_log_close_shard(&run.f);
    sim_disk_restart();
    run.lost_batches += run.history.end_offset - run.stable_end;
    run.history.batches.length = (size_t)run.stable_end * BATCH_BYTES;
    run.history.end_offset = run.stable_end;
}

/* The power fails again in each attempt, one operation later than in the previous one. */
static void open_under_power_cuts(void)
{
    for (int64_t operations = 0;; operations++) {
        sim_disk_crash_after(operations);
        enum status status = open_log();
        if (!sim_disk_crashed()) {
            sim_disk_crash_after(-1);
            OK(status);
            return;
        }
        cut_power(false);
    }
}

/* Checks ------------------------------------------------------------------------------------ */

static void check_history(void)
{
    const char *why = log_oracle_check(&run.history, run.f.log);
    ck_assert_msg(why == NULL, "%s: %s", run.place, why);
    REQUIRE(partition_log_start(run.f.log) == 0);
    REQUIRE(partition_log_end(run.f.log) == run.history.end_offset);
    REQUIRE(run.f.shard->stats.corruptions == 0);
}

/* The log has exactly the latest batch of each key, byte for byte. */
static void check_compacted(void)
{
    struct buffer expected = {0};
    struct buffer found = {0};
    for (int64_t at = 0; at < run.history.end_offset; at++) {
        if (memchr(run.keys + at + 1, run.keys[at], (size_t)(run.history.end_offset - at - 1)) ==
            NULL) {
            buffer_append(&expected, run.history.batches.data + at * BATCH_BYTES, BATCH_BYTES);
        }
    }
    for (int64_t at = 0; at < run.history.end_offset;) {
        struct batch_header header;
        REQUIRE(log_oracle_read(run.f.log, at, 1, &found));
        OK(batch_read_header(
            view_slice(buffer_view(&found), found.length - BATCH_BYTES, BATCH_BYTES), &header));
        at = header.base_offset + 1;
    }
    REQUIRE(view_equal(buffer_view(&found), buffer_view(&expected)));
    buffer_free(&expected);
    buffer_free(&found);
}

/* A snapshot omits a producer whose retained batches are all above it. That producer has had
 * responses to all earlier batches, so it retries none. */
static void check_producer(void)
{
    struct producer_info producer;
    if (producer_state_find(partition_log_producers(run.f.log), PRODUCER, &producer)) {
        REQUIRE(producer.last_sequence == run.history.end_offset - 1);
    } else {
        REQUIRE(!run.variant.has_producer || run.history.end_offset == 0 ||
                run.lost_batches >= PRODUCER_BATCHES_KEPT);
    }
}

/* The recovered log has all stable batches, takes new ones, and survives another power cut. */
static void check_recovered(void)
{
    ck_assert_msg(run.f.damage.file[0] == '\0', "%s: %s", run.place, run.f.damage.reason);
    for (int64_t at = partition_log_end(run.f.log); at < run.history.end_offset; at++) {
        apply(at);
    }
    check_history();
    check_producer();
    run.epoch++;
    play("za/!.");
    cut_power(false);
    OK(open_log());
    check_history();
    check_compacted();
    sim_log_close_shard(&run.f);
}

/* Sweeps ------------------------------------------------------------------------------------ */

static void segment_path(int64_t base_offset, const char *suffix, char path[64])
{
    snprintf(path, 64, "/data/t-0/%020" PRId64 ".%s", base_offset, suffix);
}

/* Release 0.4.0 created no file for a segment while its batches were held. */
static void lose_empty_last_segment(void)
{
    char path[64];
    int64_t base_offset = MAX_BATCHES;
    bool exists = false;
    while (!exists && --base_offset > 0) {
        segment_path(base_offset, "log", path);
        OK(file_exists(path, &exists));
    }
    if (exists && sim_disk_file_size(path) == 0) {
        ck_assert(sim_disk_lose_file(path));
    }
}

/* A seed decides which unsynced names and sectors are kept. With seed 0 only the process dies, and
 * with odd ones the power also fails during recovery. */
static void sweep(struct variant variant, bool is_of_0_4_0)
{
    bool has_crashed = true;
    int64_t round = 0;
    for (; has_crashed; round++) {
        int seed = (int)(round % SEEDS);
        start(variant, (uint64_t)round);
        snprintf(run.place, sizeof run.place, "%s, operation %" PRId64 ", seed %d", variant.script,
                 round / SEEDS, seed);
        sim_disk_crash_after(round / SEEDS);
        play(variant.script);
        has_crashed = sim_disk_crashed();
        cut_power(seed == 0);
        if (is_of_0_4_0) {
            lose_empty_last_segment();
        }
        if (seed % 2 == 1) {
            open_under_power_cuts();
        } else {
            OK(open_log());
        }
        REQUIRE(is_of_0_4_0 || partition_log_end(run.f.log) >= run.synced);
        REQUIRE(is_of_0_4_0 || log_cleaner_clean_offset(run.f.log) >= run.clean_offset);
        REQUIRE(has_crashed || run.clean_offset > 0);
        check_recovered();
    }
    ck_assert_int_gt(round / SEEDS, 50);
}

/* Equal timestamps leave recovery no hint of where a cleaned segment ended. */
START_TEST(a_power_cut_loses_only_held_batches)
{
    sweep((struct variant){.script = scripts[_i / 4],
                           .caches = _i % 2 == 1,
                           .syncs_file_system = _i / 2 % 2 == 1,
                           .has_producer = (_i / 2 + _i / 4) % 2 == 1},
          false);
}
END_TEST

START_TEST(a_log_that_release_0_4_0_left_after_a_power_cut_opens_whole)
{
    sweep((struct variant){.script = scripts[_i / 2],
                           .caches = true,
                           .has_producer = (_i & 1) != 0,
                           .has_rising_times = true},
          true);
}
END_TEST

/* Gaps and losses --------------------------------------------------------------------------- */

static bool is_reported_corrupt(void)
{
    OK(open_log());
    return run.f.shard->stats.corruptions > 0;
}

/* The checkpoint is at offset 3, in a gap of the last segment. Each case has one witness of that,
 * except the last one. */
START_TEST(a_gap_at_the_checkpoint_needs_a_witness)
{
    enum { NEXT_BATCH, CLEANER_CHECKPOINT, SNAPSHOT, TIME_INDEX, NONE };
    start((struct variant){.caches = true,
                           .has_producer = _i == SNAPSHOT,
                           .has_rising_times = _i == TIME_INDEX},
          1);
    play(_i == NEXT_BATCH ? "kaa.abbC!" : "kaa.aaaB!");
    cut_power(true);
    lose_empty_last_segment();
    ck_assert(_i == CLEANER_CHECKPOINT || sim_disk_lose_file("/data/t-0/cleaner-checkpoint"));
    ck_assert(is_reported_corrupt() == (_i == NONE));
    if (_i == NONE) {
        sim_log_close_shard(&run.f);
    } else {
        check_recovered();
    }
}
END_TEST

/* The last batch below the checkpoint, at offset 7, gets every other value of its low byte. In the
 * second case synced batches follow it. */
START_TEST(a_wrong_base_offset_is_no_gap)
{
    char path[64];
    segment_path(6, "log", path);
    for (unsigned mask = 1; mask <= UINT8_MAX; mask++) {
        start((struct variant){.has_rising_times = true}, 1);
        play("kaaaaabc!.");
        if (_i == 1) {
            play("de");
            sim_log_flush(&run.f);
        }
        cut_power(true);
        for (unsigned bit = 0; bit < 8; bit++) {
            ck_assert((mask >> bit & 1) == 0 || sim_disk_flip(path, BATCH_BYTES + 7, bit));
        }
        ck_assert_msg(is_reported_corrupt(), "mask %u", mask);
        ck_assert_int_le(partition_log_end(run.f.log), run.history.end_offset);
        sim_log_close_shard(&run.f);
    }
}
END_TEST

/* The cleaned segment has the offsets 0, 1 and 5. The checkpoint is in its gap or after it. */
START_TEST(lost_batches_below_the_checkpoint_are_no_gap)
{
    char path[64];
    segment_path(0, "log", path);
    for (uint64_t size = 0; size < (uint64_t)3 * BATCH_BYTES; size += BATCH_BYTES / 2) {
        start((struct variant){.caches = true, .has_rising_times = true}, 1);
        play(_i == 0 ? "kla.aaaB!" : "klaaaaB!.");
        cut_power(true);
        ck_assert(sim_disk_lose_file("/data/t-0/00000000000000000006.log"));
        ck_assert_uint_eq(sim_disk_file_size(path), (uint64_t)3 * BATCH_BYTES);
        ck_assert(sim_disk_cut_file(path, size));
        ck_assert_msg(is_reported_corrupt(), "%" PRIu64 " bytes", size);
        ck_assert_int_eq(partition_log_status(run.f.log), STATUS_CORRUPT);
        sim_log_close_shard(&run.f);
    }
}
END_TEST

int main(void)
{
    log_set_level(LOG_OFF);
    Suite *suite = suite_create("power_cuts");
    TCase *tests = tcase_create("power_cuts");
    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, a_power_cut_loses_only_held_batches, 0, 4 * SCRIPTS);
    tcase_add_loop_test(tests, a_log_that_release_0_4_0_left_after_a_power_cut_opens_whole, 0,
                        2 * SCRIPTS);
    tcase_add_loop_test(tests, a_gap_at_the_checkpoint_needs_a_witness, 0, 5);
    tcase_add_loop_test(tests, a_wrong_base_offset_is_no_gap, 0, 2);
    tcase_add_loop_test(tests, lost_batches_below_the_checkpoint_are_no_gap, 0, 2);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
