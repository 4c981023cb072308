/* Keeps the topic index of a partition's QoS 1 and 2 messages, on its leader's shard. It follows
 * the log from the first MqttRead on, and seeks add the older ranges that they need.
 *
 * Nothing is stored. A seek indexes for up to 250 ms at a time. A deleted range that was never
 * indexed counts as a match, and the CONNACK waits for that result. */
#ifndef OTTLA_FEATURES_MQTT_INDEXER_H
#define OTTLA_FEATURES_MQTT_INDEXER_H

#include "features/mqtt/node.h"
#include "features/mqtt/index.h"

struct replica_reader;

/* The indexer of a partition that this shard leads, valid until the caller returns to the event
 * loop. The shard's MQTT must not be stopped. */
struct mqtt_indexer *mqtt_indexer(struct shard *shard, struct uuid topic_id, uint64_t group_id,
                                  int32_t partition);

/* Its index. */
const struct mqtt_index *mqtt_indexer_index(const struct mqtt_indexer *indexer);

/* The first offset from this one on that the index does not cover. */
int64_t mqtt_indexer_gap(const struct mqtt_indexer *indexer, int64_t offset);

/* Indexes some batches, from an offset between the log start and the last stable offset. */
MUST_USE enum read_outcome mqtt_indexer_read(struct mqtt_indexer *indexer,
                                             struct replica_reader *reader, int64_t offset);

/* Frees the shard's indexers. */
void mqtt_indexers_stop(struct shard *shard);

#endif
