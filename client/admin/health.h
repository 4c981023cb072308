/* Whether a cluster is healthy: every partition has a leader and a full ISR, every broker responds
 * and reports no problem, and every controller follows the active one. */
#ifndef OTTLA_CLIENT_ADMIN_HEALTH_H
#define OTTLA_CLIENT_ADMIN_HEALTH_H

#include "client/admin/cluster.h"
#include "client/metadata.h"
#include "client/util/json.h"

struct partition_counts {
    int32_t all;
    int32_t under_replicated;
    int32_t offline;
};

/* Adds the partitions of a topic. */
void partition_counts_add(struct partition_counts *counts, const struct topic_info *topic);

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

/* The time since the active controller last heard from the node; -1 if it never has. */
int64_t quorum_silence_ms(const struct quorum_description *quorum,
                          const struct quorum_replica *node);

/* A sentence for each voter that is silent or behind. */
struct strings quorum_problems(struct arena *arena, const struct quorum_description *quorum);

/* Asks for the quorum. Sets "healthy" in the report, which is null if all else is well and the user
 * may not describe the cluster, or the client is null. Adds "controller_problems" if there are any.
 * Returns whether the cluster is known to be healthy. */
bool admin_add_health(struct client *client, struct arena *arena, struct partition_counts counts,
                      bool has_healthy_brokers, json_t *report);

#endif
