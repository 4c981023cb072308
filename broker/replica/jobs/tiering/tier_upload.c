/* The upload task: stores the next batches of a closed segment, and then commits the new remote
 * segment to the tier log. Replicas roll at different offsets, so it starts at the remote end. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/jobs/tiering/segment_copy.h"
#include "broker/replica/tiering/tier_log.h"
#include "io/clock.h"
#include "storage/remote/local_tier.h"

struct upload {
    struct segment_copy copy;
    struct proposal proposal;
};

static void finish(struct proposal *proposal, enum status status)
{
    struct upload *upload = container_of(proposal, struct upload, proposal);
    struct segment_copy *copy = &upload->copy;
    if (status != STATUS_OK && copy->leader->group != NULL && copy->segment.size_bytes > 0) {
        copy->log->tiers->sweep = SWEEP_ALL;
    }
    remote_leader_done(copy->leader, status, &copy->job.error);
    free(upload);
}

static void copied(struct segment_copy *copy, enum status status)
{
    struct upload *upload = container_of(copy, struct upload, copy);
    if (status == STATUS_OK && copy->segment.size_bytes == 0) {
        copy->log->tiers->gap_end = copy->below;
    } else if (status == STATUS_OK) {
        assert(copy->segment.end_offset > partition_remote_end(copy->log));
        if (tier_log_propose(copy->log, TIER_ADD, partition_start_offset(copy->log), &copy->segment,
                             &upload->proposal) == RAFT_OK) {
            return;
        }
        status = STATUS_BUSY;
    }
    finish(&upload->proposal, status);
}

static bool find_due(const struct partition *partition, int64_t *from, int64_t *below)
{
    const struct topic_settings *settings = topic_image_settings(partition->group->topic);
    if (!settings->is_tiered || settings->is_copy_disabled || partition->tiers == NULL) {
        return false;
    }
    int64_t local_start = partition_log_start(partition->log);
    /* Without a local retention, no lag would ever be reached. */
    bool has_lag = settings->copy_lag_ms >= 0 || settings->copy_lag_bytes >= 0;
    const struct segment_limit lag = {has_lag ? settings->copy_lag_ms : 0,
                                      settings->copy_lag_bytes};
    *from = partition_remote_end(partition) > local_start ? partition_remote_end(partition)
                                                          : local_start;
    *below = local_tier_due_offset(partition->log, *from, lag, clock_wall_ms());
    return *below > *from && *below > partition->tiers->gap_end;
}

uint64_t tier_upload_backlog_bytes(const struct partition *partition)
{
    int64_t from;
    int64_t below;
    return find_due(partition, &from, &below)
               ? local_tier_bytes_between(partition->log, from, below)
               : 0;
}

static bool start_partition(struct remote_leader *leader, struct partition *partition)
{
    int64_t from;
    int64_t below;
    if (!find_due(partition, &from, &below) || partition->tiers->records->next_offset == 0 ||
        !tier_log_is_settled(partition)) {
        return false;
    }
    struct upload *upload = memory_new(sizeof *upload);
    *upload = (struct upload){{leader, partition, from, below, true, copied}, {.done = finish}};
    segment_copy_start(&upload->copy);
    return true;
}

bool tier_upload_start(struct remote_leader *leader)
{
    struct group *group = leader->group;
    assert(leader->is_busy);
    if (!topic_image_settings(group->topic)->is_tiered ||
        !remote_tiers_are_enabled(group->shard->broker)) {
        return false;
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        leader->next_upload = (leader->next_upload + 1) % group->partition_count;
        if (start_partition(leader, group->partitions[leader->next_upload])) {
            return true;
        }
    }
    return false;
}
