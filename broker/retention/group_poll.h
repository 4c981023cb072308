/* Reads the offsets of the groups in ottla.retention.groups, for the partitions that a shard leads,
 * and passes them to broker/replica/jobs/retention/hold.h. */
#ifndef OTTLA_BROKER_RETENTION_GROUP_POLL_H
#define OTTLA_BROKER_RETENTION_GROUP_POLL_H

#include <stdint.h>

struct shard;

/* Starts a round after each retention check of the shard, and for urgent partitions. */
void retention_poll_tick(struct shard *shard, uint64_t now_ms);

/* Frees the shard's state, after its calls have ended. */
void retention_poll_close(struct shard *shard);

#endif
