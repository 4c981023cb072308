/* Hosts the MQTT coordinator on partition 0 of __mqtt_state. */
#ifndef OTTLA_FEATURES_MQTT_HOST_H
#define OTTLA_FEATURES_MQTT_HOST_H

#include "broker/coordinator/runtime.h"
#include "messages/mqtt.h"

extern const struct coordinator_type mqtt_coordinator_type;

/* An MqttState, DescribeMqtt or DisconnectMqtt request. Its arena must have no limit. */
struct mqtt_call {
    struct coordinator_call call;
    int16_t error; /* if set, there is no response */
    union {
        struct mqtt_state_response state;
        struct describe_mqtt_response describe;
        struct disconnect_mqtt_response disconnect;
    } response;

    /* Private. */
    struct list_link link;
    uint64_t awaited; /* a batch id, or the serial of a publication */
    int32_t writes;
};

/* Asks the node to close a connection. `done` may be null; `is_found` is false after a timeout. */
void mqtt_close_remote(struct shard *shard, int32_t node, const struct mqtt_close_request *request,
                       void (*done)(void *context, bool is_found), void *context);

#endif
