/* The start of a container's broker: it creates what the init folder and KAFKA_CREATE_TOPICS
 * declare, and then reports that it is ready to the health check and in the log. */
#ifndef OTTLA_CLI_CONTAINER_STARTUP_H
#define OTTLA_CLI_CONTAINER_STARTUP_H

#include "cli/container/plan.h"
#include "client/provision/manifest.h"

struct member;

/* Reads those and ottla.init.file into the plan's arena. An error is logged. */
MUST_USE bool startup_load_manifest(struct plan *plan, const struct config *config,
                                    struct manifest *manifest);

/* Runs the broker with these steps; returns as broker_run. `health_file` is from health_begin,
 * and `member` is null unless the cluster meets in ZooKeeper. */
int startup_run_broker(const struct plan *plan, const struct config *config,
                       const struct manifest *manifest, int health_file, struct member *member);

#endif
