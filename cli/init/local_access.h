/* A Kafka client and a Schema Registry with the node's own rights, for a thread of the broker. They
 * need no login, HTTP listener or libcurl. */
#ifndef OTTLA_CLI_INIT_LOCAL_ACCESS_H
#define OTTLA_CLI_INIT_LOCAL_ACCESS_H

#include "features/http/api/call.h"
#include "broker/node.h"
#include "client/client.h"
#include "client/provision/registry_access.h"

/* Zero it for each broker. It must outlive the broker, whose connections refer to its listener. */
struct local_access {
    struct http_api_call call; /* the registry's way into the node */
    struct broker *broker;
    struct listener listener;
    char *host;
    struct client_proxy proxy;
    struct client *client;
    struct registry_access registry;
};

/* For a node that serves. False if it advertises no listener. `interrupt_fd` ends every wait. */
MUST_USE bool local_access_open(struct local_access *access, struct broker *broker,
                                int interrupt_fd);
void local_access_close(struct local_access *access);

#endif
