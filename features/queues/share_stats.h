/* The counters and gauges of a shard's share partitions and share sessions. */
#ifndef OTTLA_FEATURES_QUEUES_SHARE_STATS_H
#define OTTLA_FEATURES_QUEUES_SHARE_STATS_H

#include <stdint.h>

struct shard;

/* The values of a broker are the sums over its shards. */
struct share_stats {
    /* Counters of records. */
    uint64_t acquired; /* each delivery counts */
    uint64_t accepted;
    uint64_t released; /* by an acknowledgement, or at the end of a session */
    uint64_t rejected;
    uint64_t lock_timeouts;
    uint64_t dead_lettered;
    /* Gauges. */
    uint64_t sessions;  /* shard 0 reports those of the whole broker */
    uint64_t in_flight; /* records that are acquired now */
};

/* The current values. Call it on the shard's own thread. */
struct share_stats share_stats_of(const struct shard *shard);

#endif
