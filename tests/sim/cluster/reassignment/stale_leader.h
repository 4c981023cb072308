/* The scenario of leaders whose metadata has missed a reassignment or its cancellation. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_REASSIGNMENT_STALE_LEADER_H
#define OTTLA_TESTS_SIM_CLUSTER_REASSIGNMENT_STALE_LEADER_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it for one of four seeds, or with `is_forced` for any. */
void stale_leader_run(uint64_t seed, bool is_forced, bool verbose);

#endif
