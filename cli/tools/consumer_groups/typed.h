/* The parts that kafka-share-groups and kafka-streams-groups have in common: each works on the
 * groups of one type. */
#ifndef OTTLA_CLI_TOOLS_CONSUMER_GROUPS_TYPED_H
#define OTTLA_CLI_TOOLS_CONSUMER_GROUPS_TYPED_H

#include "cli/admin/streams_groups.h"
#include "cli/tools/consumer_groups/actions.h"

struct typed_tool {
    const char *type;   /* as ListGroups names it: "share" */
    const char *states; /* the choices of --list --state */
    const char *views;  /* the options of --describe that exclude each other: "members|state" */
    /* Prints the client's last failure, and returns the exit code. */
    int (*fail)(const struct command *command, bool with_exception);
};

/* The usage errors that both tools have. Returns a message, or null. */
const char *typed_check_options(const struct command *command, const struct typed_tool *tool);

/* --list. Returns the exit code. */
int typed_list(struct command *command, const struct typed_tool *tool);

/* The groups of the tool's type. */
MUST_USE bool typed_listings(struct command *command, const struct typed_tool *tool,
                             struct group_listings *groups);

/* The sorted groups of --group or --all-groups. */
MUST_USE bool typed_select(struct command *command, const struct typed_tool *tool,
                           struct strings *groups);

/* Deletes those of the groups that are among the listings and empty, and prints the outcome.
 * Returns the deleted ones. */
struct strings typed_delete(struct command *command, const struct typed_tool *tool,
                            struct group_listings listings, struct strings groups);

/* kafka-streams-groups --describe. Returns false after a failure of the client, and sets `*code` to
 * 1 if a topology description is missing. */
MUST_USE bool streams_groups_print_view(struct command *command, const char *group, int *code);

#endif
