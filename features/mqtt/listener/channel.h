/* An ordered queue of operations from a shard to the MQTT coordinator. One request is in flight,
 * and it is repeated until a coordinator responds. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_CHANNEL_H
#define OTTLA_FEATURES_MQTT_LISTENER_CHANNEL_H

#include "features/mqtt/coordinator/machine.h"
#include "broker/request/node_call.h"

struct mqtt_operation {
    struct mqtt_state_request_operation request; /* encoded for each attempt */
    /* Never inside mqtt_channel_add. At shutdown the reason is MQTT_UNAVAILABLE. */
    void (*done)(struct mqtt_operation *operation, const struct mqtt_state_response_result *result);
    struct list_link link;
};

struct mqtt_channel {
    struct shard *shard;
    struct list operations;
    int64_t lease;
    int64_t sequence;
    int32_t sent;     /* operations in the request; -1: none is in flight */
    int32_t attached; /* in the latest response */
    uint64_t responded_ms;
    uint64_t waiting_since_ms; /* 0: idle */
    struct node_call call;
    struct shard_task task;
    struct shard_timer timer;
};

/* `attempt_ms` is the timeout of a request to another node. */
void mqtt_channel_init(struct mqtt_channel *channel, struct shard *shard, uint64_t attempt_ms);

/* Queues the operation. */
void mqtt_channel_add(struct mqtt_channel *channel, struct mqtt_operation *operation);

/* Sends a request even without operations. At shutdown it fails the operations instead. */
void mqtt_channel_poll(struct mqtt_channel *channel);

#endif
