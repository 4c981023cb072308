/* Write caching in simulated clusters.
 *
 * In a main run with caching, any nodes may lose their page caches (losses/copies.h). */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CACHING_CACHING_H
#define OTTLA_TESTS_SIM_CLUSTER_CACHING_CACHING_H

#include "tests/sim/cluster/node.h"

/* Whether nodes start with ottla.write.caching=true. */
extern bool caching_is_enabled;

/* Whether the node may lose its page cache now. If so, it counts as having lost it. */
bool caching_lose_tail(struct sim_node *node);

/* Whether the node has lost its page cache, and some replica has not caught up since. */
bool caching_lacks_tail(struct sim_node *node);

/* Until the first fault, every cached entry must be synced within flush.ms. */
void caching_watch_syncs(void);

#endif
