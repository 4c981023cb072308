/* A cleaning counts in its partition group's io_pending, so that the group is neither freed nor
 * opened again before the cleaning's last job has ended. */
#include "broker/replica/jobs/compaction/cleaner.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/format_level.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/compaction/purge_poll.h"
#include "broker/replica/divergence/leader_clock.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/topic_logs.h"
#include "io/clock.h"
#include "storage/compaction/log_cleaner.h"

enum {
    MAX_SLOTS = 4, /* leaves half of the reader threads to Fetch */
    INTERNAL_MAP_BYTES = 8 * 1024 * 1024,
    MIN_STEP_BYTES = 4096,
    MAX_STEP_BYTES = 16 * 1024 * 1024,
    TURN_MS = 1000,
    YIELD_MS = 2 * SHARD_IDLE_MS,
};

struct run {
    struct group *group;
    int32_t partition;
    bool is_internal;
    uint64_t start_ms;
    uint64_t start_bytes;
    struct list_link link; /* while it has its slot */
};

struct candidate {
    struct partition *partition;
    struct cleaning_plan plan;
};

/* The topics of a scan, and whether it sends purge polls. */
enum scan_scope { SCAN_INTERNAL = 1, SCAN_OTHERS = 2, SCAN_POLLS = 4 };

static void scan(struct replicas *replicas, unsigned scope);

struct cleaner *cleaner_new(void)
{
    struct cleaner *cleaner = memory_new(sizeof *cleaner);
    *cleaner = (struct cleaner){.next_scan_ms = UINT64_MAX};
    list_init(&cleaner->polls);
    list_init(&cleaner->runs);
    return cleaner;
}

void cleaner_wake(struct cleaner *cleaner)
{
    cleaner->next_scan_ms = 0;
}

static void scan_after(struct cleaner *cleaner, uint64_t delay_ms)
{
    uint64_t time_ms = clock_monotonic_ms() + delay_ms;
    cleaner->next_scan_ms = time_ms < cleaner->next_scan_ms ? time_ms : cleaner->next_scan_ms;
}

static void note_success(const struct run *run, const struct cleaning_result *result,
                         uint64_t elapsed_ms)
{
    const struct partition_log *log = group_partition(run->group, run->partition)->log;
    log_at(run->is_internal ? LOG_DEBUG : LOG_INFO, "cleaner",
           "Compacted %s-%d below offset %" PRId64 " in %" PRIu64 " ms: the log went from %" PRIu64
           " to %" PRIu64 " bytes; the offset map took %zu KiB.",
           topic_log_name(run->group), run->partition, log_cleaner_clean_offset(log), elapsed_ms,
           run->start_bytes, partition_log_size_bytes(log), result->map_bytes / 1024);
}

/* log.cleaner.threads is a limit for the node, so one writer counts all cleanings. */
static struct log_writer *slot_keeper(const struct replicas *replicas)
{
    return replicas->dirs[METADATA_DIR].writer;
}

static void release_slot(struct replicas *replicas, struct run *run)
{
    list_remove(&run->link);
    if (run->is_internal) {
        assert(replicas->cleaner->is_cleaning_internal);
        replicas->cleaner->is_cleaning_internal = false;
    } else {
        log_writer_release_cleaning(slot_keeper(replicas));
    }
}

void cleaner_dir_failed(struct replicas *replicas, const struct shard_dir *dir)
{
    struct list_link *link = list_first(&replicas->cleaner->runs);
    while (link != NULL) {
        struct run *run = container_of(link, struct run, link);
        link = list_next(&replicas->cleaner->runs, link);
        if (run->group->dir == dir) {
            release_slot(replicas, run);
        }
    }
}

static void cleaned(void *context, const struct cleaning_result *result)
{
    struct run *run = context;
    struct replicas *replicas = run->group->shard->replicas;
    struct cleaner *cleaner = replicas->cleaner;
    uint64_t now_ms = clock_monotonic_ms();
    bool is_internal = run->is_internal;
    cleaner->stats.cleanings += result->status == STATUS_OK ? 1 : 0;
    cleaner->stats.failures += result->status != STATUS_OK && result->status != STATUS_CLOSED;
    cleaner->stats.cleaning_ms += now_ms - run->start_ms;
    if (result->status == STATUS_OK) {
        note_success(run, result, now_ms - run->start_ms);
    }
    if (list_contains(&run->link)) {
        release_slot(replicas, run);
    }
    claims_release(&run->group->claims, CLAIM_COMPACTION);
    group_io_done(run->group);
    free(run);
    if (result->status != STATUS_OK || (!is_internal && now_ms >= cleaner->turn_end_ms)) {
        cleaner->turn_end_ms = 0;
        cleaner->next_scan_ms = now_ms + YIELD_MS;
    } else {
        scan(replicas, is_internal ? SCAN_INTERNAL : SCAN_OTHERS);
    }
}

static int slot_count(const struct topic_settings *settings)
{
    return settings->cleaner_threads < MAX_SLOTS ? settings->cleaner_threads : MAX_SLOTS;
}

static struct cleaner_limits limits_of(const struct topic_settings *settings, bool is_internal)
{
    int slots = is_internal ? 1 : slot_count(settings);
    assert(slots > 0);
    int64_t map_bytes = settings->cleaner_map_bytes / slots;
    map_bytes = is_internal && map_bytes > INTERNAL_MAP_BYTES ? INTERNAL_MAP_BYTES : map_bytes;
    int32_t step_bytes = settings->cleaner_step_bytes / slots;
    step_bytes = step_bytes < MAX_STEP_BYTES ? step_bytes : MAX_STEP_BYTES;
    double rate = settings->cleaner_bytes_per_second / slots;
    return (struct cleaner_limits){
        .map_bytes = map_bytes > 0 ? (size_t)map_bytes : 0,
        .load_factor = settings->cleaner_load_factor,
        .step_bytes = (size_t)(step_bytes > MIN_STEP_BYTES ? step_bytes : MIN_STEP_BYTES),
        .bytes_per_second = rate > 1 ? rate : 1,
    };
}

static void start(const struct candidate *candidate, bool is_internal)
{
    struct partition *partition = candidate->partition;
    struct group *group = partition->group;
    struct replicas *replicas = group->shard->replicas;
    struct cleaner *cleaner = replicas->cleaner;
    const struct topic_settings *settings = topic_image_settings(group->topic);
    uint64_t now_ms = clock_monotonic_ms();
    if (is_internal) {
        assert(!cleaner->is_cleaning_internal);
        cleaner->is_cleaning_internal = true;
    } else if (!log_writer_claim_cleaning(slot_keeper(replicas), slot_count(settings))) {
        scan_after(cleaner, SHARD_IDLE_MS);
        return;
    } else if (cleaner->turn_end_ms <= now_ms) {
        cleaner->turn_end_ms = now_ms + TURN_MS;
    }
    if (!is_internal && slot_count(settings) > 1) {
        scan_after(cleaner, SHARD_IDLE_MS); /* for the other slots */
    }
    struct run *run = memory_new(sizeof *run);
    *run = (struct run){group, partition->number, is_internal, now_ms,
                        partition_log_size_bytes(partition->log)};
    list_push_back(&cleaner->runs, &run->link);
    struct cleaner_limits limits = limits_of(settings, is_internal);
    claims_take(&group->claims, CLAIM_COMPACTION);
    group_io_begin(group);
    log_cleaner_start(partition->log, &candidate->plan, &limits, cleaned, run);
}

/* A breach of max.compaction.lag.ms comes first, then a cleaning that is due for its tombstones,
 * then the dirtiest log. */
static bool is_more_urgent(const struct cleaning_plan *plan, const struct candidate *best)
{
    if (best->partition == NULL || plan->overdue_ms != best->plan.overdue_ms) {
        return best->partition == NULL || plan->overdue_ms > best->plan.overdue_ms;
    }
    if (plan->is_for_purge != best->plan.is_for_purge) {
        return plan->is_for_purge;
    }
    return plan->dirty_ratio > best->plan.dirty_ratio;
}

static void visit(struct partition *partition, bool polls, struct candidate *best,
                  struct cleaner_stats *stats)
{
    int64_t now_ms = leader_clock_expiry_ms(partition->group);
    if (polls) {
        purge_poll_start(partition);
    }
    struct cleaning_plan plan = log_cleaner_plan(partition->log, now_ms);
    plan.min_horizon_ms = leader_clock_ms(partition->group);
    uint64_t permille = (uint64_t)(plan.dirty_ratio * 1000);
    stats->max_dirty_permille =
        permille > stats->max_dirty_permille ? permille : stats->max_dirty_permille;
    stats->max_overdue_ms = (uint64_t)plan.overdue_ms > stats->max_overdue_ms
                                ? (uint64_t)plan.overdue_ms
                                : stats->max_overdue_ms;
    stats->uncleanable_partitions += log_cleaner_failure(partition->log) != STATUS_OK;
    stats->purge_waiting_partitions += log_cleaner_expired_offset(partition->log, now_ms) >
                                       log_cleaner_allowed_offset(partition->log);
    if (plan.is_due && is_more_urgent(&plan, best)) {
        *best = (struct candidate){partition, plan};
    }
}

static void scan(struct replicas *replicas, unsigned scope)
{
    struct cleaner *cleaner = replicas->cleaner;
    struct candidate best[2] = {{0}}; /* by is_internal */
    struct cleaner_stats stats = {.cleanings = cleaner->stats.cleanings,
                                  .failures = cleaner->stats.failures,
                                  .cleaning_ms = cleaner->stats.cleaning_ms};
    bool polls = (scope & SCAN_POLLS) != 0 && list_is_empty(&cleaner->polls);
    assert(replicas->shard->metadata->cluster->format_level >= FORMAT_LEVEL_TRANSACTIONS);
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (!group->log_settings.compact) {
            continue;
        }
        const struct topic_settings *settings = topic_image_settings(group->topic);
        bool is_internal = topic_is_internal(group->topic->name);
        scan_after(cleaner, (uint64_t)settings->cleaner_backoff_ms);
        bool is_covered = (scope & (is_internal ? SCAN_INTERNAL : SCAN_OTHERS)) != 0;
        bool is_enabled = (is_internal || settings->cleaner_threads > 0) &&
                          !metadata_lags(&replicas->lag) &&
                          !claims_must_wait(&group->claims, CLAIM_COMPACTION);
        for (int32_t i = 0;
             i < group->partition_count && is_covered && is_enabled && group->storage == STATUS_OK;
             i++) {
            visit(group->partitions[i], polls, &best[is_internal], &stats);
        }
    }
    if ((scope & SCAN_INTERNAL) != 0 && (scope & SCAN_OTHERS) != 0) {
        cleaner->stats = stats;
    }
    if (best[true].partition != NULL && !cleaner->is_cleaning_internal) {
        start(&best[true], true);
    }
    if (best[false].partition != NULL) {
        start(&best[false], false);
    }
}

struct cleaner_stats cleaner_read_stats(const struct replicas *replicas)
{
    struct cleaner_stats stats = replicas->cleaner->stats;
    struct log_shard_stats logs;
    replicas_read_log_stats(replicas, &logs);
    stats.read_bytes = logs.cleaner_read_bytes;
    stats.written_bytes = logs.cleaner_written_bytes;
    return stats;
}

void cleaner_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct cleaner *cleaner = replicas->cleaner;
    struct log_shard_stats logs;
    if (replicas->shard->metadata->cluster->format_level < FORMAT_LEVEL_TRANSACTIONS ||
        replicas_journals_closed(replicas)) {
        return;
    }
    replicas_read_log_stats(replicas, &logs);
    if (now_ms >= cleaner->next_scan_ms) {
        cleaner->next_scan_ms = UINT64_MAX;
        scan(replicas, SCAN_INTERNAL | SCAN_OTHERS | SCAN_POLLS);
    } else if (logs.compacted_rolls != cleaner->seen_rolls) {
        scan(replicas, SCAN_INTERNAL | SCAN_POLLS);
    }
    cleaner->seen_rolls = logs.compacted_rolls;
}
