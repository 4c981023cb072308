/* The restore task: a leader appends a backup's batches to its logs through Raft, with their
 * offsets and leader epochs. The log end offsets are its only state, so any later leader resumes
 * it. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_RESTORE_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_RESTORE_H

#include "broker/replica/jobs/tiering/group_backup.h"

/* How far the partition group is restored. */
struct backup_progress group_restore_progress(const struct remote_leader *leader);

/* Applies a committed PAYLOAD_RESTORE. */
MUST_USE enum status group_restore_apply(struct partition *partition, struct slice body,
                                         int64_t now_ms);

/* Null is allowed. */
void group_restore_free(struct group_restore *restore);

#endif
