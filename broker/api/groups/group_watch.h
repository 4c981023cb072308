/* The findings about the running consumer groups that a shard coordinates: those that are stuck,
 * crash, keep rebalancing, or wait for a transaction. Idle groups cost nothing. */
#ifndef OTTLA_BROKER_API_GROUPS_GROUP_WATCH_H
#define OTTLA_BROKER_API_GROUPS_GROUP_WATCH_H

#include <stdint.h>

struct shard;

/* Starts a pass when one is due. */
void group_watch_tick(struct shard *shard, uint64_t now_ms);

/* After the shard's loop and its calls have ended. */
void group_watch_close(struct shard *shard);

#endif
