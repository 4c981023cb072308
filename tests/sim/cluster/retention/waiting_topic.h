/* A scenario with ottla.retention.groups under crashes, broken links and leadership transfers. No
 * replica's log start may pass a listed group, and consumed records must be deleted in the end. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_RETENTION_WAITING_TOPIC_H
#define OTTLA_TESTS_SIM_CLUSTER_RETENTION_WAITING_TOPIC_H

#include <stdbool.h>
#include <stdint.h>

/* Runs it for one seed of eight. */
void waiting_topic_run(uint64_t seed, bool verbose);

#endif
