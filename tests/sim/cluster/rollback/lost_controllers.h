/* A cluster that loses most or all of its controllers, and continues by `ottla recover`. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_LOST_CONTROLLERS_H
#define OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_LOST_CONTROLLERS_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it in a world of its own, for one seed of four. */
void lost_controllers_run(uint64_t seed, bool verbose);

#endif
