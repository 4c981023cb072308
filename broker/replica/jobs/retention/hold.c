/* Walks the segments of both tiers, oldest first, up to the first that has not expired. */
#include "broker/replica/jobs/retention/hold.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/peer/peers.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/read.h"
#include "broker/replica/tiering/tier_log.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "storage/arrivals.h"

struct retention_hold {
    int32_t epoch;           /* of the last check */
    int64_t safe_offset;     /* deletions below it are consumed, or were logged */
    int64_t consumed_offset; /* by the slowest group; -1: none, or unknown */
    int64_t held_bytes;
    size_t group_length;
    uint8_t group[];
};

struct walk {
    int64_t expired_ms; /* older segments have expired */
    int64_t consumed_offset;
    int64_t position;
    int64_t new_start;
    int64_t held_bytes;
    struct view arrivals;
};

bool retention_hold_applies(const struct partition *partition)
{
    if (partition == NULL) {
        return false;
    }
    const struct topic_settings *settings = topic_image_settings(partition->group->topic);
    return settings->waits_for_groups && (settings->deletes || settings->compacts) &&
           partition_error(partition) == KAFKA_NONE;
}

static const struct retention_hold *current_hold(const struct partition *partition)
{
    const struct retention_hold *hold = partition->hold;
    return hold != NULL && hold->epoch == partition_epoch(partition) ? hold : NULL;
}

bool retention_hold_is_urgent(const struct partition *partition)
{
    const struct retention_hold *hold = current_hold(partition);
    return hold == NULL || partition_start_offset(partition) > hold->safe_offset;
}

/* Returns whether the walk goes on. */
static bool visit(struct walk *walk, int64_t end_offset, int64_t newest_ms, uint64_t bytes)
{
    if (end_offset <= walk->position) {
        return true; /* deleted, or seen in the remote tier */
    }
    if (bytes > 0 &&
        arrivals_newest_ms(walk->arrivals, end_offset, newest_ms) >= walk->expired_ms) {
        return false;
    }
    walk->position = end_offset;
    if (end_offset <= walk->consumed_offset) {
        walk->new_start = end_offset;
    } else {
        walk->held_bytes += (int64_t)bytes;
    }
    return true;
}

static void walk_segments(const struct partition *partition, struct walk *walk)
{
    const struct segment_list *list = partition_remote_segments(partition);
    size_t count = replica_segment_count(partition);
    bool goes_on = true;
    for (size_t i = 0; i < list->count && goes_on; i++) {
        const struct remote_segment *at = segment_list_at(list, i);
        goes_on =
            visit(walk, at->end_offset,
                  at->max_timestamp >= 0 ? at->max_timestamp : at->uploaded_ms, at->size_bytes);
    }
    for (size_t i = 0; i < count && goes_on; i++) {
        struct log_segment_info at = replica_segment(partition, i);
        int64_t end = i + 1 < count ? replica_segment(partition, i + 1).base_offset
                                    : replica_end(partition, READ_UNCOMMITTED);
        goes_on = visit(walk, end, at.max_timestamp >= 0 ? at.max_timestamp : at.modified_ms,
                        at.size_bytes);
    }
}

static void proposal_done(struct proposal *proposal, enum status status)
{
    (void)status; /* the next check proposes it again */
    free(proposal);
}

static void propose_start(struct partition *partition, int64_t offset)
{
    struct proposal *proposal = memory_new_zero(1, sizeof *proposal);
    proposal->done = proposal_done;
    if (partition_delete_records(partition, offset, proposal) != CAUSE_NONE) {
        free(proposal);
    }
}

/* Reports the deletion of unconsumed records since the last check. Returns the new safe offset. */
static int64_t report_loss(const struct partition *partition, struct slowest_group slowest)
{
    const struct retention_hold *hold = current_hold(partition);
    int64_t start = partition_start_offset(partition);
    int64_t safe = hold != NULL ? hold->safe_offset : start;
    if (!slowest.is_known) {
        return safe;
    }
    int64_t first = safe > slowest.offset ? safe : slowest.offset;
    if (first < start) {
        const struct view topic = partition->group->topic->name;
        problem_note(
            PROBLEM_RETENTION_OVERRUN,
            ABOUT(partition, slowest.id, .topic = topic, .group = slowest.id, .number = first),
            "Unconsumed records of %.*s-%d were deleted by retention.bytes or DeleteRecords: "
            "group %.*s had not consumed offsets %" PRId64 " to %" PRId64 ".",
            VIEW_PRINT(topic), partition->number, VIEW_PRINT(slowest.id), first, start - 1);
    }
    return start > slowest.offset ? start : slowest.offset;
}

void retention_hold_check(struct partition *partition, struct slowest_group slowest)
{
    const struct topic_settings *settings = topic_image_settings(partition->group->topic);
    int64_t retention_ms = settings->deletes ? settings->retention_ms : -1;
    struct walk walk = {clock_wall_ms() - retention_ms, slowest.offset,
                        partition_start_offset(partition), .arrivals = arrivals_of(partition->log)};
    if (retention_ms >= 0) {
        walk_segments(partition, &walk);
    }
    int64_t safe_offset = report_loss(partition, slowest);
    struct retention_hold *hold =
        memory_resize(partition->hold, 1, sizeof *hold + slowest.id.length);
    *hold = (struct retention_hold){partition_epoch(partition), safe_offset, slowest.offset,
                                    walk.held_bytes, slowest.id.length};
    memcpy(hold->group, slowest.id.data, slowest.id.length);
    partition->hold = hold;
    const struct group *group = partition->group;
    if (walk.new_start == 0 || claims_must_wait(&group->claims, CLAIM_TRIM) ||
        metadata_lags(&group->shard->replicas->lag)) {
        return;
    }
    if (!group->shard->broker->in_cluster || peers_has_controller(group->shard->broker)) {
        propose_start(partition, walk.new_start);
    } else {
        problem_note(PROBLEM_RETENTION_WAITING, ABOUT_GROUP(group),
                     "Retention of %.*s-%d, and of other topics with ottla.retention.groups, waits "
                     "for an active controller.",
                     VIEW_PRINT(group->topic->name), partition->number);
    }
}

int64_t retention_hold_purge_limit(const struct partition *partition)
{
    if (!topic_image_settings(partition->group->topic)->waits_for_groups) {
        return INT64_MAX;
    }
    const struct retention_hold *hold = current_hold(partition);
    return hold != NULL && hold->consumed_offset > 0 ? hold->consumed_offset : 0;
}

struct held_records retention_held(const struct partition *partition)
{
    const struct retention_hold *hold =
        retention_hold_applies(partition) ? current_hold(partition) : NULL;
    return hold != NULL ? (struct held_records){hold->held_bytes, {hold->group, hold->group_length}}
                        : (struct held_records){0};
}
