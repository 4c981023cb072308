/* The group coordinator of one __consumer_offsets partition, as a step machine.
 *
 * It owns the groups, members, timers and committed offsets of its partition and knows no clock,
 * socket or file. In come decoded requests, ticks, and the fate of the records it emitted; out go
 * record batches for the partition's log and filled response structs, through `coordinator_host`.
 * The same inputs give the same outputs.
 *
 * State has two layers. The durable layer is a function of the committed records alone, so it is
 * equal on all replicas; a follower holds nothing else (coordinator_replay). The live layer
 * (rebalances, timers, parked answers) exists between coordinator_loaded and coordinator_resign,
 * is derived from the durable one and never decides what a record means.
 *
 * Happy path of a group: JoinGroup... -> all joined -> answers -> SyncGroup of the leader ->
 * append -> coordinator_committed -> SyncGroup answers. A failed append is answered with the error
 * and leaves the durable layer alone. Every request is answered exactly once, at once or later;
 * at coordinator_resign whatever is parked gets NOT_COORDINATOR.
 *
 * This folder has the offsets and the classic groups; modern/ has the other group types.
 *
 * Behaviour follows Apache Kafka 4.4 (KIP-62 rebalance timeout, KIP-134 initial delay, KIP-345
 * static members, KIP-394 member ids, KIP-211 offset expiration, KIP-814 skipped assignments).
 */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_COORDINATOR_H
#define OTTLA_BROKER_COORDINATOR_GROUP_COORDINATOR_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buffer.h"
#include "base/uuid.h"
#include "base/view.h"
#include "broker/coordinator/common/exchange.h"
#include "broker/coordinator/common/growth.h"
#include "broker/metadata/lost_tails.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "protocol/gaps.h"

struct coordinator;
struct modern_host;

/* The broker settings it obeys; names as in Kafka's configuration, given in milliseconds/bytes. */
struct coordinator_config {
    int32_t min_session_timeout_ms;           /* group.min.session.timeout.ms */
    int32_t max_session_timeout_ms;           /* group.max.session.timeout.ms */
    int32_t initial_rebalance_delay_ms;       /* group.initial.rebalance.delay.ms */
    int32_t group_max_size;                   /* group.max.size, members */
    int32_t offset_metadata_max_bytes;        /* offset.metadata.max.bytes */
    int64_t offsets_retention_ms;             /* offsets.retention.minutes */
    int64_t offsets_retention_check_interval_ms; /* offsets.retention.check.interval.ms */
    bool reads_added_partitions;              /* ottla.group.read.added.partitions */
};

/* Kafka's defaults. */
void coordinator_config_init(struct coordinator_config *config);

/* What the caller's metadata knows of a topic. */
struct coordinator_topic {
    struct view name;
    struct uuid id;
    int32_t partition_count;
    bool needs_offset_ids; /* as in struct topic_image */
    /* Optional, for a commit: comes back in struct offset_move. It lives as long as `name`. */
    struct view origin;
    bool may_be_stale; /* the node has heard of partition groups that its metadata lacks */
};

enum offset_removal { OFFSET_STAYS, OFFSET_EXPIRED, OFFSET_DELETED };

/* A change of a committed offset. The views live during the call. */
struct offset_move {
    struct view group;
    struct view topic;
    int32_t partition;
    int64_t previous; /* -1: none */
    int64_t offset;
    struct view origin; /* null if an earlier coordinator took the request */
    struct uuid topic_id; /* may be zero */
    enum offset_removal removal; /* then `offset` is -1 */
    bool is_added;               /* the group starts this partition at 0 (added_partitions.h) */
};

/* What the machine needs from its surroundings. None of these may call back into the machine. */
struct coordinator_host {
    void *owner; /* handed to each function */

    /* Append the batch to the partition as one atomic record batch, after all earlier ones. When it
     * is committed call coordinator_committed, when it never will be coordinator_failed, both
     * later, not from inside. The views live until then. */
    void (*append)(void *owner, const struct coordinator_batch *batch);

    /* The answer of the request that came with this token: the response struct of `api`. The struct
     * lives during the call; everything it points to lives as long as the request's arena. */
    void (*answer)(void *owner, void *token, enum api_key api, const void *response);

    /* Finds a topic by name, or by id when `name` is null, for the request with this token.
     * KAFKA_NONE and a filled `topic`; KAFKA_UNKNOWN_TOPIC_OR_PARTITION (by name) or
     * KAFKA_UNKNOWN_TOPIC_ID (by id); KAFKA_TOPIC_AUTHORIZATION_FAILED when the client may not.
     * The name must live as long as the request's arena. */
    enum kafka_error (*find_topic)(void *owner, void *token, enum api_key api, struct view name,
                                   struct uuid id, struct coordinator_topic *topic);

    /* A fresh random id, for member ids. */
    struct uuid (*new_uuid)(void *owner);

    /* The size above which `append` fails a batch. Null: COORDINATOR_BATCH_MOST_BYTES. */
    size_t (*max_batch_bytes)(void *owner);

    /* For consumer, share and streams groups (modern/host.h). Null: only classic groups exist. */
    const struct modern_host *modern;

    /* A commit has taken effect while the machine is active: it is durable, and its transaction, if
     * any, has committed. Or an offset is removed. May be null. */
    void (*offset_moved)(void *owner, const struct offset_move *move);

    /* For gaps.h, and null without it: `added` offsets of the gap are new; the format level has
     * its records; and as gap_watch_check. */
    void (*gap_found)(void *owner, const struct gap_key *key, const struct GAP *gap, int64_t added,
                      bool is_idle);
    bool (*stores_gaps)(void *owner);
    bool (*checks_gaps)(void *owner, struct view group, bool starts);

    /* Whether the group's offsets in the topic never expire. May be null. */
    bool (*keeps_offsets)(void *owner, struct view group, struct view topic);

    /* Whether this expired offset stays, because its next record exists or may exist. Null: no. */
    bool (*keeps_unread)(void *owner, const struct offset_move *place);

    /* Whether this node's metadata is proven to be newer than the loaded state. If not, ask again
     * later. Needs `modern`. Null: the topic ids of offsets are not checked. */
    bool (*passes_barrier)(void *owner);

    /* As lost_tails_find; the name counts only if the id is zero. Null: no log loses its tail. */
    struct lost_tail (*lost_tail)(void *owner, struct view topic, struct uuid topic_id,
                                  int32_t partition, int32_t valid_epoch);

    /* A lost tail has moved a group back. With `previous` -1 it has only removed the members. */
    void (*rewound)(void *owner, const struct offset_move *move);

    /* Whether the request with this token may add about so many bytes to the state. Null: yes. */
    bool (*admits)(void *owner, void *token, size_t bytes, enum growth growth);
};

/* A follower's machine: it replays and answers nothing. `config` and `host` are copied. */
struct coordinator *coordinator_new(const struct coordinator_config *config,
                                    const struct coordinator_host *host);

/* Releases everything. The machine must not be active. Null is allowed. */
void coordinator_free(struct coordinator *coordinator);

/* Changes the settings; timers that run keep their deadlines. */
void coordinator_configure(struct coordinator *coordinator,
                           const struct coordinator_config *config);

/* Applies one committed record of the log, in log order, while not active. A record of an unknown
 * type is skipped with a warning. An offset or group value of an unknown version is logged as an
 * error, and every request then gets COORDINATOR_NOT_AVAILABLE. */
void coordinator_replay(struct coordinator *coordinator, struct view key, struct view value);

/* Replay of a record inside a transactional batch: it counts once the marker of the producer
 * commits it. */
void coordinator_replay_transactional(struct coordinator *coordinator, int64_t producer_id,
                                      struct view key, struct view value);

/* A transaction marker of this producer was committed to the partition, while active or not. */
void coordinator_replay_marker(void *self, int64_t producer_id, bool commit);

/* Everything committed was replayed and this replica leads: live groups are made, session
 * timers of their members start. From here on requests are served. */
void coordinator_loaded(void *self, int64_t now_ms);

/* This replica leads no more: every parked answer is given with NOT_COORDINATOR, batches whose
 * fate is open are forgotten (if they are committed after all they come as replays), the live
 * layer is dropped. No-op when not active. */
void coordinator_resign(struct coordinator *coordinator);

/* Whether the machine serves requests (between loaded and resign). */
bool coordinator_is_active(const struct coordinator *coordinator);

/* Whether this API is answered here: JoinGroup, SyncGroup, Heartbeat, LeaveGroup, OffsetCommit,
 * TxnOffsetCommit, OffsetFetch, OffsetDelete, ListGroups, DescribeGroups, DeleteGroups,
 * DescribeRebalance, DescribeGaps, SeekGroup, PeerRewind, and those of modern_serves. */
bool coordinator_serves(enum api_key api);

/* One request; `request` is the decoded struct of `api` in context->version and is not needed
 * after the call. The machine must be active: a caller whose partition still loads answers 14,
 * one that does not lead 16, through coordinator_refuse. Requests that name groups of several
 * partitions are split by the caller. */
void coordinator_request(struct coordinator *coordinator, const struct coordinator_context *context,
                         enum api_key api, const void *request);

/* Fills `response`, the response struct of `api`, so that it refuses the whole request with
 * `error`, in the place each API and version has for it (per group, member or partition). Memory
 * comes from the arena. For 14, 15, 16, 29, 30 and the like. */
void coordinator_refuse(enum api_key api, int16_t version, const void *request,
                        enum kafka_error error, struct arena *arena, void *response);

/* The batch was committed; batches are committed in the order they were appended. */
void coordinator_committed(void *self, uint64_t batch_id, int64_t now_ms);

/* The batch was refused or lost, with the error the append got. */
void coordinator_failed(void *self, uint64_t batch_id, enum kafka_error error,
                        int64_t now_ms);

/* The topic was deleted: its committed offsets get tombstones, as in the reference, so that a later
 * topic of this name starts without them. Offsets that were committed for another topic id stay.
 * No-op when not active. */
void coordinator_topic_deleted(struct coordinator *coordinator, struct view name, struct uuid id,
                               int64_t now_ms);

/* The topic has more than its `old_count` partitions. No-op when not active. */
void coordinator_topic_grown(struct coordinator *coordinator, const struct coordinator_topic *topic,
                             int32_t old_count, int64_t now_ms);

/* Checks the offsets' expiry now, because keeps_unread has new results. The machine is active. */
void coordinator_check_offsets(struct coordinator *coordinator, int64_t now_ms);

/* The host's lost_tail has new results, or has had some before the load. The machine is active. */
void coordinator_tails_changed(void *self, int64_t now_ms);

/* Runs the timers that are due. */
void coordinator_tick(void *self, int64_t now_ms);

/* The wall clock was set by so many milliseconds, forward or back: deadlines and the machine's idea
 * of the time move with it, so that no session ends early or late. */
void coordinator_clock_set(void *self, int64_t by_ms);

/* When the next timer is due, INT64_MAX when none runs. */
int64_t coordinator_next_deadline_ms(const void *self);

/* Sizes for metrics. Group states are counted while active only. */
struct coordinator_counts {
    size_t groups;
    size_t empty, preparing_rebalance, completing_rebalance, stable;
    size_t members;
    size_t offsets;
    uint64_t rebalances;      /* completed since coordinator_new */
    uint64_t expired_offsets; /* tombstoned by retention since coordinator_new */
};

/* Fills the sizes. */
void coordinator_count(const struct coordinator *coordinator, struct coordinator_counts *counts);

struct stored_group;

/* The first of the groups that have a record or an offset, until the next event; or null. */
const struct stored_group *coordinator_first_stored_group(const struct coordinator *coordinator);

/* The number of groups that have a record or an offset. */
size_t coordinator_stored_count(const struct coordinator *coordinator);

/* Visits the groups for a scrape: all running ones, and the `max_idle` latest of the others. A
 * group runs while it has members or restarts, or for 5 minutes after a commit that was not its
 * first. The ids are valid during the call. Returns the number of groups that it has left out. */
size_t coordinator_pick_groups(struct coordinator *coordinator, size_t max_idle, int64_t now_ms,
                               void (*visit)(void *context, struct view id, bool is_running),
                               void *context);

/* A consumer that has come and gone twice. */
enum { GROUP_RESTART_REBALANCES = 4 };

struct group_activity {
    size_t members;
    uint32_t rebalances; /* since the load */
    struct view reason;  /* of the last one, or null; valid until the next event */
    bool restarts;       /* it has had GROUP_RESTART_REBALANCES, the last within 10 minutes */
    bool is_rebalancing; /* so its subscription may be incomplete */
    bool has_died;       /* a Kafka Streams application that lost its members within an hour */
};

/* Of a group that coordinator_pick_groups has visited. */
struct group_activity coordinator_group_activity(const struct coordinator *coordinator,
                                                 struct view id, int64_t now_ms);

/* Of such a group too: writes each member's reader_id (protocol/steering.h). */
void coordinator_group_readers(const struct coordinator *coordinator, struct view id,
                               int64_t *readers);

/* Whether a member of the group may read the topic by its subscription. */
bool coordinator_is_subscribed(const struct coordinator *coordinator, struct view id,
                               struct view topic);

/* The stored group, valid until the next event, and its member count; or null. */
const struct stored_group *coordinator_stored_group(const struct coordinator *coordinator,
                                                    struct view id, size_t *members);

/* Appends the durable layer as text, one line for each group and offset, sorted: equal on all
 * replicas that applied the same records. */
void coordinator_dump_durable(const struct coordinator *coordinator, struct buffer *text);

/* Appends the live groups in the same notation, so that at rest (every group Empty or Stable and
 * no batch open) both dumps are equal. A group in a rebalance is one line with its state. */
void coordinator_dump_live(const struct coordinator *coordinator, struct buffer *text);

#endif
