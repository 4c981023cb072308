/* The settings that Kafka images derive for a broker: ids and listeners. docs/reference/image.md
 * lists the rules. */
#ifndef OTTLA_CLI_CONTAINER_RULES_H
#define OTTLA_CLI_CONTAINER_RULES_H

#include <stdbool.h>

#include "cli/container/plan.h"

/* Adds the derived settings to a plan that has its data directory. */
void rules_derive(struct plan *plan, const struct config *config);

/* Whether the settings name voters or bootstrap servers. */
bool rules_has_quorum(const struct config *config);

/* Whether the node is a controller and no setting names another one. */
bool rules_is_only_controller(const struct config *config);

#endif
