/* Each partition of the archive has its own queue with one request in flight, so one without a
 * leader delays no other. A retry can write a batch twice. */
#include "features/consumption/writer.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/quorum/auto_create_call.h"
#include "broker/request/node_call.h"
#include "io/clock.h"
#include "io/problems.h"
#include "protocol/records.h"

enum { PRODUCE_VERSION = 9, TIMEOUT_MS = 10000, LINGER_MS = 20, RETRY_MS = 200 };
enum { BATCH_BYTES = 64 * 1024, QUEUE_MAX_BYTES = 256 * 1024 };

struct queue {
    struct consumption_writer *writer;
    struct buffer batches; /* compressed; the first is sent */
    struct batch_builder open;
    struct shard_timer timer;
    struct node_call call;
    bool is_calling;
    int16_t error; /* of the last attempt */
};

struct consumption_writer {
    struct shard *shard;
    struct queue queues[CONSUMPTION_PARTITIONS];
    struct controller_call create;
    struct buffer create_body; /* empty unless that call is in flight */
};

static bool is_closing(const struct shard *shard)
{
    return atomic_load(&shard->broker->closing);
}

static void schedule(struct queue *queue, uint64_t wait_ms)
{
    struct shard *shard = queue->writer->shard;
    if (!queue->is_calling && !queue->timer.set && !is_closing(shard) &&
        queue->batches.length + queue->open.records.length > 0) {
        shard_timer_set(shard, &queue->timer, wait_ms);
    }
}

static void seal(struct queue *queue)
{
    assert(queue->open.header.record_count > 0);
    queue->open.header.attributes |= COMPRESSION_LZ4;
    batch_builder_finish(&queue->open, COMPRESS_LEVEL_DEFAULT, &queue->batches);
    batch_builder_start(&queue->open);
}

static struct view first_batch(const struct queue *queue, struct batch_header *header)
{
    struct view rest = buffer_view(&queue->batches);
    struct view batch;
    enum status status = batch_next(&rest, &batch, header);
    assert(status == STATUS_OK);
    return batch;
}

static void produced(struct node_call *call, const void *message)
{
    struct queue *queue = container_of(call, struct queue, call);
    assert(queue->is_calling);
    queue->is_calling = false;
    queue->error =
        (int16_t)(message != NULL ? node_call_produced(message).error : KAFKA_LEADER_NOT_AVAILABLE);
    if (queue->error != KAFKA_NONE) {
        schedule(queue, RETRY_MS);
        return;
    }
    struct batch_header header;
    size_t sent = first_batch(queue, &header).length;
    queue->writer->shard->counters.consumption_written += (uint64_t)header.record_count;
    queue->batches.length -= sent;
    memmove(queue->batches.data, queue->batches.data + sent, queue->batches.length);
    if (queue->batches.length == 0) {
        buffer_free(&queue->batches);
    }
    schedule(queue, queue->batches.length > 0 ? 0 : LINGER_MS);
}

static void created(struct controller_call *call, int16_t error, struct view body)
{
    (void)error; /* the queues ask again while the topic is missing */
    (void)body;
    buffer_free(&container_of(call, struct consumption_writer, create)->create_body);
}

static void create_topic(struct consumption_writer *writer)
{
    struct view name = VIEW_LITERAL(CONSUMPTION_TOPIC);
    if (writer->create_body.length == 0) {
        writer->create.done = created;
        auto_create_call(writer->shard, &writer->create, name, &writer->create_body);
    }
}

static void send_due(struct shard_timer *timer)
{
    struct queue *queue = container_of(timer, struct queue, timer);
    struct shard *shard = queue->writer->shard;
    const struct topic_image *topic =
        metadata_topic(shard->metadata, VIEW_LITERAL(CONSUMPTION_TOPIC));
    struct batch_header header;
    assert(!queue->is_calling);
    if (topic == NULL || topic->partition_count == 0) {
        queue->error = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        create_topic(queue->writer);
        schedule(queue, RETRY_MS);
        return;
    }
    if (queue->batches.length == 0) {
        seal(queue);
    }
    int32_t partition = (int32_t)(queue - queue->writer->queues) % topic->partition_count;
    queue->is_calling = true;
    queue->call = (struct node_call){
        .api_version = PRODUCE_VERSION, .timeout_ms = TIMEOUT_MS, .done = produced};
    node_call_produce(shard, &queue->call, topic, partition, first_batch(queue, &header));
}

static struct consumption_writer *writer_of(struct shard *shard)
{
    if (shard->consumption == NULL) {
        struct consumption_writer *writer = shard->consumption = memory_new_zero(1, sizeof *writer);
        writer->shard = shard;
        for (int i = 0; i < CONSUMPTION_PARTITIONS; i++) {
            writer->queues[i] = (struct queue){writer, .timer.run = send_due};
            batch_builder_start(&writer->queues[i].open);
        }
    }
    return shard->consumption;
}

static void drop(struct queue *queue)
{
    struct consumption_writer *writer = queue->writer;
    writer->shard->counters.consumption_dropped++;
    problem_note(PROBLEM_ARCHIVE_DROPPED, ABOUT(.subject = VIEW_LITERAL(CONSUMPTION_TOPIC)),
                 "Dropping consumption events: the queue for " CONSUMPTION_TOPIC
                 " is full (%s). Consumers are not affected.",
                 queue->error != KAFKA_NONE ? kafka_error_name(queue->error) : "writes are slow");
}

void consumption_write(struct shard *shard, const struct consumption_place *place,
                       struct view value)
{
    assert(place->partition < CONSUMPTION_PARTITIONS && value.length <= BATCH_BYTES);
    struct queue *queue = &writer_of(shard)->queues[place->partition];
    shard->counters.consumption_events++;
    if (queue->batches.length >= QUEUE_MAX_BYTES) {
        drop(queue);
        return;
    }
    batch_builder_add(&queue->open, clock_wall_ms(), view_text(place->key), value, NULL, 0);
    if (queue->open.records.length >= BATCH_BYTES) {
        seal(queue);
    }
    schedule(queue, LINGER_MS);
}

void consumption_stop(struct shard *shard)
{
    for (int i = 0; shard->consumption != NULL && i < CONSUMPTION_PARTITIONS; i++) {
        shard_timer_stop(&shard->consumption->queues[i].timer);
    }
}

void consumption_close(struct shard *shard)
{
    struct consumption_writer *writer = shard->consumption;
    if (writer == NULL) {
        return;
    }
    for (int i = 0; i < CONSUMPTION_PARTITIONS; i++) {
        assert(!writer->queues[i].timer.set);
        buffer_free(&writer->queues[i].batches);
        buffer_free(&writer->queues[i].open.records);
    }
    buffer_free(&writer->create_body);
    free(writer);
    shard->consumption = NULL;
}
