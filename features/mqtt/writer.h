/* A shard's idempotent producer for MQTT messages. It keeps their order in each partition, and
 * retries across leader changes for MQTT_WRITE_TIMEOUT_MS. */
#ifndef OTTLA_FEATURES_MQTT_WRITER_H
#define OTTLA_FEATURES_MQTT_WRITER_H

#include "features/mqtt/node.h"

enum { MQTT_WRITE_TIMEOUT_MS = 30000 };

struct mqtt_write {
    /* With a producer id, it is a batch of its own with that epoch and sequence 0, so any node can
     * repeat the write without a duplicate. The writer sets its location; the offset stays -1 for
     * a repetition that a later epoch has followed. */
    struct mqtt_message message;
    /* Never inside mqtt_write. After MQTT_UNAVAILABLE the effect is unknown. */
    void (*done)(struct mqtt_write *write, enum mqtt_reason reason);
    struct list_link link;
    uint64_t deadline_ms;
};

/* The message's views live until `done`. */
void mqtt_write(struct shard *shard, struct mqtt_write *write);

/* The topic; or null, and its creation is requested. */
const struct topic_image *mqtt_require_topic(struct shard *shard, struct view name);

/* Fails all writes from now on. */
void mqtt_writer_stop(struct shard *shard);

/* After the last callback. Null is allowed. */
void mqtt_writer_free(struct mqtt_writer *writer);

#endif
