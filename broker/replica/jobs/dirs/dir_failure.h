/* The replicas of an offline secondary directory.
 *
 * Each is a placeholder: a partition group that touches no file, ignores Raft messages and returns
 * KAFKA_STORAGE_ERROR. Once the other replicas have shown that they do not need its data, it is
 * rebuilt in another directory as a recovering replica. A sole replica is never rebuilt. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_DIRS_DIR_FAILURE_H
#define OTTLA_BROKER_REPLICA_JOBS_DIRS_DIR_FAILURE_H

#include <stdint.h>

struct replicas;
struct shard_dir;

/* The directory has failed: turns the shard's replicas in it into placeholders. */
void dir_failure_begin(struct replicas *replicas, struct shard_dir *dir);

/* Starts the rebuilds that are due. */
void dir_failure_tick(struct replicas *replicas, uint64_t now_ms);

#endif
