/* Moves a replica to another data directory of its node (KIP-113).
 *
 * The logs are copied while the replica works. Then it pauses, and the rest of the files and its
 * Raft state follow. The move takes effect with one write of the directory table: before it the
 * copy is stray, and after it the original. A shard moves one replica at a time. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_DIRS_DIR_MOVE_H
#define OTTLA_BROKER_REPLICA_JOBS_DIRS_DIR_MOVE_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/replica/jobs/jobs.h"

struct replicas;
struct shard_dir;

/* Records where the replica shall be; its current directory cancels a move. Returns a Kafka error
 * code. The request survives a restart once the table is saved. */
int16_t dir_move_request(struct group *group, struct shard_dir *target);

/* The target of the replica's pending move, or null. `copied` is the estimated part that is there,
 * from 0 to 1. */
const struct shard_dir *dir_move_target(const struct group *group, double *copied);

/* Whether a move of this partition group runs. Unlike its claim, that outlasts a closed replica. */
bool dir_move_is_active(const struct replicas *replicas, uint64_t group);

/* Starts the next pending move. */
void dir_move_tick(struct replicas *replicas, uint64_t now_ms);

/* A secondary directory has failed. A move that needs it lets go of its replica at once, but the
 * next one starts only when its job has ended. */
void dir_move_dir_failed(struct replicas *replicas, const struct shard_dir *dir);

/* Releases the shard's state, after all jobs have ended. */
void dir_move_free(struct replicas *replicas);

#endif
