/* The findings about a whole node: its disks, certificates and applications. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_NODE_CHECKS_H
#define OTTLA_BROKER_DIAGNOSTICS_NODE_CHECKS_H

struct broker;

/* One pass, whose cost does not depend on what the node stores. On shard 0. */
void node_checks_run(const struct broker *broker);

#endif
