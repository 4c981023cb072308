/* The terms that `redpanda start` shares with the HTTP listener, its admin port. */
#ifndef OTTLA_FEATURES_HTTP_REDPANDA_H
#define OTTLA_FEATURES_HTTP_REDPANDA_H

/* Calls without a login run as this SCRAM user, and only while it exists. `redpanda start` creates
 * it with a new cluster that is open, so neither an upgrade nor a new node opens an existing one. A
 * node with admin_api_require_auth deletes it, and runs only the health overview under its name. */
#define REDPANDA_ADMIN_USER "__redpanda_admin"

/* The SCRAM user as which the nodes of a secured cluster log in to each other. */
#define REDPANDA_NODE_USER "__redpanda_node"

#define REDPANDA_HEALTH_PATH "/v1/cluster/health_overview"
#define REDPANDA_USERS_PATH "/v1/security/users"

/* With a port's number, the listener name that has the TLS and the login of that port. */
#define REDPANDA_LISTENER_PREFIX "REDPANDA_HTTP_"

enum redpanda_admin {
    REDPANDA_ADMIN_OFF,
    REDPANDA_ADMIN_CLOSED,      /* all calls have the access rules of the HTTP API */
    REDPANDA_ADMIN_OPEN_HEALTH, /* the health overview needs no login */
    REDPANDA_ADMIN_OPEN,
};

#endif
