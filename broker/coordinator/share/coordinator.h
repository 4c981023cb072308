/* The share coordinator of one partition of __share_group_state: a pure state machine that stores
 * the durable state of share partitions (KIP-932).
 *
 * A request changes the state at once, and gets its response when everything that it saw is
 * committed. Each change is a whole ShareSnapshot record, so compaction bounds the log.
 *
 * Writes to one share partition in one turn of the loop become one record. A request has at most
 * 100,000 partitions, and its response at most 64 MiB of state. */
#ifndef OTTLA_BROKER_COORDINATOR_SHARE_COORDINATOR_H
#define OTTLA_BROKER_COORDINATOR_SHARE_COORDINATOR_H

#include "base/list.h"
#include "broker/coordinator/common/exchange.h"
#include "broker/coordinator/share/state.h"
#include "broker/metadata/lost_tails.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "protocol/gaps.h"

struct share_coordinator;

/* One partition of a request of the APIs 83 to 87. The result replaces the request's values. */
struct share_operation {
    enum api_key api;
    struct view group;
    struct uuid topic_id;
    int32_t partition;
    int32_t state_epoch;
    int32_t leader_epoch;
    int64_t start_offset;
    int32_t delivery_complete_count;
    struct share_outcomes outcomes;
    struct view gaps;   /* encoded: the new ones of a write, or all in a summary */
    struct view actor;  /* of an initialization that is a reset */
    bool includes_gaps; /* of a summary, like the next two */
    int64_t replay_first;
    int64_t replay_end;
    struct SHARE_STATE_BATCH *batches;
    int32_t batch_count;
    struct lost_tail *tails; /* of a read: those that the leader knows, oldest first */
    int32_t tail_count;
    /* A write needs exactly the stored epochs. That also fences a leader that read the state before
     * it was deleted and initialized again with the same state epoch. */
    bool is_strict;
    struct arena *arena; /* for the batches of a result */
    bool has_more;       /* the result of PeerRewind, which uses no other field */

    int16_t error;
    struct view message;

    /* Private to the coordinator. */
    struct list_link link;
    uint64_t batch_id; /* whose commit it waits for */
};

struct share_sample {
    struct share_snapshot_key key;
    int64_t start_offset; /* -1: none */
    struct share_outcomes outcomes;
};

/* The services of the host. */
struct share_host {
    void *owner;
    /* The host reports the commit later, or destroys the machine. */
    void (*append)(void *owner, const struct coordinator_batch *batch);
    size_t (*max_batch_bytes)(void *owner);
    void (*respond)(void *owner, struct share_operation *operation);
    bool (*has_partition)(void *owner, struct uuid topic_id, int32_t partition);
    /* As lost_tails_find. Null: no log loses its tail. */
    struct lost_tail (*lost_tail)(void *owner, struct uuid topic_id, int32_t partition,
                                  int32_t valid_epoch);
    /* A lost tail has moved a share partition back. */
    void (*rewound)(void *owner, const struct share_snapshot_key *key, int64_t from, int64_t to);
    /* `added` offsets of the gap are new. Null: no gaps are kept. */
    void (*gap_found)(void *owner, const struct gap_key *key, const struct GAP *gap, int64_t added);
    /* Whether the format level has the records of gaps. Until then they are only in memory. */
    bool (*stores_gaps)(void *owner);
};

/* A coordinator without any state. */
struct share_coordinator *share_coordinator_new(const struct share_host *host);

/* Responds to the open operations with NOT_COORDINATOR. */
void share_coordinator_free(struct share_coordinator *coordinator);

/* The `owner` of its host. */
void *share_coordinator_owner(const struct share_coordinator *self);

/* A record of the log, before the first request. Unreadable records are skipped. */
void share_coordinator_replay(struct share_coordinator *coordinator, struct view key,
                              struct view value);

/* Responds once, now or later. The operation lives until then. */
void share_coordinator_request(struct share_coordinator *coordinator,
                               struct share_operation *operation, int64_t now_ms);

/* The host's lost_tail has new results, or has had some before the load. Each operation checks its
 * own state against them, and share_coordinator_rewind all states, in steps. */
void share_coordinator_tails_changed(struct share_coordinator *coordinator);
bool share_coordinator_is_rewinding(const struct share_coordinator *coordinator);
void share_coordinator_rewind(void *self, int64_t now_ms);

/* Appends the changes since the last flush. */
void share_coordinator_flush(void *self);

/* A batch and all before it are committed. */
void share_coordinator_committed(struct share_coordinator *coordinator, uint64_t batch_id);

/* For metrics: the first share partition, or the one after that of the last call; false at the end.
 * The state may change between calls. The group id is valid until it does. */
bool share_coordinator_next(struct share_coordinator *coordinator, bool is_first,
                            struct share_sample *sample);

/* Whether it holds state for a partition that the host does not know. */
bool share_coordinator_has_orphans(const struct share_coordinator *coordinator);

/* Deletes the state of a topic; with a null id, that of all partitions unknown to the host. */
void share_coordinator_delete_topic(struct share_coordinator *coordinator, const struct uuid *id);

#endif
