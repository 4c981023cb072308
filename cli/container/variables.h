/* The environment variables that Kafka images handle in their start scripts: values in files
 * (NAME_FILE), values from commands (NAME_COMMAND) and aliases. */
#ifndef OTTLA_CLI_CONTAINER_VARIABLES_H
#define OTTLA_CLI_CONTAINER_VARIABLES_H

#include "base/status.h"
#include "cli/container/plan.h"

/* The new names of KAFKA_CREATE_TOPICS and its separator, which are not configuration keys. */
#define VARIABLE_TOPICS "OTTLA_CREATE_TOPICS"
#define VARIABLE_TOPICS_SEPARATOR "OTTLA_CREATE_TOPICS_SEPARATOR"

/* Rewrites the process's environment into plain KAFKA_ variables. A second call changes nothing,
 * so a broker that restarts itself runs no command twice. Logs the cause of a failure. */
MUST_USE enum status variables_normalize(struct plan *plan);

/* The value of a variable; null when it is not set or empty. */
const char *variable(const char *name);

/* Sets a variable that is not set or empty; a null value changes nothing. */
void variable_fill(const char *name, const char *value);

/* The names of all variables, null-terminated; setenv invalidates environ itself. */
const char **variable_names(struct plan *plan);

/* The prefix of the image's fixed paths; null outside the image. */
const char *variable_image_root(void);

#endif
