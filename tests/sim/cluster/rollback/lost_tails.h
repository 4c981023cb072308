/* A cluster whose groups read a log that loses its tail. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_LOST_TAILS_H
#define OTTLA_TESTS_SIM_CLUSTER_ROLLBACK_LOST_TAILS_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it, for any seed. */
void lost_tails_run(uint64_t seed, bool verbose);

#endif
