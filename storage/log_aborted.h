/* A segment's index of aborted transactions, BASE.txnindex, in Kafka's format. An entry belongs to
 * the segment that holds the abort marker. A segment without aborts has no such file.
 *
 * Entries below a producer snapshot are on the disk before the snapshot is. Recovery keeps those
 * and derives the rest by replaying the log from the snapshot. */
#ifndef OTTLA_STORAGE_LOG_ABORTED_H
#define OTTLA_STORAGE_LOG_ABORTED_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"

struct log_segment;
struct partition_log;

struct aborted_txn {
    int64_t producer_id;
    int64_t first_offset;
    int64_t last_offset;        /* of the marker */
    int64_t last_stable_offset; /* after the marker: no later entry starts below it */
};

/* False if the bytes are not a valid entry. */
bool aborted_txn_decode(const uint8_t *bytes, struct aborted_txn *txn);

/* Appends an entry to the segment's index, in memory. */
void log_aborted_add(struct log_segment *segment, const struct aborted_txn *txn);

/* As partition_log_aborted, but appends the whole entries. */
MUST_USE enum status log_aborted_copy(struct partition_log *log, int64_t from, int64_t to,
                                      struct buffer *entries);

/* Recovery, for a segment that is not replayed and has the file: reads its length. */
MUST_USE enum status log_aborted_trust(struct partition_log *log, struct log_segment *segment);

/* Recovery, after the segment was replayed from offset `replayed_from`: makes the file hold its
 * entries below that offset and the pending ones, durably. */
MUST_USE enum status log_aborted_recover(struct partition_log *log, struct log_segment *segment,
                                         int64_t replayed_from);

#endif
