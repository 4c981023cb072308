/* The plan of an export. Every node derives the same one from the states of all nodes: the latest
 * metadata, and for each partition the replica that Raft would let lead. */
#ifndef OTTLA_CLI_EXPORT_PLAN_H
#define OTTLA_CLI_EXPORT_PLAN_H

#include "cli/export/node_state.h"
#include "cli/export/review.h"

struct plan {
    struct arena *arena;
    const struct config *config;
    struct node_states states;
    struct ints lost_nodes; /* by the operator */

    /* The results. */
    const struct export_state *latest; /* has the most recent metadata */
    struct image *image;               /* of that; the caller frees it */
    struct source_topics topics;       /* that are exported */
    struct review review;
};

struct partition_plan {
    int32_t leader;
    int32_t leader_epoch;                       /* above every term of the partition group */
    const struct export_state_replica *replica; /* the leader's; an empty one if there is none */
    bool may_lack_records;
};

/* Fails if a node has no state and is not named as lost. */
bool plan_export(struct plan *plan);

/* Chooses the leader of a partition. */
struct partition_plan plan_partition(const struct plan *plan, const struct topic_image *topic,
                                     int32_t partition);

/* The end of the records that a replica has in common with the leader, by their leader epochs; -1
 * if its segment files reach beyond that, or it cannot be read. */
int64_t plan_common_end(const struct export_state_replica *leader,
                        const struct export_state_replica *replica);

#endif
