/* The restore task: a leader appends a backup's batches to its logs through Raft, with their
 * offsets and leader epochs. The log end offsets are its only state, so any later leader resumes
 * it. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_RESTORE_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_RESTORE_H

#include "broker/replica/jobs/jobs.h"
#include "broker/replica/jobs/tiering/group_backup.h"

/* How far the partition group is restored. */
struct backup_progress group_restore_progress(const struct remote_leader *leader);

/* Null is allowed. */
void group_restore_free(struct group_restore *restore);

#endif
