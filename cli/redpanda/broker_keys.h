/* Redpanda's properties as Ottla's configuration keys. */
#ifndef OTTLA_CLI_REDPANDA_BROKER_KEYS_H
#define OTTLA_CLI_REDPANDA_BROKER_KEYS_H

#include "client/util/props.h"

struct scram_login {
    const char *name; /* null: there is none */
    const char *password;
    const char *mechanism;
};

/* Both may be null. */
struct cluster_users {
    const char *first_user;    /* a super user, from the RP_BOOTSTRAP_USER of an earlier start */
    const char *node_password; /* of REDPANDA_NODE_USER; without it, nodes use RP_BOOTSTRAP_USER */
};

struct broker_keys {
    struct props keys;
    const char *local_server; /* the first Kafka listener, as HOST:PORT for rpk in this container */
    bool is_local_open;       /* it has neither TLS nor SASL */
    struct strings login_listeners;
    bool nodes_log_in;
    bool has_login;
    bool is_restricted; /* by TLS, a login, ACLs or a listener's bound address */
};

struct http_keys {
    bool secures_ports; /* in: a port may get its own TLS and login; else it stays off */
    struct props keys;
    struct props defaults; /* the ports of the services that name none */
    bool needs_admin_login;
};

/* Parses the value of RP_BOOTSTRAP_USER, which may be null. Returns an error message, or null. */
MUST_USE const char *broker_keys_read_user(struct arena *arena, const char *text,
                                           struct scram_login *user);

/* The login that this node uses for others. */
struct scram_login broker_keys_node_login(struct scram_login bootstrap, struct cluster_users users);

/* The login as a value of sasl.jaas.config. */
const char *broker_keys_login_module(struct arena *arena, struct scram_login login);

/* Takes the items of a list below `redpanda.`. */
struct strings broker_keys_take_list(struct arena *arena, struct props *props, const char *list);

/* The seeds other than this node; none if the addresses are invalid. The first seed creates the
 * cluster unless one of the others runs. */
struct strings broker_keys_other_seeds(struct arena *arena, struct props *props, bool *is_first);

/* Takes the properties that it knows. Returns an error message, or null. */
MUST_USE const char *broker_keys_derive(struct arena *arena, struct props *props,
                                        struct scram_login bootstrap, struct cluster_users users,
                                        struct broker_keys *result);

/* The same for the admin port, the registry and the proxy. */
MUST_USE const char *broker_keys_derive_http(struct arena *arena, struct props *props,
                                             struct broker_keys *broker, struct http_keys *http);

#endif
