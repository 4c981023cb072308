/* The node processes of a dev cluster. */
#ifndef OTTLA_CLI_DEV_NODES_H
#define OTTLA_CLI_DEV_NODES_H

#include "cli/dev/cluster.h"
#include "client/util/json.h"

/* Starts a stopped node. If that fails, it prints the error and the node stays stopped. */
void dev_node_start(struct dev_cluster *cluster, struct dev_node *node);

/* Sends SIGTERM, SIGKILL, SIGSTOP or SIGCONT to a node that has a process. */
void dev_node_signal(struct dev_node *node, int signal_number);

/* Updates the states after SIGCHLD or when the ready pipe is readable. The end of the log of a node
 * that has ended by itself goes to stderr. */
void dev_nodes_update(struct dev_cluster *cluster);

/* The number of nodes in that state. */
int dev_nodes_count(const struct dev_cluster *cluster, enum node_state state);

/* Ends all nodes, and waits for them. */
void dev_nodes_end(struct dev_cluster *cluster);

/* Prints the end of the node's log on stderr. */
void dev_node_print_log(const struct dev_node *node);

/* New JSON values for one node, and for all. */
json_t *dev_node_json(const struct dev_node *node);
json_t *dev_nodes_json(const struct dev_cluster *cluster);

#endif
