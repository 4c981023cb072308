/* The parts of kafka-transactions. */
#ifndef OTTLA_CLI_TOOLS_TRANSACTIONS_TRANSACTIONS_H
#define OTTLA_CLI_TOOLS_TRANSACTIONS_TRANSACTIONS_H

#include "client/admin/transactions.h"
#include "cli/command/columns.h"
#include "cli/command/command.h"

/* A table with these titles, separated by spaces. Kafka ends every cell with a tab, so each row
 * needs one more cell, which is empty. */
struct columns transactions_table(struct arena *arena, const char *titles);

/* Prints the message and the client's last failure on stderr. Returns 1. */
int transactions_error(const struct command *command, const char *message);

/* The sub-command find-hanging. */
int transactions_find_hanging(struct command *command);

#endif
