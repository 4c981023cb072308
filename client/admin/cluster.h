/* Nodes, their API versions and features (KIP-584), and the metadata quorum (KIP-595, KIP-853). */
#ifndef OTTLA_CLIENT_ADMIN_CLUSTER_H
#define OTTLA_CLIENT_ADMIN_CLUSTER_H

#include "client/admin/partitions.h"

struct api_range {
    int32_t key;
    int16_t min_version;
    int16_t max_version;
};

struct feature_range {
    const char *name;
    int16_t min_level;
    int16_t max_level;
    int16_t finalized_level; /* 0: disabled */
};

struct node_versions {
    struct {
        struct api_range *items;
        int32_t count;
    } apis; /* sorted by key */
    struct {
        struct feature_range *items;
        int32_t count;
    } features;
    int64_t features_epoch; /* -1: unknown */
};

/* The values are those of UpdateFeatures. */
enum feature_change { FEATURE_UPGRADE = 1, FEATURE_SAFE_DOWNGRADE, FEATURE_UNSAFE_DOWNGRADE };

struct feature_update {
    const char *name;
    int16_t level;
    struct failure failure; /* the result */
};

struct feature_updates {
    struct feature_update *items;
    int32_t count;
};

struct quorum_endpoint {
    const char *listener;
    struct address address;
};

struct quorum_endpoints {
    struct quorum_endpoint *items;
    int32_t count;
};

struct quorum_replica {
    int32_t id;
    struct uuid directory_id;
    int64_t log_end_offset;
    int64_t last_fetch_ms; /* timestamps; -1: unknown */
    int64_t last_caught_up_ms;
    struct quorum_endpoints endpoints;
};

struct quorum_replicas {
    struct quorum_replica *items;
    int32_t count;
};

struct quorum_description {
    const struct quorum_replica *leader; /* one of the voters */
    int32_t leader_epoch;
    int64_t high_watermark;
    struct quorum_replicas voters;
    struct quorum_replicas observers;
};

/* The cluster id and the brokers, or the controllers with bootstrap.controllers. */
MUST_USE bool admin_describe_cluster(struct client *client, struct arena *arena,
                                     bool includes_fenced, struct cluster_info *cluster);

/* The target's ApiVersions response. Without `retries` there is one connection attempt. */
MUST_USE bool admin_node_versions(struct client *client, struct arena *arena, struct target target,
                                  bool retries, struct node_versions *versions);

/* Whether the broker responds to a request in time. An open connection does not show that. */
MUST_USE bool admin_probe_broker(struct client *client, struct arena *arena, int32_t id,
                                 int32_t timeout_ms);

/* Changes finalized feature levels, and stores the result in each update. */
MUST_USE bool admin_update_features(struct client *client, struct arena *arena,
                                    struct feature_updates updates, enum feature_change change,
                                    bool is_dry_run);

/* Removes the registration of a broker, or of a controller. */
MUST_USE bool admin_unregister_broker(struct client *client, struct arena *arena, int32_t id);
MUST_USE bool admin_unregister_controller(struct client *client, struct arena *arena, int32_t id);

/* The state of the metadata quorum. */
MUST_USE bool admin_describe_quorum(struct client *client, struct arena *arena,
                                    struct quorum_description *quorum);

/* Changes the voter set. */
MUST_USE bool admin_add_voter(struct client *client, struct arena *arena, int32_t id,
                              struct uuid directory_id, struct quorum_endpoints endpoints);
MUST_USE bool admin_remove_voter(struct client *client, struct arena *arena, int32_t id,
                                 struct uuid directory_id);

#endif
