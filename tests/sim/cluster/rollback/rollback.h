/* Restores all nodes from volume snapshots of different ages. Their logs then have several
 * histories at once, which the models of the main run cannot follow. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_ROLLBACK_H
#define OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_ROLLBACK_H

#include <stdbool.h>
#include <stdint.h>

/* Whether disks were rolled back, so that a log may have two histories. */
extern bool rollback_has_happened;

/* Runs it for one seed of four. No other world may exist. */
void rollback_run(uint64_t seed, bool verbose);

#endif
