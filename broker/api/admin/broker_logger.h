/* IncrementalAlterConfigs on the BROKER_LOGGER resource (KIP-412). The node has one logger, "root".
 * As in Kafka, a change applies to the node that gets the request, until it restarts. */
#ifndef OTTLA_BROKER_API_ADMIN_BROKER_LOGGER_H
#define OTTLA_BROKER_API_ADMIN_BROKER_LOGGER_H

#include <stdbool.h>

struct request;

/* If all resources of the request are loggers, serves it and returns true. */
bool broker_logger_alter(struct request *request);

#endif
