/* Bitnami's variables and paths for TLS and SASL, turned into Kafka's keys. A key that the user has
 * set wins over them. */
#ifndef OTTLA_CLI_CONTAINER_BITNAMI_H
#define OTTLA_CLI_CONTAINER_BITNAMI_H

#include "base/status.h"
#include "cli/container/plan.h"

/* Whether it is one of those variables. */
bool bitnami_has_variable(const char *name);

/* Takes them out of the configuration's environment, and names a mounted kafka_jaas.conf in
 * KAFKA_OPTS. */
void bitnami_take_variables(struct plan *plan);

/* Adds the settings and SCRAM users, if the stack was written for that image. With
 * `writes_clients`, fills the image's empty producer.properties and consumer.properties. Logs the
 * cause of a failure. */
MUST_USE enum status bitnami_derive(struct plan *plan, const struct config *config,
                                    bool writes_clients);

#endif
