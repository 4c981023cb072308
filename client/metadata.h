/* Cluster metadata: Metadata requests, and the cache of nodes, partition leaders and the group
 * coordinator. */
#ifndef OTTLA_CLIENT_METADATA_H
#define OTTLA_CLIENT_METADATA_H

#include "client/client.h"

struct node_info {
    int32_t id;
    struct address address;
    const char *rack; /* null: none */
    bool is_fenced;
};

struct node_infos {
    struct node_info *items;
    int32_t count;
};

struct cluster_info {
    const char *id; /* null: the broker is too old */
    int32_t controller_id;
    struct node_infos nodes; /* sorted by id */
};

struct partition_info {
    int32_t index;
    int32_t leader; /* -1: none */
    int32_t leader_epoch;
    struct ints replicas;
    struct ints isr;
    struct ints offline;
    bool has_elr; /* the next two are known (KIP-966); never after a Metadata request */
    struct ints elr;
    struct ints last_known_elr;
};

struct topic_info {
    const char *name;
    struct uuid id;
    bool is_internal;
    int16_t error_code;
    struct {
        struct partition_info *items;
        int32_t count;
    } partitions; /* sorted by index */
};

/* Sorted by name; ARRAY_FIND looks one up. */
struct topic_infos {
    struct topic_info *items;
    int32_t count;
};

/* Fetches the named topics, or all when `names` is null, into the arena, and refreshes the cached
 * nodes. A missing topic has an error code. The second form makes one attempt. */
MUST_USE bool client_fetch_topics(struct client *client, const struct strings *names,
                                  struct arena *arena, struct topic_infos *topics);
MUST_USE bool client_fetch_topics_once(struct client *client, const struct strings *names,
                                       uint64_t deadline, struct arena *arena,
                                       struct topic_infos *topics);

/* A copy of the cached brokers, which are fetched if necessary. With bootstrap.controllers the
 * nodes are the controllers. */
MUST_USE bool client_cluster(struct client *client, struct arena *arena,
                             struct cluster_info *cluster);

/* The cluster id of the last Metadata response, or null. Valid until the next call on the
 * client. */
const char *client_cluster_id(const struct client *client);

/* One DescribeCluster attempt, which bypasses the cache. */
MUST_USE bool client_describe_cluster_once(struct client *client, bool includes_fenced,
                                           uint64_t deadline, struct arena *arena,
                                           struct cluster_info *cluster);

/* The cached topic, after one attempt to fetch it if it is not cached. A topic error is a failure.
 * Valid until the topic is dropped by client_forget(TO_LEADER(name, ...)), which a failed
 * connection or call to one of its leaders also does. */
const struct topic_info *client_topic(struct client *client, const char *name, uint64_t deadline);

/* The coordinator of a group, after one attempt to find it. Valid until the next client call. */
const struct node_info *client_coordinator(struct client *client, const char *group,
                                           uint64_t deadline);

/* The same for a TARGET_COORDINATOR or a TARGET_TRANSACTION. */
const struct node_info *client_coordinator_of(struct client *client, struct target target,
                                              uint64_t deadline);

/* Lookups; null when there is none. */
const struct partition_info *client_find_partition(const struct topic_info *topic, int32_t index);
const struct node_info *client_find_node(struct node_infos nodes, int32_t id);

/* Orders structs whose first member is an int32_t: partitions by index, nodes by id. */
int client_compare_ids(const void *a, const void *b);

#endif
