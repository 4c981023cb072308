/* The fault "reachable but late": a node hears the active controller and serves its partitions, but
 * its metadata stands still or advances too slowly. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LATE_LATENESS_H
#define OTTLA_TESTS_SIM_CLUSTER_LATE_LATENESS_H

#include <stdbool.h>
#include <stdint.h>

struct sim_node;

enum lateness_kind {
    LATE_LOG,     /* the entries of the metadata log do not arrive */
    LATE_UNAWARE, /* nor does its commit index, so only the controller sees the lag */
    LATE_ROUNDS,  /* they arrive, and do not reach the shards */
    LATENESS_KINDS
};

/* Of one node. It outlasts a restart. */
struct lateness {
    enum lateness_kind kind;
    bool trickles; /* one entry or round gets through in each second */
    uint64_t until_ns;
    uint64_t next_step_ns;
};

/* Makes the node late for so long. */
void lateness_begin(struct sim_node *node, enum lateness_kind kind, bool trickles, uint64_t ms);

/* Ends that early. */
void lateness_end(struct sim_node *node);

/* Whether the fault lasts. */
bool lateness_holds(const struct sim_node *node);

#endif
