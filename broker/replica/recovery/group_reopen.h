/* The one way in which a replica is closed to be opened again. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_GROUP_REOPEN_H
#define OTTLA_BROKER_REPLICA_RECOVERY_GROUP_REOPEN_H

#include "broker/replica/core/group.h"

enum reopen_keeps {
    REOPEN_KEEP_ALL,
    REOPEN_KEEP_LOGS,   /* its journal records are void, and it starts as a recovering replica */
    REOPEN_KEEP_NOTHING /* its checkpoint and logs are removed too */
};

struct reopening {
    enum reopen_keeps keeps;
    /* Null: the same directory. In another one it has only what is there. */
    struct shard_dir *dir;
    /* After a move to `dir`: its Raft state, which the replica takes. The old files are deleted. */
    struct journal_boot *moved;
    /* With REOPEN_KEEP_NOTHING: the logs move into this existing folder of their data directory,
     * instead of being deleted. May be null. */
    const char *folder;
};

/* Closes the replica, which must not lead, and opens it again. In a failed directory it becomes a
 * placeholder. To keep its files in a sound one, it must be OFFLINE without I/O in flight.
 * REOPEN_KEEP_NOTHING returns before a topic's replica is open; its metadata changes wait. */
void group_reopen(struct group *group, struct reopening how);

#endif
