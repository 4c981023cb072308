/* The operator who requests unclean elections, as `ottla cluster recover --accept-loss` does.
 *
 * It waits until all nodes are back, so no election may pass over a record that a replica has. And
 * it helps only where faults have destroyed half of the copies: elsewhere the cluster must recover
 * by itself. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LOSSES_ELECTOR_H
#define OTTLA_TESTS_SIM_CLUSTER_LOSSES_ELECTOR_H

#include <stdbool.h>

/* From now on it acts whenever no fault is injected. */
void elector_start(void);

/* Requests elections for all partitions, whichever nodes are back, unless one is in flight. */
void elector_elect_all(void);

/* Whether it has requested an election in this run. */
bool elector_has_acted(void);

/* Forgets the run. */
void elector_end(void);

#endif
