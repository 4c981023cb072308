/* Checkpoints: a replica syncs its logs, records how far they reach, and lets the journal drop the
 * entries up to there. */
#ifndef OTTLA_BROKER_REPLICA_CORE_GROUP_CHECKPOINT_H
#define OTTLA_BROKER_REPLICA_CORE_GROUP_CHECKPOINT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

struct group;

/* A replica's checkpoints. One is written at a time. */
struct group_checkpoint {
    struct list_link dirty;  /* in its directory's list, while it needs one */
    uint64_t dirty_since_ms; /* monotonic */
    uint64_t marked_index;   /* of the last one */
    bool is_from_catch_up;   /* a catch-up has written one, which marks nothing */
    bool is_running;         /* or another writer has the lock */
    bool is_due_again;       /* one was asked for meanwhile */
};

/* The replica needs a checkpoint. */
void group_mark_dirty(struct group *group);

/* It needs none any more, because one begins or the replica closes. */
void group_mark_clean(struct group *group);

/* Writes a checkpoint in the background: the logs are synced, then the journal is told. */
void group_checkpoint(struct group *group);

/* Whether the format level lets the checkpoint go into its directory's shared file. */
bool group_checkpoint_is_shared(const struct group *group);

/* The journal waits for the replica. Writes a checkpoint, or writes the uncommitted entries again
 * if the journal keeps nothing else of it. */
void group_make_room(struct group *group);

/* Keeps checkpoints out while the caller writes to the replica's folder. None may be running. */
void group_checkpoint_lock(struct group *group);

/* Returns whether one was asked for meanwhile. */
bool group_checkpoint_unlock(struct group *group);

#endif
