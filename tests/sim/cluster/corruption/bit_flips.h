/* Flips bits in the segment files of one node at a time, and scrubs that node until it is clean.
 * Until then no other node loses data, so a good copy and a quorum always remain. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CORRUPTION_BIT_FLIPS_H
#define OTTLA_TESTS_SIM_CLUSTER_CORRUPTION_BIT_FLIPS_H

#include <stdbool.h>

/* Starts the flips. They end when the clients stop. */
void bit_flips_start(void);

/* Whether no node has a flipped bit, or is still recovering from one. */
bool bit_flips_are_repaired(void);

struct sim_node;

/* A running node finds no corruption without a flip; a repair would hide its cause. */
void bit_flips_check(const struct sim_node *node);

#endif
