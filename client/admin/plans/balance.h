/* Plans reassignments that drain brokers or even out their load, without any request.
 *
 * The load of a broker is its number of partitions. A plan keeps each replication factor, adds no
 * replica to a fenced or cordoned broker, and moves the partitions of a partition group together.
 * Brokers without a rack count as one rack. The same input gives the same plan. */
#ifndef OTTLA_CLIENT_ADMIN_PLANS_BALANCE_H
#define OTTLA_CLIENT_ADMIN_PLANS_BALANCE_H

#include "client/admin/partitions.h"

struct placed_broker {
    int32_t id;
    const char *rack; /* null: none */
    bool is_fenced;
    bool is_cordoned;
};

/* A partition group. Neither list is empty; a replica may be on an unregistered broker. */
struct placed_group {
    const char *topic;
    struct ints partitions;
    struct ints replicas;
};

struct cluster_placement {
    struct {
        struct placed_broker *items;
        int32_t count;
    } brokers;
    struct {
        struct placed_group *items;
        int32_t count;
    } groups;
};

struct planned_move {
    struct topic_partition key;
    struct ints current;
    struct ints replicas;
};

/* The partitions whose replica list changes, sorted. */
struct planned_moves {
    struct planned_move *items;
    int32_t count;
};

/* Replaces the replicas on these brokers, each by the least loaded broker in the racks that the
 * partition uses least. Such a partition also leaves cordoned and unregistered brokers, because the
 * controller rejects a target with one. Fails for an unknown broker, or if too few remain. */
MUST_USE struct failure admin_plan_drain(struct arena *arena,
                                         const struct cluster_placement *placement,
                                         struct ints brokers, struct planned_moves *moves);

/* Evens out replicas, then preferred leaders, until no single step improves them. No partition ends
 * in fewer racks. One with a replica on a fenced, cordoned or unregistered broker is not moved. */
struct planned_moves admin_plan_rebalance(struct arena *arena,
                                          const struct cluster_placement *placement);

#endif
