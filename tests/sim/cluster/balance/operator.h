/* In a run with self-balancing, an operator takes the mover's place: it drains, uncordons,
 * rebalances, pauses, cancels and changes the work topic's replication factor. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_BALANCE_OPERATOR_H
#define OTTLA_TESTS_SIM_CLUSTER_BALANCE_OPERATOR_H

#include <stdbool.h>
#include <stdint.h>

enum { OPERATOR_SETTINGS = 6 };

struct client;

extern bool operator_is_enabled;

/* Writes the node's balancing settings, and returns their number. */
int operator_settings(int32_t node, const char **overrides);

/* The operator's turn. After the faults it lifts the pause and the cordons, and restores the
 * replication factor; it is done when the plan is empty. */
void operator_next(struct client *client);

/* Whether, in the active controller's image, nothing moves, no replica is on a node that is away,
 * and each partition group is in as many racks as possible. */
bool operator_is_settled(void);

#endif
