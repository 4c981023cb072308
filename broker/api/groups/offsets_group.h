/* The group coordinator (broker/coordinator/group/) as the runtime hosts it on each partition of
 * __consumer_offsets. */
#ifndef OTTLA_BROKER_API_GROUPS_OFFSETS_GROUP_H
#define OTTLA_BROKER_API_GROUPS_OFFSETS_GROUP_H

#include <stdint.h>

#include "broker/coordinator/group/coordinator.h"
#include "broker/coordinator/runtime.h"

/* A call's request and response are the message structs of its API. */
extern const struct coordinator_type group_coordinator_type;

/* The partition's coordinator if it is on this shard and active; else null. */
struct coordinator *offsets_group_coordinator(struct shard *shard, uint64_t group_id,
                                              int32_t partition);

/* The same for the partition of a consumer group. */
struct coordinator *offsets_coordinator_of_group(struct shard *shard, struct view group);

/* The periodic work beside the shard's coordinators: findings, and the ranges of logs. */
void offsets_group_tick(struct shard *shard, uint64_t now_ms);

/* After the shard's loop and its calls have ended. */
void offsets_group_close(struct shard *shard);

#endif
