/* The MQTT state of a node. A node without an MQTT listener has it too, because it may come to host
 * the coordinator. */
#ifndef OTTLA_FEATURES_MQTT_NODE_H
#define OTTLA_FEATURES_MQTT_NODE_H

#include "features/mqtt/rules.h"
#include "broker/metadata/lost_tails.h"
#include "broker/net/shard.h"
#include "broker/security/acl.h"
#include "io/service_memory.h"
#include "messages/mqtt.h"
#include "protocol/mqtt/packet.h"

struct topic_image;

enum mqtt_metric {
    MQTT_METRIC_CONNECTIONS,
    MQTT_METRIC_CLIENTS,
    MQTT_METRIC_SUBSCRIPTIONS,
    MQTT_METRIC_RECEIVED,
    MQTT_METRIC_SENT,
    MQTT_METRIC_REJECTED,
    MQTT_METRIC_SKIPPED,
    MQTT_METRIC_ERRORS,
    MQTT_METRIC_WILLS,
    MQTT_METRIC_SESSIONS,
    MQTT_METRIC_RETAINED,
    MQTT_METRIC_STATE_BYTES,
    MQTT_METRIC_INDEX_BYTES,
    MQTT_METRIC_READ,
    MQTT_METRIC_LOSSES,
    MQTT_METRICS,
};

/* One shard's part. Only that shard writes it. */
struct mqtt_local {
    _Atomic int64_t metrics[MQTT_METRICS];
    struct mqtt_writer *writer;    /* null until it is used */
    struct mqtt_hub *hub;          /* listener/hub.h; likewise */
    struct mqtt_indexer *indexers; /* by partition */
    struct cluster_image *cluster; /* a reference to the image that `access` was read from */
    struct mqtt_access access;     /* the dynamic value */
    struct arena access_arena;
    uint64_t log_second;
    unsigned log_lines;
    bool is_stopped;
};

struct mqtt_node {
    struct arena arena;
    struct mqtt_rules rules;
    struct service_memory *memory;
    struct mqtt_endpoint *endpoints;
    uint32_t endpoint_count;
    atomic_size_t indexer_count;
    uint64_t started_ms;
    /* Callbacks into higher layers. The first gives -1 until an id is available. */
    int64_t (*producer_id)(struct shard *shard);
    bool (*close_connection)(struct shard *shard, int64_t connection, enum mqtt_reason reason);
    struct mqtt_local locals[];
};

static inline struct mqtt_local *mqtt_local(const struct shard *shard)
{
    return &shard->broker->mqtt->locals[shard->number];
}

static inline struct memory_pool *mqtt_memory(const struct shard *shard, enum memory_use use)
{
    return service_memory_pool(shard->broker->mqtt->memory, MEMORY_MQTT, use);
}

static inline void mqtt_count(const struct shard *shard, enum mqtt_metric metric, int64_t amount)
{
    _Atomic int64_t *value = &mqtt_local(shard)->metrics[metric];
    atomic_store_explicit(value, atomic_load_explicit(value, memory_order_relaxed) + amount,
                          memory_order_relaxed);
}

/* The sum over all shards. Any thread. */
int64_t mqtt_total(const struct broker *broker, enum mqtt_metric metric);

/* Whether the rate limit allows another log line. */
bool mqtt_may_log(const struct shard *shard);

/* lost_tails_find in the shard's metadata. */
struct lost_tail mqtt_lost_tail(const struct shard *shard, struct uuid topic_id, int32_t partition,
                                int32_t tail_epoch);

/* __mqtt_state; null before it exists. */
const struct topic_image *mqtt_state_topic(const struct shard *shard);

/* Whether the access rules or the ACLs of the Kafka topics allow it. A denial is audited and
 * counted if `action` is not null. */
bool mqtt_may(struct shard *shard, const struct mqtt_question *question, struct view address,
              const char *action);

/* The same for the publisher of a message. */
bool mqtt_may_publish(struct shard *shard, const struct mqtt_message *message, const char *action);

#endif
