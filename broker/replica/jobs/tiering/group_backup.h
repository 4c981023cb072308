/* A partition group's part in a backup. The active controller takes all leaders through the phases,
 * one after the other (docs/internals/remote.md). The state is in the leader's memory only, so a
 * leader change fails the attempt. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_BACKUP_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_BACKUP_H

#include "broker/replica/admin.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/jobs/tiering/remote_leader.h"
#include "storage/remote/layout.h"

/* Enters the phase, or reports on it, for a partition group that this node leads. */
struct backup_progress group_backup_step(struct group *group, const struct backup_name *name,
                                         enum backup_phase phase, bool is_full);

/* Whether it has uploaded or chosen segments that no stored manifest lists yet. */
bool group_backup_has_unlisted_segments(const struct remote_leader *leader);

/* Abandons the leader's backup, if it has one. */
void group_backup_end(struct remote_leader *leader);

/* Abandons the backups whose controller has gone silent. */
void group_backup_expire(struct remote_shard *remote, uint64_t now_ms);

#endif
