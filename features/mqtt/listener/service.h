/* The life cycle of MQTT in a node, in the order of these functions. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_SERVICE_H
#define OTTLA_FEATURES_MQTT_LISTENER_SERVICE_H

#include "broker/net/shard.h"

struct service_memory;

/* Reads the settings and sets broker->mqtt. Logs the cause of a failure. */
MUST_USE enum status mqtt_configure(struct broker *broker, struct service_memory *memory);

/* Binds the listeners, once the shards exist. */
MUST_USE enum status mqtt_bind(struct broker *broker);

/* Accepts connections. On shard 0. */
void mqtt_start(struct broker *broker);

/* Closes the shard's connections. True once all shards have saved their sessions. */
bool mqtt_drain(struct shard *shard);

/* Fails all that still waits. */
void mqtt_stop(struct shard *shard);

/* After the last callback of all shards, while their event loops still exist. */
void mqtt_free(struct broker *broker);

#endif
