/* The record of one connection for the list of clients: its names, topics and last error. Pure.
 * Times are of the wall clock, and -1 is never. */
#ifndef OTTLA_BROKER_NET_CLIENTS_ACTIVITY_H
#define OTTLA_BROKER_NET_CLIENTS_ACTIVITY_H

#include "base/uuid.h"
#include "base/view.h"
#include "protocol/steering.h"

enum { CLIENT_MAX_TOPICS = 64, CLIENT_MAX_NAME_BYTES = 255 };

struct client_topic {
    struct uuid id;
    int64_t written_ms;
    int64_t read_ms;
    int64_t records;
    /* A summary of the written batches, which covers all of them. */
    uint64_t partitions; /* a bit for each, modulo 64 */
    int64_t min_offset;
    int64_t end_offset;
    int64_t producer_id; /* -1: none; ANY_PRODUCER_ID: several */
    bool is_producer;    /* also if all its batches were rejected */
    bool is_consumer;
};

struct client_name {
    uint8_t *bytes; /* null: none */
    size_t length;
};

/* Start it zeroed. */
struct client_activity {
    struct client_name id;
    struct client_name group;
    struct client_topic *topics;
    uint16_t topic_count;
    uint16_t last_topic; /* the index at which a search starts */
    int16_t last_error;  /* 0: none */
    int16_t last_error_api;
    int64_t last_error_ms;
    int64_t opened_ms;
    uint64_t requests;
    uint64_t received_bytes;
    uint64_t muted_ms;                 /* for a quota or a full share of memory */
    uint64_t counted[CLIENT_COUNTERS]; /* by rates.h */
    uint64_t reset_group;              /* the hash of its last commit without a generation */
    uint64_t reset_ms;                 /* monotonic: of that commit */
    bool uses_legacy;
    bool has_produced;
    bool is_blocked; /* a retried error of a write may be noted for it (failures.h) */
    bool is_past_bootstrap;
};

struct client_write {
    int32_t partition;
    int64_t offset;  /* -1: none, as for a delayed record */
    int64_t records; /* 0: the batch was rejected */
    int64_t producer_id;
};

/* A longer client id than CLIENT_MAX_NAME_BYTES is truncated. */
void client_activity_set_id(struct client_activity *activity, struct view id);

/* A longer group id is not kept, because ACLs apply to the whole id. */
void client_activity_set_group(struct client_activity *activity, struct view group);

/* Notes a batch. Beyond CLIENT_MAX_TOPICS, the least recently used topic is dropped. */
void client_activity_write(struct client_activity *activity, struct uuid topic_id,
                           struct client_write write, int64_t now_ms);

/* Notes a fetch; `now_ms` is -1 if it returned no records. */
void client_activity_read(struct client_activity *activity, struct uuid topic_id, int64_t now_ms);

/* False if the record is certainly not from this connection. `records` is not used. */
bool client_topic_may_have_written(const struct client_topic *topic, struct client_write record);

/* Frees its memory, and zeroes it. */
void client_activity_free(struct client_activity *activity);

/* Null if there is none. */
static inline struct view client_name_view(struct client_name name)
{
    return (struct view){name.bytes, name.length};
}

#endif
