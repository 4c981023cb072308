/* `redpanda start`: runs a broker from the flags and files of a stack written for Redpanda. */
#ifndef OTTLA_CLI_REDPANDA_START_H
#define OTTLA_CLI_REDPANDA_START_H

#include "client/util/text.h"

/* The words follow `start`. Returns the exit code. */
int redpanda_start(struct arena *arena, struct strings words);

/* Where a broker that was started in this container listens; null if none was. *is_open says that
 * the listener has neither TLS nor SASL. */
const char *redpanda_local_server(struct arena *arena, bool *is_open);

#endif
