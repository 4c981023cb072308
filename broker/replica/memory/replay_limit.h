/* Bounds the memory of the next recovery, which loads every entry above the checkpoints. Applied
 * entries count against a share of the budget until a checkpoint covers them. */
#ifndef OTTLA_BROKER_REPLICA_MEMORY_REPLAY_LIMIT_H
#define OTTLA_BROKER_REPLICA_MEMORY_REPLAY_LIMIT_H

#include "broker/replica/core/group.h"

/* Counts an applied entry. */
void replay_limit_add(struct group *group, size_t payload_bytes);

/* A checkpoint starts. Returns the bytes that it covers, for replay_limit_release. */
int64_t replay_limit_cover(struct group *group);

/* That checkpoint has ended, with any result. */
void replay_limit_release(struct group *group, int64_t bytes);

/* Stops counting the entries of a partition group that cannot write a checkpoint. */
void replay_limit_forget(struct group *group);

/* Whether the directory's partition groups should be checkpointed now. */
bool replay_limit_is_near(const struct shard_dir *dir);

/* Whether new entries must wait for checkpoints, which are then in flight. */
bool replay_limit_is_reached(const struct shard_dir *dir);

#endif
