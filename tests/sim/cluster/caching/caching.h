/* Write caching in simulated clusters.
 *
 * In a main run with caching, any nodes may lose their page caches (losses/copies.h). A scenario
 * of its own checks that a power cut of all nodes takes no more than the last second. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CACHING_CACHING_H
#define OTTLA_TESTS_SIM_CLUSTER_CACHING_CACHING_H

#include "tests/sim/cluster/node.h"

/* Whether nodes start with ottla.write.caching=true. */
extern bool caching_is_enabled;

/* Whether the node may lose its page cache now. If so, it counts as having lost it. */
bool caching_lose_tail(struct sim_node *node);

/* Whether the node has lost its page cache, and some replica has not caught up since. */
bool caching_lacks_tail(struct sim_node *node);

/* Runs the scenario. No other world may exist. */
void power_cut_run(uint64_t seed, bool verbose);

#endif
