/* Self-fencing of a shard whose node does not apply the metadata that the active controller has
 * committed, whatever the cause.
 *
 * After METADATA_LAG_MS without progress the node lags: it deletes nothing, and its responses to
 * the active controller say so. After broker.session.timeout.ms it fences itself: it also gives up
 * its leaderships, and lags until it has caught up. Each shard keeps its own time, because any
 * other may be blocked. */
#ifndef OTTLA_BROKER_REPLICA_LEADERSHIP_METADATA_LAG_H
#define OTTLA_BROKER_REPLICA_LEADERSHIP_METADATA_LAG_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "broker/replica/status.h"

struct replicas;

/* Of one shard. Start it zeroed. */
struct metadata_lag {
    /* Only shard 0's count, and are the node's (quorum/lag/metadata_progress.h). */
    uint64_t leader_commit; /* the active controller's commit index, as last heard */
    atomic_uint advances;   /* rises while the metadata is current, or gets closer to that */
    atomic_uint catch_ups;  /* rises while it is current */
    atomic_int fenced_shards;

    atomic_uint round_steps; /* rises while this shard works on a round */
    unsigned seen_advances;
    unsigned seen_catch_ups;
    uint64_t tick_ms;
    uint64_t stalled_ms;
    uint64_t next_transfer_ms;
    bool is_fenced;
};

/* Whether the shard's topics and cluster image may be stale. */
static inline bool metadata_lags(const struct metadata_lag *lag)
{
    return lag->is_fenced || lag->stalled_ms >= METADATA_LAG_MS;
}

/* Time passes. A pause of the process does not count. */
void metadata_lag_tick(struct replicas *replicas, uint64_t now_ms);

#endif
