/* A scenario in which a broker with late metadata coordinates transactions, groups and queues on
 * topics that it does not know yet. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LATE_LATE_NODE_H
#define OTTLA_TESTS_SIM_CLUSTER_LATE_LATE_NODE_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it in a world of its own. */
void late_node_run(uint64_t seed, bool verbose);

#endif
