/* A shard owns its survey, except from its report until the plan is published. */
#include "broker/retention/disk_limit.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/retention/disk_plan.h"
#include "broker/metadata/topic_image.h"
#include "broker/net/shard.h"
#include "broker/node.h"
#include "broker/quorum/lag/metadata_barrier.h"
#include "io/file.h"
#include "io/problems.h"
#include "storage/log_dir.h"

#define MIB (1024.0 * 1024)

/* While the limit cannot be met, a round waits for GROWTH_PART of it in new bytes, or for
 * UNMET_MS. */
enum { CHECK_MS = 500, UNMET_MS = 10000, GROWTH_PART = 40 };

enum step { STEP_BARRIER, STEP_SURVEY, STEP_CUT };

struct shard_part {
    uint64_t round; /* the last that it has ended */
    enum step step;
    struct metadata_barrier barrier;
    struct metadata_barrier cut_barrier; /* a late node may take long for the first one */
};

struct disk_limit {
    _Atomic uint64_t started; /* the number of the last round, like the next */
    _Atomic uint64_t planned;
    atomic_int surveying; /* shards */
    atomic_int cutting;
    struct shard_part parts[SHARDS_MAX];
    struct disk_survey surveys[SHARDS_MAX];

    /* Shard 0's. */
    uint64_t started_ms;
    uint64_t checked_ms;
    int64_t due_bytes[DATA_DIRS_MAX];
};

static int64_t setting(const struct shard *shard, enum config_key key)
{
    return cluster_image_number(shard->metadata->cluster, shard->broker->config, key);
}

#define UNSIZED_TEXT                                                                           \
    "ottla.retention.disk.percent cannot be used for %s, whose file system is not ext4, XFS, " \
    "Btrfs or tmpfs. Its size may shrink with other data, which would then delete records."

static bool is_sized(const struct data_dir *dir)
{
    return data_dir_is_stalled(dir) || file_system_has_fixed_size(dir->path);
}

enum status disk_limit_check(const struct broker *broker)
{
    bool has_percent = config_long(broker->config, CONFIG_OTTLA_RETENTION_DISK_PERCENT) > 0 &&
                       config_has_role(broker->config, "broker");
    for (const struct data_dir *dir = broker->dirs; dir < broker->dirs + broker->dir_count; dir++) {
        if (has_percent && !data_dir_is_offline(dir) && !is_sized(dir)) {
            log_error("config", UNSIZED_TEXT " Set ottla.retention.disk.bytes instead.", dir->path);
            return STATUS_INVALID;
        }
    }
    return STATUS_OK;
}

/* Returns whether there is a limit. A directory whose size cannot be read keeps its last one. */
static bool update_limits(const struct shard *shard)
{
    int64_t bytes = setting(shard, CONFIG_OTTLA_RETENTION_DISK_BYTES);
    int64_t percent = setting(shard, CONFIG_OTTLA_RETENTION_DISK_PERCENT);
    for (int i = 0; i < shard->broker->dir_count; i++) {
        struct data_dir *dir = &shard->broker->dirs[i];
        uint64_t free_bytes;
        uint64_t size_bytes;
        bool is_unsized = percent > 0 && !data_dir_is_offline(dir) && !is_sized(dir);
        if (is_unsized) {
            problem_hold(PROBLEM_DISK_UNSIZED, ABOUT(dir, view_text(dir->path)), UNSIZED_TEXT,
                         dir->path);
        } else {
            problem_clear(PROBLEM_DISK_UNSIZED, dir);
        }
        if (percent < 0 || is_unsized || data_dir_is_offline(dir)) {
            atomic_store(&dir->limit_bytes, data_dir_is_offline(dir) ? 0 : max_i64(bytes, 0));
        } else if (!data_dir_is_stalled(dir) &&
                   log_dir_space(dir->log_dir, &free_bytes, &size_bytes) == STATUS_OK &&
                   size_bytes > 0) {
            int64_t share = (int64_t)(size_bytes / 100) * percent;
            atomic_store(&dir->limit_bytes, bytes > 0 ? min_i64(bytes, share) : share);
        }
    }
    return bytes > 0 || percent > 0;
}

static void start_if_due(struct disk_limit *limit, const struct broker *broker, uint64_t now_ms)
{
    bool is_over = false;
    bool is_due = now_ms >= limit->started_ms + UNMET_MS;
    for (int i = 0; i < broker->dir_count; i++) {
        int64_t limit_bytes = atomic_load(&broker->dirs[i].limit_bytes);
        int64_t stored_bytes = atomic_load(&broker->dirs[i].stored_bytes);
        if (limit_bytes > 0 && stored_bytes > limit_bytes) {
            is_over = true;
            is_due = is_due || stored_bytes >= limit->due_bytes[i];
        }
    }
    if (!is_over) {
        problems_release(limit);
    } else if (is_due) {
        limit->started_ms = now_ms;
        atomic_store(&limit->surveying, broker->shard_count);
        atomic_store(&limit->cutting, broker->shard_count);
        atomic_fetch_add(&limit->started, 1);
    }
}

static void report_unmet(const struct disk_limit *limit, const struct shard *shard,
                         const struct data_dir *dir, const struct disk_plan *plan)
{
    for (const struct disk_topic_size *at = plan->largest; at < plan->largest + DISK_PLAN_LARGEST;
         at++) {
        const struct topic_image *topic = metadata_topic_by_id(shard->metadata, at->topic_id);
        if (topic != NULL && (at == plan->largest || at->bytes >= plan->left_bytes / 4)) {
            problem_find(PROBLEM_DISK_LIMIT, ABOUT(limit, topic->name, .topic = topic->name),
                         "The logs of %s stay above their limit of %.0f MiB. Topic %.*s takes %.0f "
                         "MiB, and cannot be cut further.",
                         dir->path, (double)atomic_load(&dir->limit_bytes) / MIB,
                         VIEW_PRINT(topic->name), (double)at->bytes / MIB);
        }
    }
}

/* The limits are read again, because the barrier may have brought new ones. */
static void plan_cuts(struct disk_limit *limit, const struct shard *shard)
{
    const struct broker *broker = shard->broker;
    update_limits(shard);
    for (int i = 0; i < broker->dir_count; i++) {
        int64_t limit_bytes = atomic_load(&broker->dirs[i].limit_bytes);
        if (limit_bytes == 0) {
            continue;
        }
        const struct disk_plan plan =
            disk_plan_make(limit->surveys, broker->shard_count, i, (uint64_t)limit_bytes);
        bool is_unmet = plan.left_bytes > (uint64_t)limit_bytes && plan.cuts < DISK_PLAN_MAX_CUTS;
        limit->due_bytes[i] = is_unmet ? (int64_t)plan.left_bytes + limit_bytes / GROWTH_PART : 0;
        if (is_unmet) {
            report_unmet(limit, shard, &broker->dirs[i], &plan);
        }
    }
    problems_end_pass(limit);
    atomic_store(&limit->planned, atomic_load(&limit->started));
}

static void cut_log(struct shard *shard, const struct disk_log *log,
                    const struct disk_segment *segments)
{
    const struct disk_segment *last = &segments[log->cut - 1];
    if (!disk_cuts_apply(shard->replicas, log, last->end_offset) || log->class == DISK_TIERED) {
        return;
    }
    const struct topic_image *topic = metadata_topic_by_id(shard->metadata, log->topic_id);
    uint64_t *traffic = topic_traffic_get(shard, log->topic_id);
    for (size_t i = 0; i < log->cut; i++) {
        traffic[TRAFFIC_CUT_BYTES] += segments[i].bytes;
    }
    traffic[TRAFFIC_CUT_MS] = max_u64(traffic[TRAFFIC_CUT_MS], (uint64_t)last->newest_ms);
    log_event(LOG_EVENT_CLIENT_CHANGE, "storage",
              "Deleted the records of %.*s-%d below offset %" PRId64 ", because of the disk limit.",
              VIEW_PRINT(topic->name), log->partition, last->end_offset);
}

static void free_survey(struct disk_survey *survey)
{
    buffer_free(&survey->logs);
    buffer_free(&survey->segments);
    survey->is_complete = false;
}

static void cut(struct shard *shard, struct disk_survey *survey)
{
    const struct disk_log *logs = (void *)survey->logs.data;
    const struct disk_segment *segments = (void *)survey->segments.data;
    for (size_t i = 0; i < survey->logs.length / sizeof *logs; i++) {
        if (logs[i].cut > 0) {
            cut_log(shard, &logs[i], &segments[logs[i].first_segment]);
        }
    }
    free_survey(survey);
}

static void take_part(struct disk_limit *limit, struct shard *shard)
{
    struct shard_part *part = &limit->parts[shard->number];
    struct disk_survey *survey = &limit->surveys[shard->number];
    uint64_t round = atomic_load(&limit->started);
    if (part->round == round) {
        return;
    }
    if (part->step == STEP_BARRIER && metadata_barrier_pass(shard, &part->barrier)) {
        part->step = STEP_SURVEY;
        disk_cuts_survey(shard->replicas, survey);
    }
    if (part->step == STEP_SURVEY && survey->is_complete) {
        part->step = STEP_CUT;
        atomic_fetch_sub(&limit->surveying, 1);
    }
    if (shard->number == 0 && atomic_load(&limit->surveying) == 0 &&
        atomic_load(&limit->planned) != round) {
        plan_cuts(limit, shard);
    }
    if (part->step == STEP_CUT && atomic_load(&limit->planned) == round &&
        metadata_barrier_pass(shard, &part->cut_barrier)) {
        cut(shard, survey);
        disk_cuts_count(shard->replicas);
        *part = (struct shard_part){round};
        atomic_fetch_sub(&limit->cutting, 1);
    }
}

static void count_logs(struct shard *shard, struct mail *mail)
{
    free(mail);
    if (shard->replicas != NULL) {
        disk_cuts_count(shard->replicas);
    }
}

void disk_limit_start(struct broker *broker)
{
    if (!update_limits(&broker->shards[0])) {
        return;
    }
    atomic_store(&broker->disk_limit, memory_new_zero(1, sizeof(struct disk_limit)));
    for (int i = 0; i < broker->shard_count; i++) {
        struct mail *mail = memory_new_zero(1, sizeof *mail);
        mail->run = count_logs;
        shard_post(&broker->shards[i], mail);
    }
}

void disk_limit_tick(struct shard *shard, uint64_t now_ms)
{
    struct broker *broker = shard->broker;
    struct disk_limit *limit = atomic_load(&broker->disk_limit);
    if (!atomic_load(&broker->serving) || atomic_load(&broker->stopping)) {
        return;
    }
    if (limit == NULL) {
        if (shard->number == 0) {
            disk_limit_start(broker);
        }
        return;
    }
    disk_cuts_count(shard->replicas);
    if (shard->number == 0 && now_ms >= limit->checked_ms + CHECK_MS) {
        limit->checked_ms = now_ms;
        update_limits(shard);
        if (atomic_load(&limit->cutting) == 0) {
            start_if_due(limit, broker, now_ms);
        }
    }
    take_part(limit, shard);
}

void disk_limit_free(struct broker *broker)
{
    struct disk_limit *limit = atomic_load(&broker->disk_limit);
    for (int i = 0; limit != NULL && i < SHARDS_MAX; i++) {
        free_survey(&limit->surveys[i]);
    }
    free(limit);
}
