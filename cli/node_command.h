/* The commands that work on one node's configuration and data directory: ottla server, format,
 * recover and random-uuid. */
#ifndef OTTLA_CLI_NODE_COMMAND_H
#define OTTLA_CLI_NODE_COMMAND_H

#include "client/util/text.h"

#define NODE_COMMAND_SELF_PATH "/proc/self/exe"

/* Runs the whole command line of `ottla`; options may precede the command. Returns the exit code:
 * 0 on success, 1 on failure, 2 for a usage error. */
int node_command_main(int count, char **words, void (*print_help)(const char *command));

/* Whether it is the name of such a command. */
bool node_command_exists(const char *name);

struct config;
struct container_rule;

/* `ottla server` with these values of --override, and in the image with a further rule. */
int node_command_serve(struct strings overrides, bool only_prints, struct container_rule *rule);

/* Sets the level and the format of the log. */
void node_command_configure_log(const struct config *config);

struct node_settings {
    int32_t node_id;
    struct strings roles;
    struct strings directories;
};

/* Loads a node's configuration as `ottla server` would, and changes nothing. `environment` is that
 * of another process, or null for this one's. Prints any error. */
MUST_USE bool node_command_settings(struct arena *arena, const char *file, struct strings overrides,
                                    char *const *environment, struct node_settings *settings);

#endif
