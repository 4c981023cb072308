/* The subcommands of `ottla cluster` and `ottla topic` that move replicas or leaderships. */
#ifndef OTTLA_CLI_SHORTCUTS_BALANCE_H
#define OTTLA_CLI_SHORTCUTS_BALANCE_H

#include "cli/command/command.h"

#define DEMOTED_KEY "ottla.leader.demoted.brokers"

/* Each returns the exit code. */
int people_balance(struct command *command);
int people_demote(struct command *command);
int people_promote(struct command *command);
int people_drain(struct command *command);
int people_rebalance(struct command *command);
int people_uncordon(struct command *command);

/* Changes the replication factor with a connected client, and waits unless --no-wait is given. */
int people_replicate(struct command *command, const char *topic, int32_t factor);

#endif
