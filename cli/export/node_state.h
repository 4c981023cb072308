/* The state of a stopped node (protocol/schemas/export.schema): its metadata, and how far each of
 * its replicas reaches. The same data always gives the same bytes. */
#ifndef OTTLA_CLI_EXPORT_NODE_STATE_H
#define OTTLA_CLI_EXPORT_NODE_STATE_H

#include "cli/export/source.h"

struct node_states {
    struct export_state *items; /* by file name */
    int32_t count;
    uint32_t checksum; /* of all */
};

/* Checks every replica, and adds it to source->state. One that fails is marked as unreadable. */
void node_state_survey(struct source *source);

/* Writes DIRECTORY/node-ID.state, durably. */
bool node_state_save(const struct export_state *state, const char *directory);

/* Reads the states in a directory. They must be of the same cluster as `own`, and include it. */
bool node_states_load(struct arena *arena, const char *directory, const struct export_state *own,
                      struct node_states *states);

/* The state of a node, and a replica of a state; null if there is none. */
const struct export_state *node_states_find(struct node_states states, int32_t node_id);
const struct export_state_replica *node_state_replica(const struct export_state *state,
                                                      struct uuid topic_id, int32_t partition);

#endif
