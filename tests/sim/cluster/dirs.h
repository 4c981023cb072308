/* Nodes with three data directories on their one disk, in two of seven seeds: replicas move between
 * the directories, and single directories fail or hang. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_DIRS_H
#define OTTLA_TESTS_SIM_CLUSTER_DIRS_H

#include <stdbool.h>

struct sim_node;

/* Whether the nodes of this run have several directories. */
bool dirs_are_several(void);

/* The data directory that has this file. */
int dirs_index_of(const char *path);

/* Starts or stops the moves and failures. */
void dirs_disturb(bool is_on);

/* Whether a secondary directory of the running node is offline. */
bool dirs_has_offline(const struct sim_node *node);

/* The directory of the running node hangs, until dirs_disturb(false). */
void dirs_hang(struct sim_node *node, int dir);

/* Whether no I/O of this directory completes. A hang ends with the process at the latest. */
bool dirs_is_hung(const struct sim_node *node, int dir);

/* Whether the node or its operator restarts it now, to bring a directory back. Inside the node. */
bool dirs_need_restart(struct sim_node *node);

#endif
