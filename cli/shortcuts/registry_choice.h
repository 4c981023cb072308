/* Chooses the Schema Registry of a command. The default one is on this machine, and serves only the
 * cluster that it belongs to. */
#ifndef OTTLA_CLI_SHORTCUTS_REGISTRY_CHOICE_H
#define OTTLA_CLI_SHORTCUTS_REGISTRY_CHOICE_H

#include "cli/command/command.h"
#include "client/schemas/remote_registry.h"

#define PEOPLE_DEFAULT_REGISTRY "http://localhost:9404/registry"
#define OPTION_REGISTRY                                                 \
    {"registry", "url",                                                 \
     "The Schema Registry; the default is $OTTLA_SCHEMA_REGISTRY_URL, " \
     "else " PEOPLE_DEFAULT_REGISTRY " if that belongs to the named cluster."}

/* The registry of that option and of command->props. */
struct remote_registry people_registry(struct command *command);

/* Whether no registry is named, although the brokers are not the default ones. */
bool people_registry_is_a_guess(struct command *command);

/* For such a guess, asks the registry and command->client for their cluster ids. Unless they are
 * equal, it sets the registry's `error` and returns false. */
bool people_check_registry(struct command *command, struct remote_registry *registry);

#endif
