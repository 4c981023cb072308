/* Restores from volume snapshots. The models of the other clients allow no loss of acknowledged
 * records, so this fault gets a cluster of its own, in one seed of four. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_ROLLBACK_H
#define OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_ROLLBACK_H

#include <stdbool.h>
#include <stdint.h>

/* Whether disks were rolled back, so that a log may have two histories. */
extern bool rollback_has_happened;

/* Runs that cluster if the seed has one. No other world may exist. */
void rollback_run(uint64_t seed, bool verbose);

#endif
