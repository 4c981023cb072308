/* A share of the memory budget that all shards and data directories use together. A busy one may
 * take all of it, but each keeps a small minimum, so that a slow disk blocks no other. */
#ifndef OTTLA_BROKER_REPLICA_MEMORY_USAGE_H
#define OTTLA_BROKER_REPLICA_MEMORY_USAGE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct memory_share {
    _Atomic int64_t bytes;
    int64_t max_bytes;
};

/* The part of one shard in one data directory. Only that shard uses it. */
struct memory_usage {
    struct memory_share *share;
    int64_t min_bytes;
    int64_t bytes;
    int64_t published_bytes; /* included in the share's count */
};

/* An empty part, one of `part_count`. */
struct memory_usage memory_usage_of(struct memory_share *share, int part_count);

/* Adds to the part's bytes, or subtracts from them. */
void memory_usage_add(struct memory_usage *part, int64_t bytes);

/* Whether the node uses more than this fraction of the share, and the part more than this fraction
 * of its minimum. */
bool memory_usage_exceeds(const struct memory_usage *part, double fraction);

#endif
