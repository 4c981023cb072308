/* The one interface between the node and an optional feature. The core includes nothing of
 * features/: it calls these hooks, in the order of server/feature_list.c. Each may be null. */
#ifndef OTTLA_BROKER_FEATURE_H
#define OTTLA_BROKER_FEATURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "base/uuid.h"
#include "base/view.h"

struct broker;
struct buffer;
struct connection;
struct exposition;
struct gap_key;
struct gap_account_gap;
struct offset_move;
struct partition;
struct queue_waits;
struct request;
struct service_memory;
struct shard;
struct shard_sample;
struct snapshot;
struct topic_image;

struct node_feature {
    /* Its rows of the API table (api/columns.h), up to one without a handler. */
    const struct service *services;
    /* The coordinator of its internal topic. */
    const struct coordinator_type *coordinator;

    /* The start, in this order. A failure is logged, and the hooks of the stop run all the same. */
    enum status (*configure)(struct broker *broker, struct service_memory *memory);
    bool (*has_listener)(const struct broker *broker, struct view name);
    /* Before the data is opened. A check of the settings calls `check` instead. */
    enum status (*open)(struct broker *broker, struct service_memory *memory);
    enum status (*check)(struct broker *broker, bool binds_ports);
    enum status (*bind)(struct broker *broker); /* the shards exist, and do not run yet */
    /* On shard 0, like the next two. After true, the feature calls broker->ready later. */
    bool (*defers_ready)(struct broker *broker);
    void (*start)(struct broker *broker); /* clients are admitted */
    void (*tick)(struct broker *broker, uint64_t now_ms);

    /* The stop, in this order. */
    void (*before_stop)(struct broker *broker); /* on the main thread, while the shards serve */
    bool (*drain)(struct shard *shard);         /* repeated until it is true, or time is up */
    void (*stop_shard)(struct shard *shard);    /* ends all that waits; it may run twice */
    void (*after_stop)(struct broker *broker);  /* the shards have ended */
    void (*close)(struct broker *broker);       /* after their last callback */
    void (*close_shard)(struct shard *shard);   /* its replicas are closed */
    void (*free)(struct broker *broker);

    /* Events of the core, on the shard where they happen. */
    void (*connection_closed)(struct connection *connection);
    /* Appends what offset_moved gets as `client`, once this commit is durable. */
    void (*describe_committer)(const struct request *request, const struct topic_image *topic,
                               struct buffer *out);
    void (*offset_moved)(struct shard *shard, const struct offset_move *move, struct view client);
    void (*gap_found)(struct shard *shard, const struct gap_key *key,
                      const struct gap_account_gap *gap);
    /* A lost tail has moved the stored state of a share partition back. */
    void (*share_state_rewound)(struct shard *shard, struct view group, struct uuid topic_id,
                                int32_t partition);
    void (*describe_waits)(struct shard *shard, struct partition *partition,
                           struct queue_waits *waits);

    /* A scrape: first on each shard, and then on the HTTP thread. */
    void (*sample)(struct shard_sample *sample);
    void (*render)(struct exposition *out, const struct snapshot *snapshot);
};

/* The features of a node. Zeroed: the core alone. */
struct feature_list {
    const struct node_feature *const *items;
    size_t count;
    const struct http_services *http_services; /* what the HTTP listener serves */
};

/* Runs the statement that follows for each feature of the node that has this member. */
/* NOLINTBEGIN(bugprone-macro-parentheses): it declares `feature` */
#define EACH_FEATURE(feature, broker, member)                                   \
    for (size_t at = 0; at < (broker)->features.count; at++)                    \
        for (const struct node_feature *feature = (broker)->features.items[at]; \
             (feature) != NULL && (feature)->member != NULL; (feature) = NULL)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Calls the hook of each feature that has it. */
#define FEATURES_CALL(broker, hook, ...)   \
    do {                                   \
        EACH_FEATURE(each, broker, hook) { \
            each->hook(__VA_ARGS__);       \
        }                                  \
    } while (0)

#endif
