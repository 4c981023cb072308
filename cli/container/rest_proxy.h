/* confluent-local runs the REST Proxy beside the broker, and gives it KAFKA_REST_ variables. */
#ifndef OTTLA_CLI_CONTAINER_REST_PROXY_H
#define OTTLA_CLI_CONTAINER_REST_PROXY_H

#include "cli/container/plan.h"

/* Turns those variables into the keys of the broker's own proxy. */
void rest_proxy_take_variables(struct plan *plan);

#endif
