/* A cluster that loses most replicas of its partitions, and continues by unclean elections. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_LOST_MAJORITY_H
#define OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_LOST_MAJORITY_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it in a world of its own, for one seed of four. */
void lost_majority_run(uint64_t seed, bool verbose);

#endif
