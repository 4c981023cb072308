/* The class of a log is judged by the shard's metadata, because its group may have missed a change
 * of its topic. */
#include "broker/replica/disk_cuts.h"

#include <assert.h>

#include "broker/metadata/topic_image.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/jobs/tiering/tier_retention.h"
#include "broker/replica/read/deletions.h"
#include "storage/arrivals.h"
#include "storage/space/log_space.h"

void disk_cuts_count(struct replicas *replicas)
{
    for (int i = 0; i < replicas->dir_count; i++) {
        struct shard_dir *dir = &replicas->dirs[i];
        bool is_limited = atomic_load(&dir->data->limit_bytes) > 0;
        int64_t bytes = (int64_t)log_space_set_limited(dir->logs, is_limited);
        if (is_limited) {
            atomic_fetch_add(&dir->data->stored_bytes, bytes - dir->counted_bytes);
            dir->counted_bytes = bytes;
        }
    }
}

static enum disk_class class_of(const struct partition *partition)
{
    const struct metadata_cache *metadata = partition->group->shard->metadata;
    const struct topic_image *topic =
        metadata_topic_by_id(metadata, topic_log_id(partition->group));
    if (topic == NULL || log_role_of(partition->number) != LOG_RECORDS ||
        topic_image_settings(topic)->is_restoring) {
        return DISK_KEPT;
    }
    if (topic_image_settings(topic)->is_tiered || partition_is_tiered(partition)) {
        return DISK_TIERED;
    }
    bool is_mirrored = mirror_image_topic(&metadata->cluster->mirrors, topic->id) != NULL;
    return is_mirrored || topic_log_is_kept(topic) ? DISK_KEPT : DISK_PLAIN;
}

/* No segment that ends above this offset may go. */
static int64_t max_start(const struct partition *partition, enum disk_class class)
{
    if (class == DISK_KEPT) {
        return 0;
    }
    return class == DISK_TIERED ? tier_retention_uploaded(partition)
                                : partition_log_last_stable(partition->log);
}

static bool must_wait(const struct partition *partition)
{
    const struct group *group = partition->group;
    return !group_is_online(group) || claims_must_wait(&group->claims, CLAIM_TRIM) ||
           partition_log_status(partition->log) != STATUS_OK;
}

static void survey_log(struct disk_survey *survey, const struct partition *partition)
{
    const struct group *group = partition->group;
    struct disk_log log = {topic_log_id(group),
                           group->id,
                           partition->number,
                           group->dir->data->index,
                           class_of(partition),
                           must_wait(partition),
                           .first_segment = survey->segments.length / sizeof(struct disk_segment)};
    int64_t start = partition_log_start(partition->log);
    int64_t max_end = max_start(partition, log.class);
    size_t count = partition_log_segment_count(partition->log);
    for (size_t i = 0; i < count; i++) {
        const struct log_segment_info info = partition_log_segment_info(partition->log, i);
        int64_t end = INT64_MAX; /* the newest segment stays */
        if (i + 1 < count) {
            end = partition_log_segment_info(partition->log, i + 1).base_offset;
        }
        log.bytes += end > start ? info.size_bytes : 0;
        if (end > start && end <= max_end) {
            int64_t newest_ms = info.max_timestamp >= 0 ? info.max_timestamp : info.modified_ms;
            const struct disk_segment segment = {
                info.size_bytes, end,
                arrivals_newest_ms(arrivals_of(partition->log), end, newest_ms)};
            buffer_append(&survey->segments, &segment, sizeof segment);
            log.segment_count++;
        }
    }
    buffer_append(&survey->logs, &log, sizeof log);
}

static void visit(struct replicas *replicas, struct group *group)
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            if (at->log != NULL && partition_log_size_bytes(at->log) > 0) {
                survey_log(replicas->survey, at);
            }
        }
    }
}

/* A placed batch holds its segment until a checkpoint, also below the log start. */
static void surveyed(struct replicas *replicas)
{
    for (int i = 0; i < replicas->dir_count; i++) {
        if (replicas->dirs[i].journal != NULL) {
            rounds_start(replicas, &replicas->dirs[i]);
        }
    }
    replicas->survey->is_complete = true;
}

void disk_cuts_survey(struct replicas *replicas, struct disk_survey *survey)
{
    assert(survey->logs.length == 0 && !group_pass_is_running(replicas, PASS_SURVEY));
    replicas->survey = survey;
    group_pass_start(replicas, PASS_SURVEY, visit, surveyed);
}

bool disk_cuts_apply(struct replicas *replicas, const struct disk_log *log, int64_t offset)
{
    assert(log->class != DISK_KEPT);
    struct partition *partition = replicas_partition(replicas, log->group_id, log->partition);
    if (partition == NULL || partition->log == NULL || must_wait(partition) ||
        partition->group->dir->data->index != log->dir || class_of(partition) != log->class ||
        offset > max_start(partition, log->class) ||
        offset <= partition_log_start(partition->log)) {
        return false;
    }
    deletions_note(partition, offset, GAP_DISK_LIMIT);
    if (partition_log_delete_records(partition->log, offset) != STATUS_OK) {
        return false;
    }
    group_mark_dirty(partition->group); /* the checksum of its epochs has changed */
    partition_wake(partition);
    return true;
}
