/* Redpanda's cluster properties, which each node keeps on its volume and gets from its seeds. */
#ifndef OTTLA_CLI_REDPANDA_CLUSTER_PROPERTIES_H
#define OTTLA_CLI_REDPANDA_CLUSTER_PROPERTIES_H

#include "cli/redpanda/broker_keys.h"

struct cluster_properties {
    int64_t generation;  /* rises with each change; 0: they are unknown */
    struct props values; /* line feeds separate the items of a list */
    struct cluster_users users;
};

/* The JSON text for the volume and for other nodes. */
const char *cluster_properties_format(struct arena *arena, const struct cluster_properties *all);

/* False if the text is not of that form. */
MUST_USE bool cluster_properties_parse(struct arena *arena, struct view text,
                                       struct cluster_properties *all);

/* Reads them from a data directory, which may have none. Returns an error message, or null. */
MUST_USE const char *cluster_properties_load(struct arena *arena, const char *directory,
                                             struct cluster_properties *all);

/* Writes the text durably, unless the directory has it. Returns an error message, or null. */
MUST_USE const char *cluster_properties_save(struct arena *arena, const char *directory,
                                             const char *text);

/* Adds the values of another node. Those of the higher generation win. */
void cluster_properties_merge(struct arena *arena, struct cluster_properties *all,
                              const struct cluster_properties *other);

/* Takes the cluster properties among a node's settings, and completes the settings with the others.
 * A node that `joins` may not change who gets in or how long records stay. Returns an error
 * message, or null. */
MUST_USE const char *cluster_properties_apply(struct arena *arena, struct cluster_properties *all,
                                              bool joins, struct props *settings);

#endif
