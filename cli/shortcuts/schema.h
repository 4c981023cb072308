/* `ottla schema`, and the registry option that it shares with `produce` and `consume`. */
#ifndef OTTLA_CLI_SHORTCUTS_SCHEMA_H
#define OTTLA_CLI_SHORTCUTS_SCHEMA_H

#include "client/schemas/remote_registry.h"
#include "cli/shortcuts/people.h"

#define PEOPLE_DEFAULT_REGISTRY "http://localhost:9404/registry"
#define OPTION_REGISTRY                                                        \
    {                                                                          \
        "registry", "url",                                                     \
            "The Schema Registry; the default is $OTTLA_SCHEMA_REGISTRY_URL, " \
            "else " PEOPLE_DEFAULT_REGISTRY "."                                \
    }

/* The registry of that option and of command->props. */
struct remote_registry people_registry(struct command *command);

/* words[0] is the command's name. Returns the exit code. */
int people_schema_main(int count, char **words);

#endif
