/* Maps partition groups to shards (docs/internals/architecture.md).
 *
 * Consecutive ids go to consecutive shards, but now and then one is skipped. Placement gives a
 * broker every Nth group to lead, so `id % count` would use only 1 / gcd(N, count) of its shards.
 * The skips move such a sequence on to all of them.
 *
 * Nothing on disk depends on the map. Nodes with equal shard counts agree on it, so a Raft message
 * arrives on its group's shard; peer/shard_beats.h also relies on it.
 */
#ifndef OTTLA_BROKER_NET_SHARD_MAP_H
#define OTTLA_BROKER_NET_SHARD_MAP_H

#include <stdint.h>

/* The skips in 65,536 ids, for each number of shards from 1. */
extern const uint16_t shard_map_skips[];

/* The number of the group's shard, on a node that has `count`: 1 to SHARDS_MAX. */
static inline unsigned shard_map_of(uint64_t group, unsigned count)
{
    return (unsigned)((group + (group * shard_map_skips[count - 1] >> 16)) % count);
}

/* The first id at or above `group` that maps to this shard. */
static inline uint64_t shard_map_next(uint64_t group, unsigned shard, unsigned count)
{
    unsigned gap;
    while ((gap = (shard + count - shard_map_of(group, count)) % count) != 0) {
        group += gap > 2 ? gap - 1 - gap / 16 : 1; /* under one id in 16 skips a shard */
    }
    return group;
}

#endif
