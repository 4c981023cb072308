/* The actions of kafka-consumer-groups. Each returns the exit code. */
#ifndef OTTLA_CLI_TOOLS_CONSUMER_GROUPS_ACTIONS_H
#define OTTLA_CLI_TOOLS_CONSUMER_GROUPS_ACTIONS_H

#include "cli/command/command.h"

/* --describe, --reset-offsets and --delete-offsets for the selected groups, which are sorted. */
int consumer_groups_describe(struct command *command, struct strings groups);
int consumer_groups_reset(struct command *command, struct strings groups);
int consumer_groups_delete_offsets(struct command *command, struct strings groups);

/* Kafka's tool exits with 0 after an error from a broker, and scripts depend on that. This is 1
 * only if the client's last failure shows that the cluster could not be reached. */
int consumer_groups_exit_code(const struct command *command);

/* Prints the client's last failure as Kafka's tool does, and returns the exit code. */
int consumer_groups_fail(const struct command *command, bool with_exception);

#endif
