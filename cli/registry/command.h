/* `ottla schema-registry`: the registry as a process of its own, with Confluent's settings. */
#ifndef OTTLA_CLI_REGISTRY_COMMAND_H
#define OTTLA_CLI_REGISTRY_COMMAND_H

/* words[0] is the command's name. Returns the exit code. */
int registry_command_main(int count, char **words);

#endif
