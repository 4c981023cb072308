/* The life cycle of a replica. Only group_state.c writes it.
 *
 *   OPENING --> ONLINE --> FAILING --> OFFLINE --+--> OPENING   (group_reopen)
 *      |                                  ^      |
 *      +----------------------------------+      +--> CLOSED    (from any state)
 *
 * group_reopen closes the struct group and opens another one with the same id, so a pointer to a
 * replica never sees it come online twice.
 *
 * Leadership (group_role.h), recovering (recovery/group_loss.h), restoring and the claims are other
 * axes. */
#ifndef OTTLA_BROKER_REPLICA_CORE_GROUP_STATE_H
#define OTTLA_BROKER_REPLICA_CORE_GROUP_STATE_H

#include <stdbool.h>

#include "base/status.h"

struct group;

enum group_phase {
    /* Its checkpoint, logs and journal records are being read. group_open leaves it within the
     * same call. */
    GROUP_OPENING,

    /* Raft is stepped, committed entries are applied, and checkpoints release the journal. Only
     * such a replica leads, votes, is in the ISR or serves a client. group_fail leaves it. */
    GROUP_ONLINE,

    /* It has withdrawn from Raft, which is not stepped again, and applies nothing. It writes a last
     * checkpoint, and copies its placed and cached entries to the journal. offline_tick leaves it
     * when no I/O is in flight. If one of these writes fails, the directory fails. */
    GROUP_FAILING,

    /* Raft is not stepped, and clients get KAFKA_STORAGE_ERROR. The journal's records of it are in
     * a journal_boot, and spill to a file when the journal needs the room (recovery/group_kept.h).
     * Its enum offline_reason says what leaves it. */
    GROUP_OFFLINE,

    /* It is in no table, and its logs are closed. It is freed when no I/O is in flight. */
    GROUP_CLOSED
};

enum offline_reason {
    /* A file could not be opened or read, or there was no free descriptor. offline_tick opens it
     * again every OFFLINE_RETRY_MS. For the metadata log, the node restarts instead. */
    OFFLINE_UNREADABLE,

    /* Found at the open or in an entry. The repair opens it again once other replicas have shown
     * that they have its data (jobs/repair/repair.h). */
    OFFLINE_CORRUPT,

    /* Its directory has failed, so nothing can spill. The node restarts when the directory is back,
     * or the replica is rebuilt in another one (jobs/dirs/dir_failure.h). */
    OFFLINE_DIRECTORY,

    /* The metadata log must stay as it is, or has a record that cannot be applied. A restart ends
     * it. */
    OFFLINE_FROZEN
};

/* Zero when the replica begins to open. */
struct group_state {
    enum group_phase phase;
    enum offline_reason reason; /* OFFLINE only */
    enum status cause;          /* why it has left ONLINE, or never reached it */
};

/* The transitions. Each asserts that the diagram has it. */
void group_set_online(struct group *group);

/* `cause` is the error. */
void group_set_failing(struct group *group, enum status cause);

/* Likewise. */
void group_set_offline(struct group *group, enum offline_reason reason, enum status cause);

/* From any other state. */
void group_set_closed(struct group *group);

/* Whether it is ONLINE. */
bool group_is_online(const struct group *group);

/* Whether it is FAILING. */
bool group_is_failing(const struct group *group);

/* Whether it is OFFLINE, for any reason. */
bool group_is_offline(const struct group *group);

/* Whether it is OFFLINE for this reason. */
bool group_is_offline_for(const struct group *group, enum offline_reason reason);

/* Whether it is CLOSED. */
bool group_is_closed(const struct group *group);

/* Whether it may write to its logs, its checkpoint and the journal: ONLINE or FAILING. */
bool group_may_write(const struct group *group);

/* The error that took it out of service, or STATUS_CLOSED if there was none. Not when ONLINE. */
enum status group_failure(const struct group *group);

/* The reason for which this error of a replica's own files takes it offline. */
enum offline_reason offline_reason_of(enum status cause);

#endif
