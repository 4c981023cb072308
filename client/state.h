/* The client's private state, shared by client.c and metadata.c. */
#ifndef OTTLA_CLIENT_STATE_H
#define OTTLA_CLIENT_STATE_H

#include "client/metadata.h"
#include "client/origin.h"

struct client_channel;
struct cached_topic;

struct client {
    struct client_config config;
    struct last_failure failure;
    struct client_channel *channels;
    struct channel *any;         /* the channel of TARGET_ANY; null before the first connection */
    int32_t bootstrap_rotation;  /* the bootstrap address that is tried first */
    struct cluster_origin named; /* where a bootstrap address led last */
    uint64_t next_warning_ms;
    int32_t throttle_ms;
    struct arena cluster_arena;
    struct cluster_info cluster; /* the last known nodes */
    bool is_cluster_current;
    bool needs_real_controller;  /* a broker returned NOT_CONTROLLER instead of forwarding */
    struct cached_topic *topics; /* hash table by name */
    struct arena coordinator_arena;
    const char *coordinator_key; /* the group whose coordinator is cached, or null */
    enum target_kind coordinator_kind;
    struct node_info coordinator;
};

/* One attempt to look up the address of a target other than TARGET_ANY. The host name is valid
 * until the next call on the client. */
MUST_USE bool client_locate(struct client *client, struct target target, uint64_t deadline,
                            struct address *address);

/* Releases the cached topics, nodes and coordinator. */
void client_free_metadata(struct client *client);

#endif
