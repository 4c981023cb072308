/* Redpanda's properties as Ottla's configuration keys. */
#ifndef OTTLA_CLI_REDPANDA_BROKER_KEYS_H
#define OTTLA_CLI_REDPANDA_BROKER_KEYS_H

#include "client/util/props.h"

struct broker_keys {
    struct props keys;
    const char *local_server; /* the first Kafka listener, as HOST:PORT for rpk in this container */
    bool is_local_open;       /* it has neither TLS nor SASL */
    const char *user;         /* a value of --add-scram; may be null */
    struct strings other_seeds; /* of a first seed: if one of them runs, the cluster exists */
    bool has_login;
    bool is_restricted; /* by TLS, a login, ACLs or a listener's bound address */
};

struct http_keys {
    bool secures_ports; /* in: a port may get its own TLS and login; else it stays off */
    struct props keys;
    struct props defaults; /* the ports of the services that name none */
    bool needs_admin_login;
};

/* Takes the properties that it knows. `bootstrap_user` is the value of RP_BOOTSTRAP_USER, or null.
 * Returns an error message, or null. */
MUST_USE const char *broker_keys_derive(struct arena *arena, struct props *props,
                                        const char *bootstrap_user, struct broker_keys *result);

/* The same for the admin port, the registry and the proxy. */
MUST_USE const char *broker_keys_derive_http(struct arena *arena, struct props *props,
                                             struct broker_keys *broker, struct http_keys *http);

#endif
