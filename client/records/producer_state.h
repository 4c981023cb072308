/* The producer's private state, shared by producer.c (batching), sender.c (requests) and
 * transaction.c. */
#ifndef OTTLA_CLIENT_RECORDS_PRODUCER_STATE_H
#define OTTLA_CLIENT_RECORDS_PRODUCER_STATE_H

#include "base/list.h"
#include "client/records/pipeline.h"
#include "client/records/producer.h"

struct produce_batch {
    struct list_link link;
    struct produce_queue *queue;
    struct produce_batch *next_in_request;
    struct batch_builder builder; /* its header stays valid when the batch is closed */
    struct buffer bytes;          /* empty while records can be added */
    struct buffer tags;           /* uint64_t for each record */
    size_t charged_bytes;
    uint64_t created_ms;
    int64_t acknowledged_offset; /* -1: unknown */
    int64_t append_ms;
    int32_t attempts;
    bool is_in_flight;
    bool may_be_written; /* an attempt has had no certain result */
};

/* The batches of one partition, oldest first. */
struct produce_queue {
    struct list batches;
    int32_t partition;
    int32_t leader; /* -1: unknown */
    int32_t in_flight;
    bool is_stalled;   /* a batch failed: nothing is sent until none is in flight */
    bool has_gap;      /* a numbered batch was dropped: the rest needs a new epoch */
    uint64_t retry_ms; /* nothing is sent before this time */
    int64_t producer_id;
    int16_t epoch;
    int32_t next_sequence;
    bool is_in_transaction;
};

struct producer {
    struct pipeline pipeline;
    struct producer_settings settings;
    const char *topic;
    void (*delivered)(void *context, const struct delivery *delivery);
    void *context;
    struct produce_queue **queues; /* by partition */
    int32_t queue_count;
    int32_t sticky_partition; /* of records without a key; -1: none is chosen */
    size_t sticky_bytes;
    size_t max_batch_bytes; /* batch.size, or more */
    size_t buffered_bytes;
    size_t
        rejected_bytes;  /* of the smallest batch of several records that was too large; 0: none */
    bool is_draining;    /* linger.ms does not apply */
    int64_t producer_id; /* -1: none yet */
    int16_t first_epoch;
    uint64_t metadata_ms; /* of the last attempt to fetch it */
    bool is_metadata_stale;
    uint64_t step_ms;                /* of the last sender_step */
    struct last_failure delayed;     /* the last retriable failure, for the message of a timeout */
    bool is_in_transaction;          /* a partition was added to it */
    struct last_failure abort_cause; /* why the transaction, or an exact producer, cannot go on */
};

/* Compresses the batch and ends its appends. */
void producer_close_batch(struct producer *producer, struct produce_batch *batch);

/* Halves a closed batch that is the first of its queue. Both keep their
 * sequence numbers. */
void producer_split_batch(struct producer *producer, struct produce_batch *batch);

/* Reports the batch's outcome and frees it. */
void producer_finish_batch(struct producer *producer, struct produce_batch *batch,
                           struct failure failure);

/* One attempt to fetch the partition leaders, and the producer id if there is none. */
MUST_USE bool sender_refresh(struct producer *producer, uint64_t deadline);

/* Sends the batches that are due, waits at most until the deadline, and handles responses. */
MUST_USE bool sender_step(struct producer *producer, int fd, uint64_t deadline, bool *is_readable);

/* Adds the partition to the open transaction, unless it is in it. */
MUST_USE bool transaction_add_partition(struct producer *producer, struct produce_queue *queue);

#endif
