/* The supervisor's HTTP port: /api/v1/faults, /nodes and /leaders. Other requests go to a node. */
#ifndef OTTLA_CLI_DEV_CONTROL_H
#define OTTLA_CLI_DEV_CONTROL_H

#include "cli/dev/cluster.h"

struct event_base;

/* Takes over the cluster's HTTP socket. */
struct dev_control *dev_control_new(struct dev_cluster *cluster, struct event_base *base);

/* Responds to the requests whose wait is over. Call it when a node's state may have changed. */
void dev_control_update(struct dev_control *control);

/* Closes the port. */
void dev_control_free(struct dev_control *control);

#endif
