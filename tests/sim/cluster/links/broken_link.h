/* A lasting broken link in clusters of every shape, among them controllers that must not connect to
 * brokers. Every broker must name the same working leaders, and nothing may flap. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_LINKS_BROKEN_LINK_H
#define OTTLA_TESTS_SIM_CLUSTER_LINKS_BROKEN_LINK_H

#include <stdbool.h>
#include <stdint.h>

/* Runs the scenario in a world of its own, for every fifth seed or so. */
void broken_link_run(uint64_t seed, bool verbose);

/* Cuts the path between two random nodes, in one direction or both, until network_heal. */
void broken_link_cut(void);

#endif
