/* The option --zookeeper, and kafka-acls' --authorizer-properties zookeeper.connect=. */
#ifndef OTTLA_CLI_COMMAND_ZOOKEEPER_H
#define OTTLA_CLI_COMMAND_ZOOKEEPER_H

#include "cli/command/command.h"

/* If one of them is given and *servers is null, sets *servers to the brokers that have registered
 * there, and command->relay for an admin tool. Prints any error. */
MUST_USE bool command_ask_zookeeper(struct command *command, const char **servers);

#endif
