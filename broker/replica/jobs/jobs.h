/* The calls from a replica's core into its background jobs: compaction, repair, scrubbing, tiering
 * and directory moves. Apart from replicas.c, which runs the jobs, nothing else includes them. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_JOBS_H
#define OTTLA_BROKER_REPLICA_JOBS_JOBS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/block.h"
#include "base/status.h"

struct cleaner;
struct group;
struct partition;
struct remote_leader;

/* A compacted topic was opened or configured: scans at the next tick. */
void cleaner_wake(struct cleaner *cleaner);

/* The group is offline because of its journal records, checkpoint or logs. */
void repair_offline_group(struct group *group);

/* The group closes: ends its repair. */
void repair_end(struct group *group);

/* The partition group is being closed. */
void dir_move_group_closed(const struct group *group);

/* This node no longer leads the partition group. A running task ends without effect. */
void remote_shard_stop_leading(struct group *group);

/* The state of a partition group that this node leads. It is queued to look for a task. */
struct remote_leader *remote_leader_wake(struct group *group);

/* Applies a committed PAYLOAD_RESTORE. */
MUST_USE enum status group_restore_apply(struct partition *partition, struct slice body,
                                         int64_t now_ms);

/* The last batch that a PAYLOAD_RESTORE has for its partition's own log; empty if none. */
struct view group_restore_last_batch(struct view payload);

/* Whether the partition group takes part in a backup, so that its delay logs must keep their
 * start. */
bool group_backup_is_running(const struct group *group);

/* The size of the partition's local segments that are due for upload. */
uint64_t tier_upload_backlog_bytes(const struct partition *partition);

enum repair_action {
    REPAIR_WAIT,
    REPAIR_RESET_RAFT, /* open it again without its journal records */
    REPAIR_RESET_ALL   /* and without its checkpoint and logs */
};

/* The action for the metadata group's owner; this module reopens only the groups of topics. */
enum repair_action repair_action_of(const struct group *group);

/* Reopens the replica by that action, which is not REPAIR_WAIT. */
void repair_reset(struct group *group);

#endif
