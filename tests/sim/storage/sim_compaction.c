/* The cleaner on the simulated disk, with power cuts at any operation.
 *
 *   sim_compaction [SEED [COUNT]]
 *
 * Each seed writes values, tombstones and transactions in all codecs to three replicas of one log.
 * They clean by themselves, lose power, fall behind or lose everything, and catch up from each
 * other's compacted logs a few batches at a time. Tombstones are purged below the min of their
 * clean offsets, as in a cluster. tests/sim/log_oracle.h judges every log, also in the middle of a
 * swap. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "io/clock.h"
#include "io/file_whole.h"
#include "io/random.h"
#include "protocol/control.h"
#include "protocol/records.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/partition_log.h"
#include "tests/sim/log_oracle.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_file.h"

enum { REPLICAS = 3, PRODUCERS = 3, LIVE_KEYS = 12, STEPS = 700 };

struct replica {
    struct sim_disk *disk;
    struct log_writer *writer;
    struct log_shard *shard;
    struct partition_log *log;
    int64_t checkpoint;
    int64_t clean_offset; /* the highest that it has reported */
    bool is_cleaning;
    bool is_ignored; /* by the others' purges, as a former member is */
    bool is_behind;  /* it gets batches from another log, not from the journal */
};

static struct {
    uint64_t seed;
    struct log_settings settings;
    struct replica replicas[REPLICAS];
    struct log_oracle oracle;
    uint32_t first_key;
    int16_t epochs[PRODUCERS];
    int32_t sequences[PRODUCERS];
    uint64_t cleanings;
} world;

static void require(bool condition, const char *what)
{
    if (!condition) {
        fprintf(stderr, "sim_compaction: seed %" PRIu64 " fails: %s\n", world.seed, what);
        abort();
    }
}

static void check(struct replica *replica)
{
    const char *why = log_oracle_check(&world.oracle, replica->log);
    require(why == NULL, why);
}

/* Writing ----------------------------------------------------------------------------------- */

static void add_record(struct batch_builder *builder)
{
    uint8_t value[40];
    random_fill(value, sizeof value);
    bool is_last_write = random_below(4) == 0;
    uint32_t key =
        is_last_write ? world.first_key++ : world.first_key + (uint32_t)random_below(LIVE_KEYS);
    struct record_header header = {VIEW_LITERAL("h"), {value, 3}};
    bool is_tombstone = random_below(is_last_write ? 2 : 10) == 0;
    batch_builder_add(builder, clock_wall_ms() - (int64_t)random_below(50),
                      random_below(50) == 0 ? VIEW_NULL
                                            : (struct view){(const uint8_t *)&key, sizeof key},
                      is_tombstone ? VIEW_NULL : (struct view){value, random_below(sizeof value)},
                      &header, (int32_t)random_below(2));
}

/* Producer 0 is only idempotent. Producer 1 bumps its epoch with each marker. */
static void make_batch(struct buffer *out)
{
    int64_t id = (int64_t)random_below(PRODUCERS + 1) - 1;
    if (id > 0 && random_below(5) < 2) {
        world.epochs[id] = (int16_t)(world.epochs[id] + (id == 1));
        world.sequences[id] = id == 1 ? 0 : world.sequences[id];
        batch_write_marker(out, id, world.epochs[id], 0, random_below(2) == 0, clock_wall_ms());
        return;
    }
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.attributes =
        (int16_t)(random_below(8) == 0 ? random_below(COMPRESSION_COUNT) : 0);
    for (uint64_t left = 1 + random_below(4); left > 0; left--) {
        add_record(&builder);
    }
    if (id >= 0) {
        builder.header.attributes |= id > 0 ? BATCH_TRANSACTIONAL : 0;
        builder.header.producer_id = id;
        builder.header.producer_epoch = world.epochs[id];
        builder.header.base_sequence = world.sequences[id];
        world.sequences[id] += builder.header.record_count;
    }
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, out);
}

/* Appends those that the log lacks. */
static void append(struct replica *replica, struct view batches)
{
    struct view batch;
    struct batch_header header;
    sim_disk_use(replica->disk);
    while (batch_next(&batches, &batch, &header) == STATUS_OK) {
        if (header.base_offset >= partition_log_end(replica->log)) {
            struct block *block = block_copy(batch);
            require(partition_log_append(replica->log, slice_of(block, 0, batch.length),
                                         clock_wall_ms()) == STATUS_OK,
                    "an append fails");
            block_unref(block);
        }
    }
}

/* Frees the batch. */
static void commit(struct buffer *batch)
{
    batch_set_offset_and_epoch(batch->data, world.oracle.end_offset, 1);
    log_oracle_add(&world.oracle, buffer_view(batch));
    for (int i = 0; i < REPLICAS; i++) {
        if (!world.replicas[i].is_behind) {
            append(&world.replicas[i], buffer_view(batch));
        }
    }
    buffer_free(batch);
}

/* Ends all transactions, then the log with a tombstone. */
static void commit_last_batches(void)
{
    struct buffer batch = {0};
    struct batch_builder builder;
    for (int64_t id = 1; id < PRODUCERS; id++) {
        batch_write_marker(&batch, id, world.epochs[id], 0, true, clock_wall_ms());
        commit(&batch);
    }
    batch_builder_start(&builder);
    batch_builder_add(&builder, clock_wall_ms(), VIEW_LITERAL("last"), VIEW_NULL, NULL, 0);
    batch_builder_finish(&builder, COMPRESS_LEVEL_DEFAULT, &batch);
    commit(&batch);
}

/* Replicas ---------------------------------------------------------------------------------- */

static void open_replica(struct replica *replica)
{
    struct log_writer_settings writer = {.group_min = 1 + (int)random_below(8)};
    struct log_shard_settings shard = {
        .write_after_bytes = 400, .tail_budget_bytes = 1500, .open_file_limit = 3};
    struct log_identity identity = {"/data", "t", 0, {{1}}};
    struct log_recovery recovery = {replica->checkpoint, 0};
    struct log_damage damage;
    require(file_make_path("/data") == STATUS_OK, "no data directory");
    replica->writer = log_writer_new(&writer);
    replica->shard = log_shard_new(replica->writer, &shard);
    require(partition_log_open(replica->shard, &identity, &world.settings, &recovery, &replica->log,
                               &damage) == STATUS_OK,
            "the log does not open");
    require(damage.file[0] == '\0', damage.reason);
    require(partition_log_start(replica->log) == 0, "the log start has moved");
}

static void close_replica(struct replica *replica)
{
    partition_log_close(replica->log);
    log_writer_stop(replica->writer);
    log_shard_drain(replica->shard);
    require(!replica->is_cleaning, "a cleaning outlives its log");
    log_shard_free(replica->shard);
    log_writer_free(replica->writer);
}

/* A job's callback may run much later than the job. */
static void run_jobs(struct replica *replica, uint64_t count)
{
    log_shard_tick(replica->shard, clock_wall_ms());
    for (uint64_t i = 0; i < count; i++) {
        log_shard_drain(replica->shard);
        log_writer_run_once(replica->writer, clock_wall_ms());
    }
    if (random_below(2) == 0) {
        log_shard_drain(replica->shard);
    }
}

static void checkpointed(void *context, enum status status, int64_t synced_offset)
{
    struct replica *replica = context;
    replica->checkpoint = status == STATUS_OK ? synced_offset : replica->checkpoint;
}

static void crash(struct replica *replica)
{
    sim_disk_crash_after((int64_t)random_below(60));
    run_jobs(replica, 6);
    sim_disk_crash();
    if (random_below(4) == 0) {
        sim_disk_keep();
    }
    close_replica(replica);
    sim_disk_restart();
    open_replica(replica);
    require(partition_log_end(replica->log) >= replica->clean_offset, "a cleaned range is lost");
    if (!replica->is_behind) {
        append(replica, buffer_view(&world.oracle.batches));
    }
    check(replica);
}

static void lose_disk(struct replica *replica)
{
    close_replica(replica);
    require(file_remove_tree("/data") == STATUS_OK && file_sync_directory("/") == STATUS_OK,
            "the disk cannot be wiped");
    *replica = (struct replica){.disk = replica->disk, .is_behind = true};
    open_replica(replica);
}

/* As in a cluster, it follows the journal again only after a checkpoint. */
static void catch_up(struct replica *replica)
{
    struct replica *source = &world.replicas[random_below(REPLICAS)];
    struct buffer batches = {0};
    if (source->is_behind) {
        return;
    }
    if (!log_cleaner_can_copy_from(replica->log, log_cleaner_allowed_offset(source->log))) {
        sim_disk_use(replica->disk);
        lose_disk(replica);
    }
    replica->is_ignored = false;
    log_cleaner_allow_purge(replica->log, log_cleaner_allowed_offset(source->log));
    sim_disk_use(source->disk);
    require(log_oracle_read(source->log, partition_log_end(replica->log), 1 + random_below(900),
                            &batches),
            "a catch-up cannot read");
    append(replica, buffer_view(&batches));
    buffer_free(&batches);
    if (partition_log_end(replica->log) == world.oracle.end_offset) {
        partition_log_flush(replica->log, checkpointed, replica);
        while (replica->checkpoint < world.oracle.end_offset) {
            run_jobs(replica, 2);
        }
        log_cleaner_save_allowed(replica->log);
        while (log_writer_run_once(replica->writer, clock_wall_ms())) {
        }
        replica->is_behind = false;
        check(replica);
    }
}

/* Cleaning ---------------------------------------------------------------------------------- */

static void cleaned(void *context, const struct cleaning_result *result)
{
    struct replica *replica = context;
    require(result->status == STATUS_OK || result->status == STATUS_CLOSED || sim_disk_crashed(),
            "a cleaning fails");
    replica->is_cleaning = false;
    world.cleanings += result->status == STATUS_OK;
}

static void clean(struct replica *replica)
{
    int64_t allowed = INT64_MAX;
    int64_t expired = log_cleaner_expired_offset(replica->log, clock_wall_ms());
    for (int i = 0; i < REPLICAS; i++) {
        struct replica *other = &world.replicas[i];
        int64_t offset = log_cleaner_clean_offset(other->log);
        other->clean_offset = offset > other->clean_offset ? offset : other->clean_offset;
        allowed = offset < allowed && !other->is_ignored ? offset : allowed;
        log_cleaner_want(other->log, random_below(4) == 0 ? expired : 0);
    }
    log_cleaner_allow_purge(replica->log, replica->is_ignored ? 0 : allowed);
    struct cleaning_plan plan = log_cleaner_plan(replica->log, clock_wall_ms());
    /* A load factor of 0.1 fills the smallest map at the first two keys that share a table. */
    struct cleaner_limits limits = {.load_factor = world.seed % 3 == 0 ? 0.1 : 0.9,
                                    .step_bytes = 100 + random_below(3000),
                                    .bytes_per_second = world.seed % 5 == 0 ? 2e4 : 1e12};
    if (plan.is_due) {
        replica->is_cleaning = true;
        log_cleaner_start(replica->log, &plan, &limits, cleaned, replica);
    }
}

/* The world --------------------------------------------------------------------------------- */

static void step(void)
{
    struct replica *replica = &world.replicas[random_below(REPLICAS)];
    uint64_t dice = random_below(100);
    bool are_all_here = true;
    for (int i = 0; i < REPLICAS; i++) {
        are_all_here = are_all_here && !world.replicas[i].is_behind;
    }
    sim_clock_pass(random_below(20));
    sim_disk_use(replica->disk);
    if (dice < 30) {
        struct buffer batch = {0};
        make_batch(&batch);
        commit(&batch);
    } else if (dice < 50) {
        clean(replica);
    } else if (dice < 53) {
        partition_log_flush(replica->log, checkpointed, replica);
    } else if (dice < 56) {
        crash(replica);
    } else if (dice < 58 && are_all_here) {
        replica->is_behind = true;
        replica->is_ignored = random_below(2) == 0;
    } else if (dice < 59 && are_all_here) {
        lose_disk(replica);
    } else if (dice < 64) {
        check(replica);
    } else if (dice < (replica->is_ignored ? 66U : 90U) && replica->is_behind) {
        catch_up(replica);
    }
    sim_disk_use(replica->disk);
    run_jobs(replica, random_below(8));
}

/* Without faults and open transactions, every log shrinks to one record for each live key, and the
 * tombstone at its end. */
static void settle(void)
{
    commit_last_batches();
    world.settings.max_compaction_lag_ms = 100;
    for (int round = 0, quiet = 0; quiet < 5 * REPLICAS; round++) {
        struct replica *replica = &world.replicas[round % REPLICAS];
        require(round < 5000, "the cleaner does not come to an end");
        sim_clock_pass(200);
        while (replica->is_behind) {
            catch_up(replica);
        }
        sim_disk_use(replica->disk);
        clean(replica);
        quiet = replica->is_cleaning ? 0 : quiet + 1;
        run_jobs(replica, 100);
    }
    size_t record_count = 0;
    for (int i = 0; i < REPLICAS; i++) {
        sim_disk_use(world.replicas[i].disk);
        check(&world.replicas[i]);
        record_count = i == 0 ? world.oracle.record_count : record_count;
        require(world.oracle.tombstone_count <= 1, "a tombstone stays for ever");
        require(world.oracle.tombstone_count == 1, "the newest record is purged");
        require(world.oracle.marker_count < (size_t)2 * PRODUCERS, "markers stay for ever");
        require(world.oracle.record_count <= world.first_key + LIVE_KEYS + 1, "old values stay");
        require(world.oracle.record_count == record_count, "the replicas differ");
        struct producer_info info;
        require(
            world.sequences[0] == 0 ||
                (producer_state_find(partition_log_producers(world.replicas[i].log), 0, &info) &&
                 info.last_sequence == world.sequences[0] - 1),
            "a producer's last sequence is lost");
    }
}

static uint64_t run(uint64_t seed)
{
    memset(&world, 0, sizeof world);
    world.seed = seed;
    sim_clock_reset(seed);
    world.settings = log_settings_default();
    world.settings.compact = true;
    world.settings.delete_old = false;
    world.settings.segment_bytes = 300 + (int64_t)random_below(2500);
    world.settings.index_interval_bytes = 150;
    world.settings.delete_retention_ms = random_below(2) == 0 ? 0 : 500;
    world.settings.min_cleanable_ratio = (double)random_below(5) / 10;
    for (uint64_t i = 0; i < REPLICAS; i++) {
        world.replicas[i].disk = sim_disk_new(seed * REPLICAS + i);
        sim_disk_use(world.replicas[i].disk);
        open_replica(&world.replicas[i]);
    }
    for (int i = 0; i < STEPS; i++) {
        step();
    }
    settle();
    for (int i = 0; i < REPLICAS; i++) {
        sim_disk_use(world.replicas[i].disk);
        close_replica(&world.replicas[i]);
        sim_disk_use(NULL);
        sim_disk_free(world.replicas[i].disk);
    }
    log_oracle_free(&world.oracle);
    return world.cleanings;
}

int main(int count, char **arguments)
{
    uint64_t first = count > 1 ? strtoull(arguments[1], NULL, 10) : 1;
    uint64_t seeds = count > 2 ? strtoull(arguments[2], NULL, 10) : 1;
    uint64_t cleanings = 0;
    log_set_level(seeds == 1 ? LOG_INFO : LOG_OFF);
    for (uint64_t seed = first; seed < first + seeds; seed++) {
        cleanings += run(seed);
    }
    printf("%" PRIu64 " seeds from %" PRIu64 " passed, with %" PRIu64 " cleanings\n", seeds, first,
           cleanings);
    return 0;
}
