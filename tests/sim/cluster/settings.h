/* How the simulated nodes are configured and formatted. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_SETTINGS_H
#define OTTLA_TESTS_SIM_CLUSTER_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

struct sim_node;

enum { CONTROLLER_PORT = 9093, CONTROLLER_PORTS = 8 };

/* What of a node's settings stays the same for all of its processes. */
void settings_draw(struct sim_node *node);

/* The configuration of its next process. */
void settings_make(struct sim_node *node);

/* The disks of the first `count` nodes are made those of the voters with which a cluster begins; it
 * changes them later. */
void settings_format_first(int count);

/* Its controller is reached elsewhere from its next process on. */
void settings_move(struct sim_node *node);

/* Whether the node is a controller, or may become one. */
bool settings_may_vote(int32_t id);

#endif
