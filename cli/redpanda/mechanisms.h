/* Redpanda's sasl_mechanisms and http_authentication as Kafka's SASL mechanisms. */
#ifndef OTTLA_CLI_REDPANDA_MECHANISMS_H
#define OTTLA_CLI_REDPANDA_MECHANISMS_H

#include "broker/config/config.h"
#include "cli/redpanda/broker_keys.h"

/* Enables those that would admit the same clients as in Redpanda, and returns the names of the
 * settings that cannot. `config` has the node's KAFKA_* variables. */
struct strings mechanisms_derive(struct arena *arena, struct props *props,
                                 const struct config *config, struct broker_keys *derived);

#endif
