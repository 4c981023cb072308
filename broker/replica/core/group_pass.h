/* A periodic pass over all partition groups of a shard, in bounded steps.
 *
 * The first step runs at once, and each further one in a turn of its own. A group that is opened
 * meanwhile may be visited, also for a second time; one that is closed is not. */
#ifndef OTTLA_BROKER_REPLICA_CORE_GROUP_PASS_H
#define OTTLA_BROKER_REPLICA_CORE_GROUP_PASS_H

#include "broker/net/shard.h"

struct group;
struct replicas;

enum group_pass_kind {
    PASS_RETENTION,
    PASS_CLEANER,
    PASS_TIERS,
    PASS_PREFERENCE,
    PASS_SURVEY,
    PASS_KINDS
};

struct group_pass {
    struct shard_task task; /* in a list while the pass runs */
    struct replicas *replicas;
    struct group *next;
    void (*visit)(struct replicas *replicas, struct group *group);
    void (*done)(struct replicas *replicas);
};

/* Starts the pass, unless one of the kind is running. `done` may be null. */
void group_pass_start(struct replicas *replicas, enum group_pass_kind kind,
                      void (*visit)(struct replicas *replicas, struct group *group),
                      void (*done)(struct replicas *replicas));

/* Whether a pass of the kind has further steps. */
bool group_pass_is_running(const struct replicas *replicas, enum group_pass_kind kind);

/* Before the group leaves the shard's index. */
void group_pass_skip(struct replicas *replicas, const struct group *group);

/* Ends all passes, without their `done`. */
void group_pass_cancel_all(struct replicas *replicas);

#endif
