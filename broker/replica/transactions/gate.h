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
#include "broker/replica/append.h"
#include "protocol/records.h"

struct partition;

/* The last check before a batch with a producer id is proposed; CAUSE_NONE if it passes. With
 * `starts_at_zero`, an unknown producer's first sequence must be 0. */
enum append_cause transaction_gate_check(struct partition *partition,
                                         const struct batch_header *header, bool starts_at_zero);

/* Checks a marker that is about to be proposed. On KAFKA_NONE the gate is closed for its producer
 * until transaction_gate_end_marker. One that replaces a lost marker gets that one's outcome.
 * One that is fenced gets the coordinator epoch that fences it. */
int16_t transaction_gate_begin_marker(struct partition *partition,
                                      struct transaction_marker *marker);

/* The marker is committed or has failed, within the same leadership. */
void transaction_gate_end_marker(struct partition *partition, int64_t producer_id);

/* Leadership is lost: forgets everything and fails the waiting writes. */
void transaction_gate_reset(struct partition *partition);

#endif
