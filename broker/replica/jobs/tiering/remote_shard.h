/* The interface of tiered storage, backup and restore to the replicas of a shard. All of it does
 * nothing on a node without a store. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_TIERING_REMOTE_SHARD_H
#define OTTLA_BROKER_REPLICA_JOBS_TIERING_REMOTE_SHARD_H

#include <stdint.h>

#include "broker/replica/jobs/jobs.h"

struct replicas;

/* Creates and releases the shard's state. */
void remote_shard_open(struct replicas *replicas);
void remote_shard_close(struct replicas *replicas);

/* Runs retention, and starts the tasks that are due. */
void remote_shard_tick(struct replicas *replicas, uint64_t now_ms);

/* The partition groups are closed: wakes the readers that wait for the store. */
void remote_shard_stop(struct replicas *replicas);

/* A topic was deleted, so the active controller may have objects to remove. */
void remote_shard_topic_deleted(struct replicas *replicas);

#endif
