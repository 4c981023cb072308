/* The planner of self-balancing, drains, rebalances and replication factor changes
 * (docs/internals/metadata.md#the-balancer). It is pure, and the same input gives the same plan. */
#ifndef OTTLA_FEATURES_BALANCE_PLANNER_H
#define OTTLA_FEATURES_BALANCE_PLANNER_H

#include <stdbool.h>
#include <stdint.h>

/* The last two count partitions. */
enum load_kind { LOAD_BYTES, LOAD_WRITES, LOAD_REPLICAS, LOAD_LEADERS, LOAD_KINDS };

enum move_reason {
    MOVE_NONE,
    MOVE_DRAIN,
    MOVE_DEAD,
    MOVE_FACTOR,
    MOVE_RACKS, /* from here on, a move is optional */
    MOVE_DISK,
    MOVE_LOAD, /* plus an enum load_kind */
    MOVE_REASONS = MOVE_LOAD + LOAD_KINDS
};

enum plan_scope {
    PLAN_REQUIRED,  /* only drains, dead brokers and replication factors */
    PLAN_TRIGGER,   /* also the imbalances that start a rebalance */
    PLAN_REBALANCE, /* also those of a quarter of that size */
};

enum { PLAN_DISK_MARGIN_PERCENT = 5 };

struct plan_broker {
    int32_t id;
    int32_t rack; /* equal for the brokers of a rack; -1: the broker is not registered */
    bool is_down;
    bool is_cordoned;
    bool is_demoted;
    enum move_reason eviction; /* MOVE_DRAIN or MOVE_DEAD if it loses all replicas */
    double disk_bytes;         /* 0: unknown */
    double spare_bytes;   /* of its disk beyond the limit of its logs, which is disk_bytes then */
    double foreign_bytes; /* used on the disk, but not by replicas */

    /* Results */
    double used_bytes;
    double load[LOAD_KINDS];
    double rack_min; /* private: the lowest load in its rack, at the start of a pass */
};

/* A partition group. Its replicas are indexes of brokers. */
struct plan_group {
    const int32_t *current; /* during a reassignment, the target of that */
    int32_t current_count;
    int32_t factor; /* the required number of replicas */
    int32_t partitions;
    double bytes;     /* of one replica */
    double writes;    /* bytes a second */
    bool is_pinned;   /* it makes no optional move */
    uint64_t avoided; /* plan_broker_bit of the brokers that a move for load must not add */
    const int32_t *rack_ranks; /* for each broker, 0 in the preferred rack; null: all are 0 */
    int32_t wanted; /* it is raised to so many replicas, as far as brokers and disks allow */

    /* Results */
    int32_t *target; /* the caller provides max(current_count, factor, wanted) elements */
    int32_t target_count;
    int32_t missing;         /* required replicas for which no broker is left */
    int32_t full_broker;     /* the index of one whose disk holds up its raise; or -1 */
    enum move_reason reason; /* MOVE_NONE: the target equals `current` */
    double weight[LOAD_KINDS];
};

struct plan {
    struct plan_broker *brokers;
    int32_t broker_count;
    struct plan_group *groups;
    int32_t group_count;
    int32_t threshold_percent;
    int32_t disk_percent;
    double min_bytes;
    bool leaves_cordoned; /* a required move also replaces the replicas on cordoned brokers */

    /* Result: the indexes of the moving groups, in the order in which they should start, because a
     * move may be useful only after earlier ones. The caller provides group_count elements. */
    int32_t *moves;
    int32_t move_count;
    int64_t work; /* private */
};

/* Sets all results, whatever they were. A plan adds no replica to a broker that is down, cordoned
 * or evicted, and a partition group that has one there makes no optional move. The plan of a large
 * cluster may have only the first optional moves. */
void plan_make(struct plan *plan, enum plan_scope scope);

/* Whether the target has several replicas, and one rack has a majority of them. */
bool plan_has_rack_majority(const struct plan *plan, const struct plan_group *group);

/* Brokers may share a bit, which only makes a plan more cautious. */
static inline uint64_t plan_broker_bit(int32_t id)
{
    return (uint64_t)1 << ((uint32_t)id % 64);
}

#endif
