/* The responses of MqttRead: the records of a read, with bounded work, and the spans of a seek. */
#ifndef OTTLA_FEATURES_MQTT_WALK_H
#define OTTLA_FEATURES_MQTT_WALK_H

#include "features/mqtt/node.h"
#include "features/mqtt/spans.h"
#include "protocol/records.h"

struct mqtt_walk {
    struct shard *shard;
    struct uuid topic_id;
    int32_t partition;
    /* False ends the walk after this record. */
    bool (*visit)(struct mqtt_walk *walk, const struct record *record);
};

/* Visits the records from `from` up to `to`, which the batches cover. Returns the offset at which
 * the next walk starts. If that is `from`, the batch needs more attempts (see batch_reader). */
int64_t mqtt_walk(struct mqtt_walk *walk, struct view batches, int64_t from, int64_t to);

/* Adds the result of a seek from this offset to the set, as spans_add does. */
void mqtt_seek_result(const struct mqtt_read_response *response, int64_t from, struct spans *spans,
                      uint32_t limit);

/* Counts and logs records that no subscriber gets. */
void mqtt_walk_skip(const struct mqtt_walk *walk, int64_t offset, int64_t count, const char *cause);

#endif
