/* The settings of the producer and the consumer, read from Kafka's client properties. */
#ifndef OTTLA_CLIENT_RECORDS_SETTINGS_H
#define OTTLA_CLIENT_RECORDS_SETTINGS_H

#include "client/util/props.h"
#include "protocol/compress.h"

struct producer_settings {
    int16_t acks;
    bool is_idempotent;
    /* A rejected batch is split until only its bad records fail, and no batch is sent in a way that
     * could store it twice. Needs max_in_flight 1. */
    bool is_exact;
    bool ignores_keys;   /* partitioner.ignore.keys */
    bool is_round_robin; /* partitioner.class */
    enum compression compression;
    int32_t compression_level;
    int32_t batch_bytes;
    int32_t linger_ms;
    int32_t max_request_bytes;
    int64_t buffer_bytes;
    int32_t max_in_flight;
    int32_t retries;
    int32_t delivery_timeout_ms;
    int64_t max_block_ms;
    int32_t metadata_max_age_ms;
    const char *transactional_id; /* null: no transactions */
    int32_t transaction_timeout_ms;
};

/* Values of `reset_timestamp` beside a time; the first two are those of ListOffsets. */
enum { RESET_LATEST = -1, RESET_EARLIEST = -2, RESET_NONE = -100 };

enum assignor {
    ASSIGNOR_RANGE,
    ASSIGNOR_ROUND_ROBIN,
    ASSIGNOR_STICKY,
    ASSIGNOR_COOPERATIVE_STICKY,
    ASSIGNOR_COUNT
};

struct consumer_settings {
    const char *group_id;                    /* null: no group */
    const char *instance_id;                 /* null: a dynamic member */
    int64_t reset_timestamp;                 /* auto.offset.reset */
    bool uses_consumer_protocol;             /* group.protocol=consumer (KIP-848) */
    const char *remote_assignor;             /* of that protocol; null: the broker's default */
    enum assignor assignors[ASSIGNOR_COUNT]; /* of the classic protocol, the preferred first */
    int32_t assignor_count;
    bool reads_committed;
    bool commits;
    bool auto_creates_topics;
    bool excludes_internal_topics;
    int32_t commit_interval_ms;
    int32_t session_timeout_ms;
    int32_t heartbeat_interval_ms;
    int32_t rebalance_timeout_ms; /* max.poll.interval.ms */
    int32_t fetch_min_bytes;
    int32_t fetch_max_bytes;
    int32_t fetch_max_wait_ms;
    int32_t partition_max_bytes;
    int32_t metadata_max_age_ms;
};

struct share_settings {
    const char *group_id;
    bool auto_creates_topics;
    bool limits_records; /* share.acquire.mode=record_limit */
    int32_t max_records; /* max.poll.records */
    int32_t fetch_min_bytes;
    int32_t fetch_max_bytes;
    int32_t fetch_max_wait_ms;
    int32_t metadata_max_age_ms;
};

/* All three take the properties that they know. They return an error message, or null. */
MUST_USE const char *producer_settings_read(struct arena *arena, struct props *props,
                                            struct producer_settings *settings);
MUST_USE const char *consumer_settings_read(struct arena *arena, struct props *props,
                                            struct consumer_settings *settings);
MUST_USE const char *share_settings_read(struct arena *arena, struct props *props,
                                         struct share_settings *settings);

/* Kafka's name of a compression, such as "lz4". */
const char *settings_compression_name(enum compression compression);

/* producer_settings_read for a tool that commits transactions: it also takes transactional.id. */
MUST_USE const char *producer_settings_read_transactional(struct arena *arena, struct props *props,
                                                          struct producer_settings *settings);

#endif
