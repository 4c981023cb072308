/* The findings about a whole node: its disks, memory, certificates and applications. */
#ifndef OTTLA_BROKER_DIAGNOSTICS_NODE_CHECKS_H
#define OTTLA_BROKER_DIAGNOSTICS_NODE_CHECKS_H

#include "broker/diagnostics/findings.h"
#include "broker/net/clients/client_memory.h"

struct broker;

/* Start it zeroed but for the list of `source`. */
struct node_checks {
    struct inspection source;
    uint64_t rejections[CLIENT_KINDS];
    uint64_t rejected_ms[CLIENT_KINDS];
};

/* One pass, whose cost does not depend on what the node stores. On shard 0. */
void node_checks_run(struct node_checks *checks, const struct broker *broker);

#endif
