/* The SASL mechanisms of one listener. */
#ifndef OTTLA_BROKER_SECURITY_SASL_LISTENER_H
#define OTTLA_BROKER_SECURITY_SASL_LISTENER_H

#include "broker/config/config.h"
#include "security/sasl.h"

struct credentials;

struct sasl_listener {
    struct sasl_provider *servers[SASL_MECHANISM_COUNT]; /* null: not enabled */
    int64_t max_session_ms[SASL_MECHANISM_COUNT];        /* connections.max.reauth.ms; 0: none */
};

/* Opens those of sasl.enabled.mechanisms. Null on a failure, whose text names the key and the
 * cause. The credentials must outlive the result. */
struct sasl_listener *sasl_listener_open(const struct config *config, struct view name,
                                         struct credentials *credentials,
                                         struct security_failure *failure);

/* Null is allowed. */
void sasl_listener_free(struct sasl_listener *listener);

/* The server side of a new login; null if the mechanism is not enabled. Safe from every thread. */
struct sasl_exchange *sasl_listener_begin(const struct sasl_listener *listener,
                                          enum sasl_mechanism mechanism);

/* The client side with which this node logs in to the listener of that name on other nodes, by the
 * mechanism that `key` names. Null on a failure. */
struct sasl_provider *sasl_node_login_open(const struct config *config, struct view name,
                                           enum config_key key, struct credentials *credentials,
                                           enum sasl_mechanism *mechanism,
                                           struct security_failure *failure);

#endif
