/* The steps that follow the start of a container's broker: it creates the topics of
 * KAFKA_CREATE_TOPICS, and then reports that it is ready to the health check and in the log. */
#ifndef OTTLA_CLI_CONTAINER_STARTUP_H
#define OTTLA_CLI_CONTAINER_STARTUP_H

#include "broker/config/config.h"

struct member;

/* Runs the broker with these steps; returns as broker_run. `health_file` is from health_begin,
 * and `member` is null unless the cluster meets in ZooKeeper. */
int startup_run_broker(const struct config *config, int health_file, struct member *member);

#endif
