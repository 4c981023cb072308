/* A cluster of many nodes: three controllers, and brokers in three racks with two partitions each.
 *
 * A broker is killed, some restart in turn, and a rack loses power. After each event every
 * partition takes a write, and only those that lost their leader have had an election. At the end
 * all replicas have all acknowledged records.
 */
#ifndef OTTLA_TESTS_SIM_CLUSTER_SIZE_LARGE_CLUSTER_H
#define OTTLA_TESTS_SIM_CLUSTER_SIZE_LARGE_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>

enum { LARGE_CLUSTER_MIN_NODES = 12 };

/* Runs it in a new world, with at most NODES_MAX nodes. Returns the acknowledged records. */
uint64_t large_cluster_run(uint64_t seed, int node_count, bool verbose);

#endif
