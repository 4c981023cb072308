/* A scenario for the limit of a disk: a topic loses records to it, and then becomes kept while a
 * broker is down. From then on, no replica's start may move. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_RETENTION_LIMITED_DISK_H
#define OTTLA_TESTS_SIM_CLUSTER_RETENTION_LIMITED_DISK_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it for some seeds. */
void limited_disk_run(uint64_t seed, bool verbose);

#endif
