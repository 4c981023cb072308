/* A shard's counters for the JMX exporter. They read the clock, so other nodes have none. */
#ifndef OTTLA_BROKER_NET_DETAIL_COUNTERS_H
#define OTTLA_BROKER_NET_DETAIL_COUNTERS_H

#include "broker/net/shard.h"
#include "broker/node.h"

enum { COUNTED_VERSIONS = 32, COUNTED_LISTENERS = 16, COUNTED_TRAFFIC_KINDS = 8 };

enum request_phase {
    REQUEST_QUEUED,   /* behind earlier requests of its connection */
    REQUEST_HANDLED,  /* in its handler's first call */
    REQUEST_WAITING,  /* for other shards, the disk, replicas or records */
    RESPONSE_QUEUED,  /* behind earlier responses */
    RESPONSE_SENDING, /* until the socket has its last byte */
    REQUEST_PHASES
};

struct detail_counters {
    uint64_t versions[COUNTED_API_KEYS][COUNTED_VERSIONS];
    struct histogram phases[COUNTED_API_KEYS][REQUEST_PHASES];
    uint64_t opened[COUNTED_LISTENERS + 1]; /* connections, by counted_listener */
    uint64_t closed[COUNTED_LISTENERS + 1];
    uint64_t paused_ms[COUNTED_LISTENERS + 1];       /* of the acceptors, which are on shard 0 */
    uint64_t deleted_traffic[COUNTED_TRAFFIC_KINDS]; /* of deleted topics */
    uint64_t rejected_bytes;                         /* of batches that were too large */
    uint64_t produce_conversions;                    /* in records */
    uint64_t fetch_conversions;
    uint64_t replication_bytes_in; /* of the Raft entries of partition groups */
    uint64_t replication_bytes_out;
};

/* Null if the node keeps none. */
static inline struct detail_counters *detail_counters_of(const struct shard *shard)
{
    return shard->broker->details != NULL ? &shard->broker->details[shard->number] : NULL;
}

/* The position among the node's Kafka listeners; COUNTED_LISTENERS for any other. */
static inline int counted_listener(const struct broker *broker, const struct listener *listener)
{
    for (int i = 0; i < broker->listeners.count && i < COUNTED_LISTENERS; i++) {
        if (listener == &broker->listeners.items[i]) {
            return i;
        }
    }
    return COUNTED_LISTENERS;
}

#endif
