/* The parts that kafka-share-groups and kafka-streams-groups have in common: each works on the
 * groups of one type. */
#ifndef OTTLA_CLI_TOOLS_CONSUMER_GROUPS_TYPED_H
#define OTTLA_CLI_TOOLS_CONSUMER_GROUPS_TYPED_H

#include "client/admin/streams_groups.h"
#include "cli/command/columns.h"
#include "cli/tools/consumer_groups/actions.h"

struct typed_tool {
    const char *type;   /* as ListGroups names it: "share" */
    const char *states; /* the choices of --list --state */
    const char *views;  /* the options of --describe that exclude each other: "members|state" */
    /* Prints the client's last failure, and returns the exit code. */
    int (*fail)(const struct command *command, bool with_exception);
    bool names_exception; /* if the groups cannot be selected */
};

/* Runs the tool: reports `error` or a usage error that both tools have, connects, and serves
 * --list. For any other action it calls `act` with the sorted groups. Returns the exit code. */
int typed_run(struct command *command, const struct typed_tool *tool, const char *error,
              int (*act)(struct command *command, struct strings groups));

/* Adds the row of --state: group, coordinator, assignor, state, two epochs and member count. `gap`
 * precedes the coordinator's id. */
void typed_add_state(struct arena *arena, struct columns *table,
                     const struct group_description *group, const char *gap);

/* The groups of the tool's type. */
MUST_USE bool typed_listings(struct command *command, const struct typed_tool *tool,
                             struct group_listings *groups);

/* Deletes those of the groups that are among the listings and empty, and prints the outcome.
 * Returns the deleted ones. */
struct strings typed_delete(struct command *command, const struct typed_tool *tool,
                            struct group_listings listings, struct strings groups);

/* kafka-streams-groups --describe. Returns false after a failure of the client, and sets `*code` to
 * 1 if a topology description is missing. */
MUST_USE bool streams_groups_print_views(struct command *command, struct strings groups, int *code);

#endif
