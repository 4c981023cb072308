/* One PeerRead of another replica's log, repeated while a replication throttle holds it back. The
 * other replica verifies what it sends, and need not be the leader. */
#ifndef OTTLA_BROKER_REPLICA_JOBS_REPAIR_PEER_READ_H
#define OTTLA_BROKER_REPLICA_JOBS_REPAIR_PEER_READ_H

#include "broker/net/shard.h"
#include "broker/peer/peers.h"

/* Start it zeroed, and set the fields above `call`. */
struct peer_read {
    struct shard *shard;
    uint64_t group;
    int32_t node;
    int32_t log; /* as group_log numbers it */
    int64_t offset;
    int32_t max_bytes;
    /* Gets a Kafka error code, and whole batches that are valid during the call. */
    void (*done)(struct peer_read *read, int16_t error, struct view batches);
    struct peer_call call;
    struct shard_timer pause;
};

/* Sends the request. `done` never runs inside this call. */
void peer_read_start(struct peer_read *read);

/* `done` does not run. Safe on a read that is not in flight. */
void peer_read_cancel(struct peer_read *read);

#endif
