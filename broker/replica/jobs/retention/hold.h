/* retention.ms of a partition with ottla.retention.groups. No replica applies it by itself. The
 * leader raises the log start offset through Raft, as DeleteRecords does, right after it has read
 * the groups' offsets (broker/retention/). */
#ifndef OTTLA_BROKER_REPLICA_JOBS_RETENTION_HOLD_H
#define OTTLA_BROKER_REPLICA_JOBS_RETENTION_HOLD_H

#include "broker/replica/admin.h"
#include "broker/replica/core/partition.h"

/* On the leader: tombstones from this offset on must stay, because a group has not read them. */
int64_t retention_hold_purge_limit(const struct partition *partition);

#endif
