/* redpanda.yaml: reading it, and `rpk redpanda config set`. */
#ifndef OTTLA_CLI_REDPANDA_CONFIG_FILE_H
#define OTTLA_CLI_REDPANDA_CONFIG_FILE_H

#include "client/util/props.h"

/* Adds the settings of the file that `path` names, or else of the usual one, and those of the
 * .bootstrap.yaml beside it. Returns an error message, or null. */
MUST_USE const char *redpanda_files_read(struct arena *arena, const char *path,
                                         struct props *props);

/* The words follow `config set`. Returns the exit code. */
int redpanda_config_set(struct arena *arena, struct strings words);

#endif
