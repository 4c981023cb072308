/* The disk reports a write as done, but does not store it, or stores it in another place. The page
 * cache hides that until the node restarts. bit_flips.c chooses the node, and scrubs it after. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CORRUPTION_LOST_WRITES_H
#define OTTLA_TESTS_SIM_CLUSTER_CORRUPTION_LOST_WRITES_H

struct sim_node;

/* It hits one of the node's next writes. */
void lost_writes_begin(struct sim_node *node);

/* Restarts the node, with the files as the disk has them. */
void lost_writes_reveal(struct sim_node *node);

#endif
