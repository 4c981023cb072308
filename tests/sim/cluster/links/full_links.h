/* Producers write more than the network carries, and nothing else is wrong.
 *
 * Load alone must cause no election, no fencing and no loss. Nothing may be sent twice, producers
 * with acks=1 must be held back, and a quiet partition must go on. A broker that was down must then
 * catch up over the same network, beside live writes. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LINKS_FULL_LINKS_H
#define OTTLA_TESTS_SIM_CLUSTER_LINKS_FULL_LINKS_H

#include <stdbool.h>
#include <stdint.h>

/* Runs one cluster, and returns the number of acknowledged records. */
uint64_t full_links_run(uint64_t seed, bool verbose);

#endif
