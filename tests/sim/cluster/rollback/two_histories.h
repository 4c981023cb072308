/* Unclean elections while the other replicas may still run and commit, cut off from the survivor.
 * A log then has two histories at once, which the models of the main run cannot follow. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_TWO_HISTORIES_H
#define OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_TWO_HISTORIES_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it in a world of its own, for one seed of four. */
void two_histories_run(uint64_t seed, bool verbose);

#endif
