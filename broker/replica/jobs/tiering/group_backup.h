/* A partition group's part in a backup. The active controller takes all leaders through the phases,
 * one after the other (docs/internals/remote.md). The state is in the leader's memory only, so a
 * leader change fails the attempt. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_BACKUP_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_GROUP_BACKUP_H

#include "broker/replica/jobs/jobs.h"
#include "broker/replica/jobs/tiering/remote_leader.h"
#include "storage/remote/layout.h"

/* The numbers are on the wire. */
enum backup_phase {
    BACKUP_PREPARE,
    BACKUP_HOLD, /* no transaction ends from here to BACKUP_RELEASE */
    BACKUP_CUT_OFFSETS,
    BACKUP_CUT_RECORDS,
    BACKUP_CUT_SCHEMAS,
    BACKUP_RELEASE,
    BACKUP_COPY,
    BACKUP_END,
    BACKUP_SWEEP,   /* outside a backup: manifests were removed */
    BACKUP_RESTORE, /* outside a backup: asks for the progress of restores */
    BACKUP_PHASES
};

enum backup_state { BACKUP_PENDING, BACKUP_DONE, BACKUP_LOST };

struct backup_progress {
    enum backup_state state;
    int64_t bytes;          /* of the segments so far */
    int64_t uploaded_bytes; /* of those that are new */
    bool has_gaps;          /* a backup lacks offsets */
    const char *damage;     /* the lost object that blocks a restore, or null */
};

/* Enters the phase, or reports on it, for a partition group that this node leads. */
struct backup_progress group_backup_step(struct group *group, const struct backup_name *name,
                                         enum backup_phase phase, bool is_full);

/* Whether the group's transaction coordinators must reject EndTxn for now. */
bool group_backup_holds_transactions(const struct group *group);

/* Whether it has uploaded or chosen segments that no stored manifest lists yet. */
bool group_backup_has_unlisted_segments(const struct remote_leader *leader);

/* Abandons the leader's backup, if it has one. */
void group_backup_end(struct remote_leader *leader);

/* Abandons the backups whose controller has gone silent. */
void group_backup_expire(struct remote_shard *remote, uint64_t now_ms);

#endif
