/* Client traffic by topic, counted by the shard that sends the response. The counters outlive
 * leader changes and reassignments, so they only grow until their topic is deleted. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_TOPIC_TRAFFIC_H
#define OTTLA_BROKER_DIAGNOSTICS_TOPIC_TRAFFIC_H

#include <stdint.h>

#include "base/uuid.h"

struct buffer;
struct shard;

/* As in Kafka, a request counts once for each of its partitions. */
enum traffic_counter {
    TRAFFIC_MESSAGES_IN,
    TRAFFIC_BYTES_IN,
    TRAFFIC_BYTES_OUT,
    TRAFFIC_PRODUCES,
    TRAFFIC_FAILED_PRODUCES,
    TRAFFIC_FETCHES,
    TRAFFIC_FAILED_FETCHES,
    TRAFFIC_COUNTERS
};

/* Behind the counters. Times are of the wall clock, or 0. */
enum {
    TRAFFIC_WRITTEN_MS = TRAFFIC_COUNTERS,
    TRAFFIC_READ_MS,
    TRAFFIC_CUT_BYTES, /* deleted by the limit of a disk */
    TRAFFIC_CUT_MS,    /* the newest record of those */
    TRAFFIC_VALUES
};

/* The topic's TRAFFIC_VALUES values on this shard, or null if it had no traffic. */
uint64_t *topic_traffic_find(const struct shard *shard, struct uuid topic_id);

/* Likewise, but creates them. Null if the topic was deleted. */
uint64_t *topic_traffic_get(struct shard *shard, struct uuid topic_id);

/* Adds the counters of all topics on this shard to the TRAFFIC_COUNTERS sums. */
void topic_traffic_add_all(const struct shard *shard, uint64_t *sums);

struct recent_traffic {
    struct uuid topic_id;
    uint64_t bytes_in;
    uint64_t bytes_out;
};

/* Remembers the current byte counts of all topics. */
void topic_traffic_mark(struct shard *shard);

/* Appends a struct recent_traffic for each topic with traffic since the mark before the last. */
void topic_traffic_recent(const struct shard *shard, struct buffer *found);

/* Frees the topic's counters, if it has any. */
void topic_traffic_drop(struct shard *shard, struct uuid topic_id);

/* Frees the counters of all topics. */
void topic_traffic_free(struct shard *shard);

#endif
