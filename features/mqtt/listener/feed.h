/* A shard's readers of the mapped Kafka topics. A feed follows the end of one partition while a
 * subscription needs its topic, and reads older ranges on demand, through a cache. */
#ifndef OTTLA_FEATURES_MQTT_LISTENER_FEED_H
#define OTTLA_FEATURES_MQTT_LISTENER_FEED_H

#include "features/mqtt/spans.h"
#include "features/mqtt/listener/chunk.h"
#include "broker/request/node_call.h"

/* Its task runs in the next turn when the wait may be over, so a long scan blocks no loop. */
struct mqtt_waiter {
    struct list_link link;
    struct shard_task *task;
    int64_t offset;
    int64_t below;
};

/* A queued seek. list_remove cancels it. */
struct mqtt_seeker {
    struct list_link link;
    bool is_sent;
    /* Sets the offsets and the filters of each attempt. */
    void (*ask)(struct mqtt_seeker *seeker, struct arena *arena, struct mqtt_read_request *request);
    /* The response is null if the log is gone or cut. It must not call into the feeds. */
    void (*found)(struct mqtt_seeker *seeker, const struct mqtt_read_response *response);
};

struct feed_read {
    struct node_call call;
    struct mqtt_read_request request;
    struct mqtt_feed *feed;
    bool is_pending;
};

/* Lives as long as the shard. If its topic is deleted, it serves the next one of that name. */
struct mqtt_feed {
    struct mqtt_feeds *feeds;
    int topic;
    int32_t partition;
    struct uuid topic_id;
    int64_t head; /* all messages below it were dispatched; -1: not known */
    int64_t log_start;
    int32_t tail_epoch;   /* of the latest lost tail that the head was cut to */
    int32_t leader_epoch; /* of the latest response */

    /* Private. */
    int64_t probed_end; /* -1: reached */
    uint64_t probed_barrier;
    uint64_t passed_barrier;
    bool is_backing_off;
    struct feed_read tail, probe, load, seek;
    int64_t checkpoint; /* the head when the generation began */
    struct list seekers;
    struct list chunks;
    struct list waiters;
};

struct feed_topic {
    struct uuid id;
    struct mqtt_feed **feeds;
    int32_t count;
    int32_t capacity;
    size_t users;
    uint64_t wanted_barrier;
    uint64_t passed_barrier; /* 0: none since it has users */
};

struct mqtt_feeds {
    struct shard *shard;
    /* Gets each new message. It must not call into the feeds. */
    void (*dispatch)(struct mqtt_feed *feed, const struct mqtt_message *message);
    /* The same for records from the head on that were deleted before they were read. */
    void (*missed)(struct mqtt_feed *feed);
    /* Lost tails may have moved heads back. */
    void (*rewound)(struct mqtt_feeds *feeds);
    uint32_t generation; /* positions that were stored in an earlier one should be renewed */
    struct feed_topic topics[MQTT_MAX_TOPICS];
    uint64_t barrier;
    struct list waiters; /* for a barrier */
    struct list cache;   /* least recently used first */
    size_t cache_count;
    size_t cache_bytes;
    size_t cache_max_bytes;
    uint64_t cache_used_ms;
    struct shard_task task;
    struct shard_timer timer;
};

/* The caller has set `shard`, the callbacks and `cache_max_bytes`. */
void mqtt_feeds_init(struct mqtt_feeds *feeds);
void mqtt_feeds_free(struct mqtt_feeds *feeds);

/* Notices changes of the topics, and drops an unused cache. Starts a generation when retention has
 * passed the last one, or the heads have moved by so many records. */
void mqtt_feeds_tick(struct mqtt_feeds *feeds, int64_t generation_records);

/* Changes the set of topics that one user holds. */
void mqtt_feeds_hold(struct mqtt_feeds *feeds, uint64_t *held, uint64_t topics);

/* Whether the heads of these held topics have passed all that was committed at the first call.
 * `*barrier` is 0 before that call, and again after the last. */
bool mqtt_feeds_sync(struct mqtt_feeds *feeds, uint64_t topics, uint64_t *barrier,
                     struct mqtt_waiter *waiter);

/* Iterates over the feeds of a set of topics, from null to null. */
struct mqtt_feed *mqtt_feeds_next(const struct mqtt_feeds *feeds, uint64_t topics,
                                  const struct mqtt_feed *previous);

/* Null if no mapped topic has the partition. */
struct mqtt_feed *mqtt_feeds_find(struct mqtt_feeds *feeds, struct uuid topic_id,
                                  int32_t partition);

/* The messages from a committed offset on, valid until the caller returns to the event loop. False
 * if they must be loaded, or if the waiter is still waiting for others. A load ends with the
 * span. */
bool mqtt_feed_read(struct mqtt_feed *feed, struct span wanted, struct mqtt_waiter *waiter,
                    struct mqtt_range *range);

/* Queues the seek, unless it is queued. */
void mqtt_feed_seek(struct mqtt_feed *feed, struct mqtt_seeker *seeker);

#endif
