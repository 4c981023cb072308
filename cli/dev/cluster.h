/* The state of `ottla dev`. Its process, the supervisor, has one thread, so it can fork the nodes
 * without an exec. They inherit their configuration, the manifest and the fault table, and no other
 * way exists to give a node that table. */
#ifndef OTTLA_CLI_DEV_CLUSTER_H
#define OTTLA_CLI_DEV_CLUSTER_H

#include <sys/types.h>

#include "client/provision/manifest.h"

#define DEV_HOST "127.0.0.1"

enum { DEV_MAX_NODES = 7 };

enum node_state { NODE_STOPPED, NODE_STARTING, NODE_RUNNING, NODE_FROZEN, NODE_STOPPING };

/* Services that can have a port of their own. With several nodes, the supervisor forwards it. */
enum dev_service_kind { DEV_REGISTRY, DEV_REST_PROXY, DEV_SERVICES };

struct dev_service {
    bool is_on;
    int port;
    int fd; /* the supervisor's listening socket; -1 with one node */
};

struct dev_node {
    int id;
    int port;
    int internal_port; /* for other brokers and the supervisor; `port` unless that has a login */
    int controller_port;
    int http_port;
    int service_ports[DEV_SERVICES];
    struct config *config;
    const char *log_path;
    enum node_state state;
    pid_t pid;     /* 0 while it is stopped */
    bool is_ready; /* this process has reported so */
};

struct dev_cluster {
    struct arena *arena;
    struct dev_node nodes[DEV_MAX_NODES];
    int node_count;
    int first_id;
    struct dev_service services[DEV_SERVICES];
    int http_port;
    int http_fd;
    bool has_sasl;
    bool is_ready; /* all nodes have started once */
    struct manifest manifest;
    struct fault_table *faults;
    int ready_pipe[2]; /* a node writes its pid when it is ready */

    /* directory.h */
    const char *id;
    const char *directory;
    bool is_temporary;
    pid_t janitor;
    int janitor_fd; /* every process that uses the directory holds it open */
};

#endif
