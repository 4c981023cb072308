/* SCRAM users that a stack creates with `kafka-configs --zookeeper` in the broker's container,
 * before the broker starts. They wait in a file until the data directory is formatted. */
#ifndef OTTLA_CLI_CONTAINER_EARLY_USERS_H
#define OTTLA_CLI_CONTAINER_EARLY_USERS_H

#include <stdbool.h>

#include "base/status.h"

struct plan;

/* Whether this is a broker's container in which the broker has not started. */
bool early_users_are_possible(void);

/* Stores one value of --add-scram. False, with errno, on a failure. */
MUST_USE bool early_users_add(const char *credential);

/* Moves the stored values to the plan. */
void early_users_take(struct plan *plan);

#endif
