/* The MQTT clients of one shard, and all that they share. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_HUB_H
#define OTTLA_FEATURES_MQTT_LISTENER_HUB_H

#include "features/mqtt/listener/channel.h"
#include "features/mqtt/listener/feed.h"
#include "features/mqtt/filter_tree.h"

/* A shard's equal part of four pools of io/service_memory.h. */
enum mqtt_pool { POOL_INPUT, POOL_WRITES, POOL_OUTPUT, POOL_SESSIONS, POOL_COUNT };

enum { HUB_READ_BYTES = 64 * 1024, HUB_SMALL_BYTES = 4096 }; /* small needs never wait for a pool */

struct mqtt_hub {
    struct shard *shard;
    const struct mqtt_rules *rules;
    struct mqtt_client *clients; /* by connection id */
    int64_t last_connection;
    int32_t attached; /* clients that own their session */
    struct mqtt_channel sessions, retains, lookups;
    struct mqtt_feeds feeds;
    struct filter_tree tree;
    struct mqtt_client *overdrawer; /* may finish its packet though the input pool is full */
    uint64_t overdrawn_ms;
    struct list polling; /* clients that wait for memory, a quota or metadata */
    struct shard_timer poll_timer;
    struct shard_timer tick_timer;
    size_t pools[POOL_COUNT];
    size_t limits[POOL_COUNT];
    size_t charged[POOL_COUNT]; /* the node's account lags behind `pools` */
    size_t charged_cache_bytes;
    size_t span_bytes;  /* of the cursors */
    uint64_t status_ms; /* when the $SYS topics are due */
    size_t max_packet_bytes;
    uint64_t lease_ms;
    struct buffer scratch;
    uint8_t read_buffer[HUB_READ_BYTES];
};

/* The callbacks of struct listener and struct mqtt_node. */
void mqtt_hub_accept(struct shard *shard, const struct listener *listener, int fd,
                     const char *address);
bool mqtt_hub_close_connection(struct shard *shard, int64_t connection, enum mqtt_reason reason);

/* Closes all clients. */
void mqtt_hub_drain(struct mqtt_hub *hub);

/* Null is allowed. */
void mqtt_hub_free(struct mqtt_hub *hub);

/* Whether the coordinator has not responded for so long that it may have ended the lease. */
bool mqtt_hub_is_cut_off(const struct mqtt_hub *hub);

/* Whether the pool is at its limit, which falls while other services need the memory. */
bool mqtt_pool_is_full(struct mqtt_hub *hub, enum mqtt_pool pool);

#endif
