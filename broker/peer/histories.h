/* Comparison of this node's metadata log with those of other nodes.
 *
 * A quorum that restarts from empty or restored directories under the same cluster id writes a
 * second history, with the same indexes and terms as the first. Raft cannot tell them apart, so
 * PeerHello carries a claim: the checksums of the first and of the last committed batch. Committed
 * batches never change, so a claim stays true, and is compared again as the local log grows. Nodes
 * whose histories conflict have no link.
 *
 * All functions are safe from every thread. Those that a link calls accept null, which a node in
 * single-node mode has.
 *
 * Histories conflict if their first batches differ, if they have different batches at one
 * offset, or if one node is the active controller and lacks the other's committed batches. A log
 * whose first batch is unknown is foreign if it ends, by time, before the quorum's begins. The
 * active controller therefore gives no batch a timestamp before the first batch's. */
#ifndef OTTLA_BROKER_PEER_HISTORIES_H
#define OTTLA_BROKER_PEER_HISTORIES_H

#include <stdbool.h>
#include <stdint.h>

struct histories;
struct liveness;

/* A committed batch of the metadata log. */
struct history_mark {
    int64_t offset; /* its base offset; -1: there is no such batch, or it is unknown */
    int64_t timestamp_ms;
    uint32_t crc;
};

struct history_claim {
    struct history_mark first; /* at offset 0 */
    struct history_mark last;
    int64_t term; /* of the last */
};

/* A run of `ottla recover`; all zero if there was none. Nodes have a link only if they have joined
 * the same one. */
struct history_recovery {
    int64_t time_ms;     /* identifies and orders recoveries; 0 if it changed the cluster id */
    int64_t term;        /* of the entry that made one controller the only voter */
    int64_t source_term; /* the end of the log that it continued */
    int64_t source_index;
};

/* A node's response to this node's last PeerHello. */
struct history_verdict {
    bool is_foreign;
    int32_t led_voters; /* the size of its quorum if it is the active controller; else 0 */
    bool is_unrelated;  /* the logs do not even share their first batch */
};

/* Starts with an empty log that is not loaded. A conflict is flagged in the node's liveness. */
struct histories *histories_new(struct liveness *liveness);

/* Releases it. */
void histories_free(struct histories *histories);

/* The local log has been read; until then there is no link. */
void histories_set_loaded(struct histories *histories);

/* Whether histories_set_loaded was called. */
bool histories_are_loaded(struct histories *histories);

/* Sets the batch at offset 0, which the log may not hold any more. */
void histories_set_first(struct histories *histories, struct history_mark first);

/* Adds a committed batch, unless it is known. `follows`: no batch lies between the last and it. */
void histories_add(struct histories *histories, struct history_mark mark, int64_t term,
                   bool follows);

/* Forgets the batches below the log start offset, except the last. */
void histories_trim(struct histories *histories, int64_t start_offset);

/* This node is the active controller of so many voters, or with 0 it is not. No batch of that term
 * or an earlier one has a base offset above `next_offset`. */
void histories_set_leader(struct histories *histories, int32_t voters, int64_t term,
                          int64_t next_offset);

/* The `voters` of histories_set_leader. */
int32_t histories_led_voters(struct histories *histories);

/* This node's claim. */
struct history_claim histories_own_claim(struct histories *histories);

/* Null, or why the claim cannot be of this node's history. */
const char *histories_conflict(struct histories *histories, const struct history_claim *claim);

/* Whether the claim has another first batch than this node. */
bool histories_are_unrelated(struct histories *histories, const struct history_claim *claim);

/* Keeps the claim of a node whose PeerHello has succeeded. */
void histories_accept(struct histories *histories, int32_t node, const struct history_claim *claim);

/* The claim that was kept; empty if there is none or it conflicts. */
struct history_claim histories_claim_of(struct histories *histories, int32_t node);

/* Records the outcome of this node's PeerHello to the node. */
void histories_set_verdict(struct histories *histories, int32_t node,
                           struct history_verdict verdict);

/* That outcome; all zero if there is none. */
struct history_verdict histories_verdict(struct histories *histories, int32_t node);

/* Whether the values, which come from a file or a peer, are within their ranges. */
bool history_recovery_is_valid(struct history_recovery recovery);

/* Sets the recovery that this node has joined. Before the shards run. */
void histories_set_recovery(struct histories *histories, struct history_recovery recovery);

/* That recovery. */
struct history_recovery histories_recovery(const struct histories *histories);

/* Null, or why a node with this recovery, whose last batch has that term, gets no link. Keeps a
 * recovery that is later than this node's. */
const char *histories_compare_recovery(struct histories *histories, struct history_recovery other,
                                       int64_t batch_term);

/* The latest such recovery; all zero if there is none. */
struct history_recovery histories_later_recovery(struct histories *histories);

#endif
