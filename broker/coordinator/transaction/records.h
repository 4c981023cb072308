/* The records of __transaction_state in Kafka's format. A key is its type and a TransactionLogKey;
 * a value is its version and a TransactionLogValue. Version 1 is written; 0 and 1 are read. */
#ifndef OTTLA_BROKER_COORDINATOR_TRANSACTION_RECORDS_H
#define OTTLA_BROKER_COORDINATOR_TRANSACTION_RECORDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/view.h"
#include "broker/coordinator/transaction/coordinator.h"
#include "broker/coordinator/transaction/partition_set.h"

/* The max size of a key and value, without the id and the partitions. */
enum { TRANSACTION_RECORD_FIXED_BYTES = 108 };

/* The state of a transactional id as the log holds it. */
struct transaction_value {
    int64_t producer_id;
    int64_t previous_producer_id; /* before the epoch was last exhausted; -1: none */
    int64_t next_producer_id;     /* takes over when the Prepare state ends; -1: none */
    int16_t epoch;
    int16_t version; /* of transactions, with which the last change was made */
    int32_t timeout_ms;
    enum transaction_state state;
    bool is_interrupted; /* by a switch: the producer of the epoch before may abort, and go on */
    int64_t start_ms;    /* of the last transaction; -1: none */
    int64_t update_ms;
    struct partition_set partitions;
    struct transaction_history history; /* the log does not hold `unwritten` */
    int32_t aborted_below; /* no transaction of this epoch or a later one has aborted */
    int64_t max_group_id;  /* the newest partition group that the id has written to */
};

/* Append a key or a value. The id and the topic names came in requests, so they fit. */
void transaction_key_write(struct buffer *out, struct view id);
void transaction_value_write(struct buffer *out, const struct transaction_value *value);

/* Sets `id` to a view into the key; false if the key is of another type or malformed. */
bool transaction_key_read(struct view key, struct view *id);

/* False if the value has an unknown version or is malformed. On success the caller owns the
 * partitions. */
bool transaction_value_read(struct view bytes, struct transaction_value *value);

#endif
