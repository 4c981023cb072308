/* retention.ms of a partition with ottla.retention.groups. No replica applies it by itself. The
 * leader raises the log start offset through Raft, as DeleteRecords does, right after it has read
 * the groups' offsets (broker/retention/). */
#ifndef OTTLA_BROKER_REPLICA_JOBS_RETENTION_HOLD_H
#define OTTLA_BROKER_REPLICA_JOBS_RETENTION_HOLD_H

#include "broker/replica/core/partition.h"

/* The group that is furthest behind in a partition. */
struct slowest_group {
    struct view id;
    int64_t offset; /* -1: it has none, or it is unknown */
    bool is_known;  /* false: its coordinator did not respond */
};

struct held_records {
    int64_t bytes;     /* of expired segments, as of the last check */
    struct view group; /* valid in this turn of the loop */
};

/* Whether this replica leads such a partition. `partition` may be null. */
bool retention_hold_applies(const struct partition *partition);

/* Whether it needs a check before the next interval: it has had none under this leader, or
 * something else has deleted records that may be unconsumed. */
bool retention_hold_is_urgent(const struct partition *partition);

/* Deletes the expired segments that the slowest group has passed. Without an active controller the
 * broker may have missed a new group, so it keeps them. */
void retention_hold_check(struct partition *partition, struct slowest_group slowest);

/* On the leader: tombstones from this offset on must stay, because a group has not read them. */
int64_t retention_hold_purge_limit(const struct partition *partition);

/* The result of the last check; nothing for any other replica. `partition` may be null. */
struct held_records retention_held(const struct partition *partition);

#endif
