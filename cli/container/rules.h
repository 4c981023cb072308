/* The settings that Kafka images derive for a broker: ids, listeners, and their treatment of
 * ZooKeeper-era keys. docs/docker.md lists the rules. */
#ifndef OTTLA_CLI_CONTAINER_RULES_H
#define OTTLA_CLI_CONTAINER_RULES_H

#include <stdbool.h>

#include "base/status.h"
#include "cli/container/plan.h"

/* Adds the derived settings to a plan that has its data directory. */
void rules_derive(struct plan *plan, const struct config *config);

/* Warns when zookeeper.connect is the node's only link to other brokers. STATUS_INVALID, logged,
 * when the settings show that there are others. */
MUST_USE enum status rules_check_zookeeper(struct plan *plan, const struct config *config);

/* Whether the node is a controller and no setting names another one. */
bool rules_is_only_controller(const struct config *config);

#endif
