/* The parts that the handlers of consumer instances share. */
#ifndef OTTLA_FEATURES_REST_PROXY_V2_CONSUMERS_H
#define OTTLA_FEATURES_REST_PROXY_V2_CONSUMERS_H

#include "client/admin/partitions.h"
#include "features/rest_proxy/v2/instances.h"

/* The topic and the partition of an object with these members. The caller needs Read on it. */
struct topic_partition v2_partition_of(struct rest_exchange *exchange, const struct doc *object,
                                       const char *members);

/* Those of a body {"partitions": [...]}, sorted. */
struct topic_partitions v2_partitions_of_body(struct rest_exchange *exchange);

/* Subscribes the exchange's instance to the sorted topics, or to a pattern that may be null. */
void v2_set_subscription(struct rest_exchange *exchange, struct strings topics,
                         const char *pattern);

#endif
