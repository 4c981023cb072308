/* A process that runs only the Schema Registry or the REST Proxy. Confluent's two programs share
 * the form of their variables, and the keys of listeners, TLS, logins and CORS. */
#ifndef OTTLA_CLI_SERVICE_PROCESS_H
#define OTTLA_CLI_SERVICE_PROCESS_H

#include "features/http/standalone.h"
#include "cli/service/login.h"
#include "client/config.h"

struct service_process;

struct service_kind {
    enum http_service service;
    const struct http_api *api;
    const char *log;
    const char *usage;
    const char *variable_prefix;
    const char *options_variable; /* has the JVM's options */
    const char *default_port;
    const char *open_risk; /* what anyone can do on a port without a login */
    /* Reads its own keys, and sets `client` and `http.service`. Returns an error message, or null.
     * With neither an error nor a service, a signal has ended the start. */
    const char *(*open)(struct service_process *process);
};

struct service_process {
    const struct service_kind *kind;
    struct arena arena;
    struct props props;
    struct client_config client;
    bool lends_client; /* the service does not free the client's TLS and SASL state */
    struct service_login login;
    struct http_standalone http;
    struct address first; /* listener */
};

/* The trimmed value of a key, or the fallback if it is not set or empty. */
const char *service_take(struct service_process *process, const char *key, const char *fallback);

/* Reads `client` from the keys below the prefixes (see props_below). Without bootstrap.servers, it
 * waits for brokers in the ZooKeeper that `zookeeper_key` names; after a signal, `client` then has
 * no servers. Returns an error message, or null. */
MUST_USE const char *service_read_client(struct service_process *process,
                                         const char *const *prefixes, const char *zookeeper_key,
                                         const char *client_id);

/* Runs the command, whose name is words[0]. Returns the exit code. */
int service_main(const struct service_kind *kind, int count, char **words);

#endif
