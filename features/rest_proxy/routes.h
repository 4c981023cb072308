/* The routes of the REST Proxy, and their handlers. */
#ifndef OTTLA_FEATURES_REST_PROXY_ROUTES_H
#define OTTLA_FEATURES_REST_PROXY_ROUTES_H

#include "features/rest_proxy/exchange.h"

#define REST_RECORD_TYPES \
    "application/vnd.kafka.FORMAT.v2+json, with binary, json, avro, protobuf or jsonschema"

/* Reads the URL into the exchange, and checks that the caller may use the route. */
rest_handler *rest_route(struct rest_exchange *exchange);

/* v2/ */
rest_handler v2_root, v2_brokers, v2_topics, v2_topic, v2_partitions, v2_partition, v2_log_offsets;
rest_handler v2_create_instance, v2_delete_instance, v2_subscribe, v2_subscription, v2_unsubscribe;
rest_handler v2_assign, v2_assignment, v2_read, v2_read_topic, v2_read_partition;
rest_handler v2_produce, v2_commit, v2_committed, v2_seek, v2_seek_to_beginning, v2_seek_to_end;

/* v3/. Those with a plural name serve a list, or the one item that the path names. */
rest_handler v3_clusters, v3_brokers, v3_topics, v3_partitions, v3_replicas, v3_configs;
rest_handler v3_acls, v3_groups, v3_reassignments, v3_broker_replicas;
rest_handler v3_produce, v3_create_topic, v3_grow_topic, v3_delete_topic;
rest_handler v3_set_config, v3_delete_config, v3_alter_configs;

#endif
