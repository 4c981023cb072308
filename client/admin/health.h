/* Whether a cluster is healthy: every partition has a leader and a full ISR, and every broker
 * responds and reports no problem. */
#ifndef OTTLA_CLIENT_ADMIN_HEALTH_H
#define OTTLA_CLIENT_ADMIN_HEALTH_H

#include "client/admin/cluster.h"
#include "client/metadata.h"

struct partition_counts {
    int32_t all;
    int32_t under_replicated;
    int32_t offline;
};

/* Adds the partitions of a topic. */
void partition_counts_add(struct partition_counts *counts, const struct topic_info *topic);

/* Whether the partitions allow a healthy cluster. */
bool partition_counts_are_healthy(struct partition_counts counts);

struct broker_health {
    const char *state; /* "up", "fenced" or "unreachable" */
    /* The broker's own verdict. Null also if it is Kafka, or if the user may not describe the
     * cluster. */
    const char *problem;
    bool is_up;
    bool is_healthy;
};

/* Asks the broker, with this timeout for each of two requests. */
struct broker_health admin_broker_health(struct client *client, struct arena *arena,
                                         const struct node_info *node, int32_t timeout_ms);

#endif
