/* A producer for one topic: batching, compression, pipelining, retries, idempotence and
 * transactions.
 *
 * It has no thread: the network is served inside its functions. A function that returns false
 * leaves the reason in client_failure(). Memory is bounded by buffer.memory. */
#ifndef OTTLA_CLIENT_RECORDS_PRODUCER_H
#define OTTLA_CLIENT_RECORDS_PRODUCER_H

#include "client/metadata.h"
#include "client/records/settings.h"
#include "protocol/producer_identity.h"
#include "protocol/records.h"

struct producer;

struct producer_record {
    struct view key;
    struct view value;
    const struct record_header *headers;
    int32_t header_count;
    int32_t partition;    /* -1: by the key, or any */
    int64_t timestamp_ms; /* -1: now */
    uint64_t tag;         /* for its delivery; 0: the monotonic nanoseconds of producer_send */
};

/* The outcome of a batch. */
struct delivery {
    struct failure failure; /* code 0: acknowledged */
    int32_t partition;
    int32_t record_count;
    const uint64_t *tags; /* of the records */
    const struct batch_header *header;
    int64_t base_offset; /* -1: unknown */
    int64_t append_ms;   /* positive only with LogAppendTime */
    bool may_be_written; /* although it has failed */
};

/* The topic name must outlive the producer. `delivered` must not call the producer. */
struct producer *producer_new(struct client *client, const char *topic,
                              const struct producer_settings *settings,
                              void (*delivered)(void *context, const struct delivery *delivery),
                              void *context);

/* Saves a new producer its first requests: it takes these leaders, and the id if there is one. */
void producer_resume(struct producer *producer, const struct topic_info *topic,
                     struct producer_identity identity);

/* The id for a later producer, which fences this one. Its cluster_hash is not set. */
struct producer_identity producer_pass_on(const struct producer *producer);

/* Blocks for up to max.block.ms for the topic's metadata. 0 after a failure. */
int32_t producer_partition_count(struct producer *producer);

/* Lets batches grow beyond batch.size. Records without a key still change their partition there. */
void producer_allow_batches(struct producer *producer, size_t max_bytes);

/* Copies the record into a batch. Blocks for up to max.block.ms for metadata or buffer space. If it
 * fails, the record is not sent. */
MUST_USE bool producer_send(struct producer *producer, const struct producer_record *record);

/* Serves the network until `fd` (or -1) is readable or the deadline has passed. */
MUST_USE bool producer_wait(struct producer *producer, int fd, uint64_t deadline);

/* Waits for the delivery of every record; delivery.timeout.ms bounds that. */
MUST_USE bool producer_flush(struct producer *producer);

/* The same until the deadline at most. Records may then be left. */
MUST_USE bool producer_drain(struct producer *producer, uint64_t deadline);

/* With a transactional id, a transaction begins with its first record. This flushes and commits it.
 * After any failure of a transactional producer, only producer_abort and producer_free remain. */
MUST_USE bool producer_commit(struct producer *producer);

/* Drops the records that were not sent and aborts the transaction. The producer sends no more. */
MUST_USE bool producer_abort(struct producer *producer);

/* Whether the error is caused by a record of the batch, which no retry could store. */
bool producer_blames_record(int code);

/* Releases the producer; the remaining batches are delivered as failed. */
void producer_free(struct producer *producer);

#endif
