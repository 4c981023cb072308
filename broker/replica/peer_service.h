/* The replicas' side of the peer protocol (docs/internals/replication.md). The handlers in
 * broker/api/ decode a request and take it to its group's shard; the work is here. `sender` is the
 * node of the connection, and a response's error is a Kafka error code. See replicas.h for threads
 * and buffers. */
#ifndef OTTLA_BROKER_REPLICA_PEER_SERVICE_H
#define OTTLA_BROKER_REPLICA_PEER_SERVICE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "broker/replica/append.h"
#include "broker/replica/replicas.h"
#include "messages/peer_install.h"
#include "messages/peer_placement.h"
#include "raft/raft.h"
#include "storage/log_prefetch.h"
#include "storage/producer_state.h"

struct cluster_broker;
struct silent_shard;

/* ---- Raft and failure detection ------------------------------------------------------------- */

/* A Raft message for a group of this shard. A few are kept for a group that is not open yet. The
 * replica takes its own reference on the block of each entry that it keeps. */
void replicas_raft_message(struct replicas *replicas, uint64_t group_id,
                           const struct raft_message *message);

/* The node is unreachable, or is reachable again. */
void replicas_peer_lost(struct replicas *replicas, int32_t node);
void replicas_peer_back(struct replicas *replicas, int32_t node);

/* It is the group's turn on the full link to the node. */
void replicas_peer_ready(struct replicas *replicas, uint64_t group_id, int32_t node);

/* One shard of a reachable node has stopped its heartbeats (peer/shard_beats.h). */
void replicas_shard_lost(struct replicas *replicas, const struct silent_shard *lost);

/* Whether the node is a registered broker or a voter of the controller quorum. */
bool replicas_knows_node(const struct replicas *replicas, int32_t node);

/* ---- Leaders -------------------------------------------------------------------------------- */

/* Another node has announced that it leads the group, and the leader cache has that. */
void replicas_leader_announced(struct replicas *replicas, uint64_t group_id);

/* The node has announced that it no longer leads the group in this epoch. A quiesced follower
 * starts its election timer. */
void replicas_leader_ended(struct replicas *replicas, uint64_t group_id, int32_t node,
                           int32_t epoch);

/* Another node knows of this epoch. A sole replica that leads in an earlier one has lost its tail,
 * so it moves above that epoch and records the loss. */
void lost_tail_pass_epoch(struct replicas *replicas, uint64_t group_id, int32_t epoch);

/* PeerTransfer: transfers the leadership to a follower that keeps up. No error means that the
 * transfer has begun, or that the node leads already. */
int16_t group_hand_to(struct group *group, int32_t node);

/* PeerConfirm, after group_confirm with an asker: the leader's term, and the index that the asker
 * must reach before it votes, or that the asker is no member. */
struct peer_confirm_response group_confirmed_position(const struct group *group, int32_t asker);

/* ---- Catch-up ------------------------------------------------------------------------------- */

/* How far a partition reaches in the state to be installed. */
struct install_partition {
    int32_t number;
    int64_t log_start;
    int64_t end_offset;
    struct view producers;      /* of a tiered partition: a snapshot as of end_offset; else empty */
    struct view past_producers; /* encoded */
    struct producer_horizon horizon;
    struct view arrivals; /* storage/arrivals.h */
};

/* PeerInstall: the state that a follower must reach by reading the leader's logs. */
struct install_order {
    int32_t leader;
    uint64_t term; /* the leader's */
    uint64_t index;
    uint64_t index_term;
    const struct raft_member *members; /* as of index */
    size_t member_count;
    int32_t move_epoch; /* likewise */
    const struct install_partition *partitions;
    size_t partition_count;
    struct view lost_tail; /* the latest such event in the log; empty: none */
    /* May run inside the call. No error means that the state is synced here. */
    void (*done)(struct install_order *order, int16_t error);
};

/* Starts the catch-up. If the group closes, the order ends with its read or write in flight. */
void replicas_install(struct replicas *replicas, uint64_t group_id, struct install_order *order);

/* A request that reads logs. After a page cache miss its function returns false; `retry` runs later
 * and calls it again. */
struct served_read {
    struct log_prefetch prefetch;
    void (*retry)(struct log_prefetch *prefetch);
    int32_t sender;
    int16_t version;
};

/* PeerRead, within the leader's replication throttle. The response's batches are a view of
 * `batches`, which the caller frees in any case. */
MUST_USE bool replicas_serve_read(struct replicas *replicas, struct served_read *read,
                                  const struct peer_read_request *request,
                                  struct peer_read_response *response, struct buffer *batches);

/* PeerCompare: checks the sender's batches against this replica's. If the sender asks whether the
 * other voters confirm this leader, it returns false too, and `confirm` has the result. */
MUST_USE bool replicas_serve_compare(struct replicas *replicas, struct served_read *read,
                                     const struct peer_compare_request *request,
                                     struct peer_compare_response *response,
                                     struct confirm *confirm);

/* PeerClean: how far this replica has compacted, and below which offset tombstones may go. */
struct peer_clean_response replicas_serve_clean(struct replicas *replicas, int32_t sender,
                                                const struct peer_clean_request *request);

/* ---- Requests to the controller ------------------------------------------------------------- */

/* Appends a struct peer_moved_request_move for each reassignment that a leader here has completed,
 * and for each leader whose metadata is older than its log, at most once a second for each. */
void replicas_completed_moves(struct replicas *replicas, uint64_t now_ms, struct buffer *moves);

/* Appends a struct peer_grant_request_grant for up to `max` replicas that should continue alone,
 * and returns their number. */
int32_t replicas_wanted_grants(const struct replicas *replicas, const struct cluster_broker *self,
                               int32_t max, struct buffer *grants);

/* PeerSurvey: a replica's state before an unclean election. `group` may be null. The caller frees
 * the two arrays. */
struct peer_survey_response_replica replica_state_of(const struct group *group);

/* The lowest term for an election after a restart, from the wall clock. Any thread. */
uint64_t divergence_min_term(void);

/* The distance to keep from any known term of lost replicas: they may have held more elections. */
enum { GRANTS_TERM_MARGIN = 1000 };

#endif
