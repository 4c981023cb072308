/* Asks the seeds of a Redpanda node for their cluster's properties, before the broker starts. */
#ifndef OTTLA_CLI_REDPANDA_SEEDS_H
#define OTTLA_CLI_REDPANDA_SEEDS_H

#include "cli/redpanda/cluster_properties.h"

enum seeds_patience {
    SEEDS_ASK_ONCE,
    SEEDS_WAIT_IF_ANY_RUNS, /* for a node that otherwise creates the cluster */
    SEEDS_WAIT,
};

struct seeds_reply {
    bool is_given;
    bool is_secured;
    struct cluster_properties properties;
};

/* `login` may have no name. Returns an error message, also after a signal, or null. */
MUST_USE const char *seeds_ask(struct arena *arena, struct strings seeds, struct scram_login login,
                               enum seeds_patience patience, struct seeds_reply *reply);

#endif
