/* The leader's guard of a partition against writes that would leave a transaction open for ever.
 *
 * A transactional batch may be appended only while the coordinator has the partition in the
 * producer's ongoing transaction, because only then a marker will follow it (KIP-890). The first
 * write of each transaction therefore waits for the coordinator's verification, and the producer's
 * later writes queue behind it. A marker closes the gate again.
 *
 * The committed state is in the log's producer state. The gate adds what only the leader knows:
 * verifications and proposed markers. It exists only while there are such.
 */
#ifndef OTTLA_BROKER_REPLICA_TRANSACTIONS_GATE_H
#define OTTLA_BROKER_REPLICA_TRANSACTIONS_GATE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/replica/core/append_outcome.h"
#include "protocol/records.h"

struct partition;

/* Orders the markers of a transactional id. */
struct marker_position {
    int32_t coordinator_epoch;
    int64_t number; /* 0: not known */
};

/* A write that wants to pass. */
struct transaction_write {
    int64_t producer_id;
    int16_t epoch;
    /* Asks the coordinator, and later, never from inside, calls transaction_gate_verified. */
    void (*verify)(struct transaction_write *write);
    /* Runs once. With KAFKA_NONE the write is to be appended now; otherwise the error is that of
     * the verification, or NOT_LEADER_OR_FOLLOWER. */
    void (*done)(struct transaction_write *write, int16_t error);
    /* Set with a successful verification: markers up to this one ended earlier transactions. */
    struct marker_position last_marker;

    struct partition *partition; /* set by the gate; null once leadership is lost */
    struct list_link link;
    bool is_stale; /* a marker came during the verification, which has to be repeated */
};

/* A transaction marker. */
struct transaction_marker {
    int64_t producer_id;
    int16_t epoch;
    int32_t coordinator_epoch;
    int64_t number; /* within the coordinator epoch; 0 from a tool or from release 0.4.0 */
    bool commit;
    bool raises_epoch; /* transaction version 2: its epoch is above that of its transaction */
};

/* Lets the write pass, at once if its transaction is known to be open here. The caller is the
 * partition's leader. */
void transaction_gate_enter(struct partition *partition, struct transaction_write *write);

/* The result of a write's `verify`, as a Kafka error code. */
void transaction_gate_verified(struct transaction_write *write, int16_t error);

/* The last check before a batch with a producer id is proposed; CAUSE_NONE if it passes. With
 * `starts_at_zero`, an unknown producer's first sequence must be 0. */
enum append_cause transaction_gate_check(struct partition *partition,
                                         const struct batch_header *header, bool starts_at_zero);

/* Checks a marker that is about to be proposed. On KAFKA_NONE the gate is closed for its producer
 * until transaction_gate_end_marker. */
int16_t transaction_gate_begin_marker(struct partition *partition,
                                      const struct transaction_marker *marker);

/* The marker is committed or has failed, within the same leadership. */
void transaction_gate_end_marker(struct partition *partition, int64_t producer_id);

/* Leadership is lost: forgets everything and fails the waiting writes. */
void transaction_gate_reset(struct partition *partition);

#endif
