/* The addresses of ottla.mqtt.listeners. Each takes its login from a Kafka listener. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_ENDPOINT_H
#define OTTLA_FEATURES_MQTT_LISTENER_ENDPOINT_H

#include "features/mqtt/node.h"
#include "broker/security/node_security.h"

struct mqtt_endpoint {
    struct listener listener; /* the name and address, for the acceptor */
    struct listener_security security;
    struct acceptor *acceptor;
    bool is_websocket;
};

/* Sets the node's endpoints, without binding them. False, with a log line, for a bad setting. */
bool mqtt_endpoints_read(struct broker *broker);

#endif
