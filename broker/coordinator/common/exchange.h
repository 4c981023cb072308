/* The values that pass between a pure coordinator state machine and the runtime that hosts it. */
#ifndef OTTLA_BROKER_COORDINATOR_COMMON_EXCHANGE_H
#define OTTLA_BROKER_COORDINATOR_COMMON_EXCHANGE_H

#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/view.h"

/* One record of an internal topic. A null value is a tombstone. */
struct coordinator_record {
    struct view key;
    struct view value;
};

enum {
    /* The limit of a batch unless max.message.bytes is higher: several times Kafka's default. Each
     * offset record repeats the group id, so a small request can need a large batch. */
    COORDINATOR_BATCH_MOST_BYTES = 8 * 1024 * 1024,
    /* The max size of a record in a batch, apart from its key and value. */
    COORDINATOR_RECORD_OVERHEAD_BYTES = 24,
};

/* Records that are appended atomically. */
struct coordinator_batch {
    uint64_t id; /* counts up from 1 */
    const struct coordinator_record *records;
    size_t count;        /* at least 1 */
    int64_t producer_id; /* of the transaction that the batch belongs to; -1: none */
    int16_t producer_epoch;
};

/* The sender and time of a request, and the memory for its response. */
struct coordinator_context {
    int64_t now_ms;
    int16_t version; /* of the request */
    struct view client_id;
    struct view client_host; /* as Kafka stores it: "/127.0.0.1" */
    void *token;             /* opaque, returned with the response */
    struct arena *arena;     /* lives until the response is given */
    bool is_service;         /* the request is from a node's own service, such as a mirror */
    bool follows_switch;     /* a member may come from the source of a mirror */
};

#endif
