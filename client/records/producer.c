/* The record accumulator: chooses a partition and appends to its newest batch. */
#include "client/records/producer.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "protocol/partitioner.h"
#include "client/records/producer_state.h"
#include "io/clock.h"
#include "io/random.h"

/* Upper bounds on the framing of a record and of one of its headers. */
enum { RECORD_OVERHEAD_BYTES = 26, HEADER_OVERHEAD_BYTES = 10 };

struct producer *producer_new(struct client *client, const char *topic,
                              const struct producer_settings *settings,
                              void (*delivered)(void *context, const struct delivery *delivery),
                              void *context)
{
    assert(topic != NULL && delivered != NULL);
    struct producer *producer = memory_new(sizeof *producer);
    *producer = (struct producer){.pipeline.client = client,
                                  .settings = *settings,
                                  .topic = topic,
                                  .delivered = delivered,
                                  .context = context,
                                  .sticky_partition = -1,
                                  .max_batch_bytes = (size_t)settings->batch_bytes,
                                  .producer_id = -1};
    return producer;
}

void producer_close_batch(struct producer *producer, struct produce_batch *batch)
{
    assert(batch->builder.header.record_count > 0);
    if (batch->bytes.length == 0) {
        batch_builder_finish(&batch->builder, producer->settings.compression_level, &batch->bytes);
    }
}

static void take_records(struct producer *producer, struct produce_batch *batch,
                         struct record_iterator *records, int32_t count)
{
    const struct batch_header *whole = &records->header;
    struct batch_header *header = &batch->builder.header;
    int32_t first = whole->record_count - records->left_count;
    batch_builder_start(&batch->builder);
    header->attributes = whole->attributes;
    if (whole->producer_id >= 0) {
        header->producer_id = whole->producer_id;
        header->producer_epoch = whole->producer_epoch;
        header->base_sequence = (int32_t)(((int64_t)whole->base_sequence + first) & INT32_MAX);
    }
    for (int32_t i = 0; i < count; i++) {
        struct record record;
        enum status status = record_next(records, &record);
        assert(status == STATUS_OK);
        batch_builder_add_body(&batch->builder, i, record.timestamp, record.body);
    }
    batch->bytes = (struct buffer){0};
    producer_close_batch(producer, batch);
}

void producer_split_batch(struct producer *producer, struct produce_batch *batch)
{
    const struct batch_header whole = batch->builder.header;
    struct buffer bytes = batch->bytes;
    struct buffer scratch = {0};
    struct view unpacked;
    assert(whole.record_count > 1 && !batch->is_in_flight);
    enum status status = batch_unpack(buffer_view(&bytes), &whole, INT32_MAX, &scratch, &unpacked);
    assert(status == STATUS_OK);
    struct record_iterator records = record_iterator_start(&whole, unpacked);
    struct produce_batch *second = memory_new(sizeof *second);
    size_t kept_bytes = (size_t)(whole.record_count / 2) * sizeof(uint64_t);
    *second = *batch;
    second->link = (struct list_link){0};
    second->tags = (struct buffer){0};
    buffer_append(&second->tags, batch->tags.data + kept_bytes, batch->tags.length - kept_bytes);
    batch->tags.length = kept_bytes;
    second->charged_bytes = batch->charged_bytes / 2;
    batch->charged_bytes -= second->charged_bytes;
    take_records(producer, batch, &records, whole.record_count / 2);
    take_records(producer, second, &records, records.left_count);
    struct list *queue = &batch->queue->batches;
    struct list rest;
    assert(list_first(queue) == &batch->link);
    list_init(&rest);
    list_remove(&batch->link);
    list_append_all(&rest, queue);
    list_push_back(queue, &batch->link);
    list_push_back(queue, &second->link);
    list_append_all(queue, &rest);
    buffer_free(&bytes);
    buffer_free(&scratch);
}

void producer_finish_batch(struct producer *producer, struct produce_batch *batch,
                           struct failure failure)
{
    assert(producer->buffered_bytes >= batch->charged_bytes);
    const struct delivery delivery = {failure,
                                      batch->queue->partition,
                                      batch->builder.header.record_count,
                                      (const uint64_t *)(const void *)batch->tags.data,
                                      &batch->builder.header,
                                      batch->acknowledged_offset,
                                      batch->append_ms,
                                      batch->may_be_written || batch->is_in_flight};
    producer->delivered(producer->context, &delivery);
    producer->buffered_bytes -= batch->charged_bytes;
    list_remove(&batch->link);
    buffer_free(&batch->builder.records);
    buffer_free(&batch->bytes);
    buffer_free(&batch->tags);
    free(batch);
}

static size_t size_bound(const struct producer_record *record)
{
    size_t bytes = RECORD_OVERHEAD_BYTES + record->key.length + record->value.length;
    EACH_OF(header, record->headers, record->header_count) {
        bytes += HEADER_OVERHEAD_BYTES + header->key.length + header->value.length;
    }
    return bytes;
}

static bool await_metadata(struct producer *producer, int32_t partition, uint64_t deadline)
{
    struct client *client = producer->pipeline.client;
    struct retry retry = {deadline, client_settings(client)->backoff_ms};
    bool needs_id = producer->settings.is_idempotent && producer->producer_id < 0;
    if (producer->queue_count > 0 && partition < producer->queue_count && !needs_id) {
        return true;
    }
    while (!sender_refresh(producer, deadline)) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    assert(producer->queue_count > 0);
    return partition < producer->queue_count ||
           failure_set(client_last_failure(client), FAILURE_ARGUMENT,
                       "Topic %s has no partition %d: its partitions are 0 to %d.", producer->topic,
                       partition, producer->queue_count - 1);
}

static bool await_space(struct producer *producer, size_t bytes, uint64_t deadline)
{
    bool is_fine = true;
    producer->is_draining = true;
    while (is_fine && producer->buffered_bytes > 0 &&
           producer->buffered_bytes + bytes > (uint64_t)producer->settings.buffer_bytes) {
        is_fine = clock_monotonic_ms() <= deadline
                      ? sender_step(producer, -1, deadline, NULL)
                      : failure_set(client_last_failure(producer->pipeline.client),
                                    KAFKA_REQUEST_TIMED_OUT,
                                    "buffer.memory stayed full for max.block.ms. %s",
                                    producer->delayed.message);
    }
    producer->is_draining = false;
    return is_fine;
}

/* Records without a key stay on one partition for a batch's worth of bytes (KIP-794). */
static int32_t choose_partition(struct producer *producer, const struct producer_record *record,
                                size_t bytes)
{
    int32_t count = producer->queue_count;
    if (record->partition >= 0) {
        return record->partition;
    }
    bool rotates = producer->settings.is_round_robin;
    if (record->key.data != NULL && !producer->settings.ignores_keys && !rotates) {
        return partition_of_key(record->key, count);
    }
    if (producer->sticky_partition < 0 || rotates ||
        producer->sticky_bytes + bytes > (size_t)producer->settings.batch_bytes) {
        int32_t next = producer->sticky_partition < 0 ? (int32_t)random_below((uint64_t)count)
                                                      : (producer->sticky_partition + 1) % count;
        for (int32_t i = 1; i < count && producer->queues[next]->leader < 0; i++) {
            next = (next + 1) % count;
        }
        producer->sticky_partition = next;
        producer->sticky_bytes = BATCH_HEADER_BYTES;
    }
    producer->sticky_bytes += bytes;
    return producer->sticky_partition;
}

/* The queue's newest batch if the record fits into it; otherwise a new one. */
static struct produce_batch *open_batch(struct producer *producer, struct produce_queue *queue,
                                        size_t bytes, bool *has_closed)
{
    const struct producer_settings *settings = &producer->settings;
    size_t limit = min_u64(producer->max_batch_bytes, (uint64_t)settings->max_request_bytes);
    if (!list_is_empty(&queue->batches)) {
        struct produce_batch *last =
            container_of(list_last(&queue->batches), struct produce_batch, link);
        if (last->bytes.length == 0 &&
            BATCH_HEADER_BYTES + last->builder.records.length + bytes <= limit) {
            return last;
        }
        producer_close_batch(producer, last);
        *has_closed = true;
    }
    struct produce_batch *batch = memory_new_zero(1, sizeof *batch);
    batch->queue = queue;
    batch->acknowledged_offset = -1;
    batch->created_ms = clock_monotonic_ms();
    batch->charged_bytes = sizeof *batch + BATCH_HEADER_BYTES;
    producer->buffered_bytes += batch->charged_bytes;
    batch_builder_start(&batch->builder);
    batch->builder.header.attributes =
        (int16_t)(settings->compression | (settings->transactional_id ? BATCH_TRANSACTIONAL : 0));
    list_push_back(&queue->batches, &batch->link);
    return batch;
}

void producer_allow_batches(struct producer *producer, size_t max_bytes)
{
    producer->max_batch_bytes = max_u64(producer->max_batch_bytes, max_bytes);
}

int32_t producer_partition_count(struct producer *producer)
{
    uint64_t deadline = clock_monotonic_ms() + (uint64_t)producer->settings.max_block_ms;
    return await_metadata(producer, 0, deadline) ? producer->queue_count : 0;
}

bool producer_send(struct producer *producer, const struct producer_record *record)
{
    uint64_t now_ns = clock_monotonic_ns();
    uint64_t now = now_ns / 1000000;
    uint64_t deadline = now + (uint64_t)producer->settings.max_block_ms;
    size_t bytes = size_bound(record);
    if (BATCH_HEADER_BYTES + bytes > (size_t)producer->settings.max_request_bytes) {
        return failure_set(client_last_failure(producer->pipeline.client), KAFKA_MESSAGE_TOO_LARGE,
                           "The record needs %zu bytes, but max.request.size is %d.",
                           BATCH_HEADER_BYTES + bytes, producer->settings.max_request_bytes);
    }
    if (!await_metadata(producer, record->partition, deadline) ||
        !await_space(producer, bytes, deadline)) {
        return false;
    }
    bool has_closed = false;
    struct produce_queue *queue = producer->queues[choose_partition(producer, record, bytes)];
    if (producer->settings.transactional_id != NULL &&
        !transaction_add_partition(producer, queue)) {
        return false;
    }
    struct produce_batch *batch = open_batch(producer, queue, bytes, &has_closed);
    batch_builder_add(&batch->builder,
                      record->timestamp_ms >= 0 ? record->timestamp_ms : clock_wall_ms(),
                      record->key, record->value, record->headers, record->header_count);
    buffer_append(&batch->tags, record->tag != 0 ? &record->tag : &now_ns, sizeof now_ns);
    batch->charged_bytes += bytes;
    producer->buffered_bytes += bytes;
    if (has_closed || now > producer->step_ms) {
        /* The record is queued, so it must not be reported as failed. An interrupt stays pending
         * for the next wait. */
        bool is_fine = sender_step(producer, -1, 0, NULL);
        (void)is_fine;
    }
    return true;
}

bool producer_wait(struct producer *producer, int fd, uint64_t deadline)
{
    bool is_readable = false;
    do {
        if (!sender_step(producer, fd, deadline, &is_readable)) {
            return false;
        }
    } while (!is_readable && clock_monotonic_ms() < deadline);
    return true;
}

bool producer_drain(struct producer *producer, uint64_t deadline)
{
    bool is_fine = true;
    producer->is_draining = true;
    while (is_fine && producer->buffered_bytes > 0 && clock_monotonic_ms() < deadline) {
        is_fine = sender_step(producer, -1, deadline, NULL);
    }
    producer->is_draining = false;
    return is_fine;
}

bool producer_flush(struct producer *producer)
{
    uint64_t deadline = clock_monotonic_ms() + (uint64_t)producer->settings.delivery_timeout_ms;
    bool is_fine = producer_drain(producer, UINT64_MAX);
    /* With acks=0 a batch is delivered before its bytes are written. */
    while (is_fine && !pipeline_is_written(&producer->pipeline)) {
        is_fine = clock_monotonic_ms() < deadline
                      ? sender_step(producer, -1, deadline, NULL)
                      : client_check(producer->pipeline.client, KAFKA_REQUEST_TIMED_OUT, VIEW_NULL);
    }
    return is_fine;
}

void producer_free(struct producer *producer)
{
    const struct failure closed = {FAILURE_INTERRUPTED, "The producer was closed first."};
    for (int32_t i = 0; i < producer->queue_count; i++) {
        struct list *batches = &producer->queues[i]->batches;
        struct list_link *next;
        for (struct list_link *link = list_first(batches); link != NULL; link = next) {
            next = list_next(batches, link);
            producer_finish_batch(producer, container_of(link, struct produce_batch, link), closed);
        }
        free(producer->queues[i]);
    }
    assert(producer->buffered_bytes == 0);
    pipeline_abandon(&producer->pipeline);
    pipeline_free(&producer->pipeline);
    free(producer->queues);
    free(producer);
}
