/* Each partition has one batch in flight, and the messages that arrive meanwhile form the next. */
#include "features/mqtt/writer.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/quorum/auto_create_call.h"
#include "broker/request/node_call.h"
#include "broker/request/declared_topics.h"
#include "io/clock.h"
#include "io/problems.h"
#include "messages/errors.h"
#include "protocol/mqtt/record.h"
#include "protocol/partitioner.h"

enum { PRODUCE_VERSION = 13, ATTEMPT_MS = 5000, RETRY_MS = 10, CREATE_RETRY_MS = 500 };
enum { BATCH_BYTES = 512 * 1024 };

/* A Kafka topic, by name. */
struct target {
    struct list_link link;
    struct mqtt_writer *writer;
    char *name;
    struct list waiting;        /* writes without a partition yet */
    struct producer *producers; /* by partition */
    struct controller_call create;
    struct buffer create_body;
    uint64_t next_create_ms;
};

struct producer {
    UT_hash_handle hh;
    int32_t partition;
    bool is_single; /* for one message with its own producer id */
    bool is_calling;
    struct target *target;
    struct list_link link; /* in `ready` or `delayed` */
    struct uuid topic_id;
    int64_t id; /* -1: the next batch takes a new one */
    int32_t sequence;
    struct list queued;
    struct list batched;
    struct buffer batch;
    struct node_call call;
};

struct mqtt_writer {
    struct shard *shard;
    struct list targets;
    struct list ready;
    struct list delayed;
    struct shard_task task;
    struct shard_timer timer;
};

static struct mqtt_write *first_of(const struct list *writes)
{
    assert(!list_is_empty(writes));
    return container_of(writes->head.next, struct mqtt_write, link);
}

/* `offset` is that of the first, or -1. Callbacks may add writes. */
static void complete(struct list *writes, enum mqtt_reason reason, int64_t offset)
{
    struct list ended;
    list_init(&ended);
    list_append_all(&ended, writes);
    LIST_EACH(struct mqtt_write, write, &ended, link) {
        list_remove(&write->link);
        write->message.offset = offset < 0 ? -1 : offset++;
        write->done(write, reason);
    }
}

static void reject(const struct target *target, struct list *writes, const char *cause)
{
    problem_note(PROBLEM_MQTT_WRITE,
                 ABOUT(.subject = view_text(target->name), .topic = view_text(target->name)),
                 "Cannot write MQTT messages to topic %s: %s. They are not acknowledged.",
                 target->name, cause);
    complete(writes, MQTT_REJECTED, -1);
}

static bool is_late(const struct mqtt_writer *writer, const struct list *writes)
{
    return mqtt_local(writer->shard)->is_stopped ||
           clock_monotonic_ms() >= first_of(writes)->deadline_ms;
}

static void retry_due(struct shard_timer *timer)
{
    struct mqtt_writer *writer = container_of(timer, struct mqtt_writer, timer);
    list_append_all(&writer->ready, &writer->delayed);
    shard_defer(writer->shard, &writer->task);
}

static void retry_later(struct mqtt_writer *writer)
{
    if (mqtt_local(writer->shard)->is_stopped) {
        retry_due(&writer->timer);
    } else if (!writer->timer.set) {
        shard_timer_set(writer->shard, &writer->timer, RETRY_MS);
    }
}

static void schedule(struct producer *producer, bool is_delayed)
{
    struct mqtt_writer *writer = producer->target->writer;
    if (producer->is_calling || list_contains(&producer->link)) {
        return;
    }
    list_push_back(is_delayed ? &writer->delayed : &writer->ready, &producer->link);
    if (is_delayed) {
        retry_later(writer);
    } else {
        shard_defer(writer->shard, &writer->task);
    }
}

/* Gives up the batch and its sequence, and queues its messages again. */
static void reset(struct producer *producer)
{
    assert(!producer->is_calling);
    list_append_all(&producer->batched, &producer->queued);
    list_append_all(&producer->queued, &producer->batched);
    buffer_free(&producer->batch);
    producer->id = -1;
}

static void produced(struct node_call *call, const void *message)
{
    struct producer *producer = container_of(call, struct producer, call);
    struct produced_batch result = node_call_produced(message);
    assert(producer->is_calling);
    producer->is_calling = false;
    int16_t error = result.error;
    if (error == KAFKA_NONE || (producer->is_single && error == KAFKA_INVALID_PRODUCER_EPOCH)) {
        buffer_free(&producer->batch);
        complete(&producer->batched, MQTT_OK, result.base_offset);
    } else if (error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER || error == KAFKA_UNKNOWN_PRODUCER_ID ||
               error == KAFKA_INVALID_PRODUCER_EPOCH) {
        reset(producer);
    } else if (!kafka_error_is_retriable(error)) {
        reject(producer->target, &producer->batched, kafka_error_name(error));
        reset(producer);
    }
    schedule(producer, error != KAFKA_NONE);
}

/* False while there is no producer id. */
static bool build_batch(struct shard *shard, struct producer *producer,
                        const struct topic_image *topic)
{
    assert(list_is_empty(&producer->batched));
    const struct mqtt_message *first = &first_of(&producer->queued)->message;
    if (producer->id < 0 || producer->sequence > INT32_MAX / 2) {
        producer->id =
            producer->is_single ? first->producer_id : shard->broker->mqtt->producer_id(shard);
        producer->sequence = 0;
    }
    if (producer->id < 0) {
        return false;
    }
    size_t max_bytes = (size_t)topic_image_settings(topic)->max_message_bytes;
    struct batch_builder builder;
    batch_builder_start(&builder);
    builder.header.producer_id = producer->id;
    builder.header.producer_epoch = first->producer_epoch;
    builder.header.base_sequence = producer->sequence;
    LIST_EACH(struct mqtt_write, write, &producer->queued, link) {
        size_t bytes =
            BATCH_HEADER_BYTES + builder.records.length + mqtt_record_max_bytes(&write->message);
        if (builder.records.length > 0 && (bytes > max_bytes || bytes > BATCH_BYTES)) {
            break;
        }
        mqtt_record_add(&builder, &write->message);
        write->message.topic_id = topic->id;
        write->message.partition = producer->partition;
        list_remove(&write->link);
        list_push_back(&producer->batched, &write->link);
        producer->sequence++;
    }
    batch_builder_finish(&builder, 0, &producer->batch);
    return true;
}

static void run_producer(struct mqtt_writer *writer, struct producer *producer)
{
    struct list *oldest = producer->batch.length > 0 ? &producer->batched : &producer->queued;
    const struct topic_image *topic =
        metadata_topic_by_id(writer->shard->metadata, producer->topic_id);
    if (list_is_empty(oldest)) {
        if (producer->is_single) {
            memory_free(producer);
        }
    } else if (topic == NULL || is_late(writer, oldest)) {
        reset(producer); /* later messages fail too, or they would overtake these */
        complete(&producer->queued, MQTT_UNAVAILABLE, -1);
        schedule(producer, false);
    } else if (producer->batch.length > 0 || build_batch(writer->shard, producer, topic)) {
        assert(!producer->is_calling);
        producer->is_calling = true;
        producer->call = (struct node_call){
            .api_version = PRODUCE_VERSION, .timeout_ms = ATTEMPT_MS, .done = produced};
        node_call_produce(writer->shard, &producer->call, topic, producer->partition,
                          buffer_view(&producer->batch));
    } else {
        schedule(producer, true);
    }
}

static struct producer *producer_of(struct target *target, const struct topic_image *topic,
                                    const struct mqtt_message *message)
{
    int32_t partition = topic_image_has(topic, message->partition)
                            ? message->partition
                            : mqtt_record_partition(message->topic, topic->partition_count);
    struct producer *producer = NULL;
    if (message->producer_id < 0) {
        HASH_FIND_INT(target->producers, &partition, producer);
    }
    if (producer == NULL) {
        producer = memory_new_zero(1, sizeof *producer);
        producer->target = target;
        producer->partition = partition;
        producer->is_single = message->producer_id >= 0;
        list_init(&producer->queued);
        list_init(&producer->batched);
        if (!producer->is_single) {
            HASH_ADD_INT(target->producers, partition, producer);
        }
    }
    if (!uuid_equal(producer->topic_id, topic->id)) {
        producer->topic_id = topic->id;
        producer->id = -1;
    }
    return producer;
}

static void route(struct mqtt_writer *writer, struct target *target)
{
    if (is_late(writer, &target->waiting)) {
        complete(&target->waiting, MQTT_UNAVAILABLE, -1);
        return;
    }
    const struct topic_image *topic = mqtt_require_topic(writer->shard, view_text(target->name));
    if (topic == NULL) {
        retry_later(writer);
    } else if (topic_settings_validate_schemas(topic_image_settings(topic))) {
        reject(target, &target->waiting, "it has schema validation, which MQTT does not support");
    } else {
        LIST_EACH(struct mqtt_write, write, &target->waiting, link) {
            struct producer *producer = producer_of(target, topic, &write->message);
            list_remove(&write->link);
            list_push_back(&producer->queued, &write->link);
            schedule(producer, false);
        }
    }
}

static void run(struct shard_task *task)
{
    struct mqtt_writer *writer = container_of(task, struct mqtt_writer, task);
    LIST_EACH(struct target, target, &writer->targets, link) {
        if (!list_is_empty(&target->waiting)) {
            route(writer, target);
        }
    }
    for (struct list_link *link; (link = list_pop_front(&writer->ready)) != NULL;) {
        run_producer(writer, container_of(link, struct producer, link));
    }
}

static struct target *target_of(struct shard *shard, struct view name)
{
    struct mqtt_writer *writer = mqtt_local(shard)->writer;
    if (writer == NULL) {
        writer = mqtt_local(shard)->writer = memory_new_zero(1, sizeof *writer);
        writer->shard = shard;
        writer->task.run = run;
        writer->timer.run = retry_due;
        list_init(&writer->targets);
        list_init(&writer->ready);
        list_init(&writer->delayed);
    }
    LIST_EACH(struct target, target, &writer->targets, link) {
        if (view_is(name, target->name)) {
            return target;
        }
    }
    struct target *target = memory_new_zero(1, sizeof *target);
    target->writer = writer;
    target->name = view_copy_text(name);
    list_init(&target->waiting);
    list_push_back(&writer->targets, &target->link);
    return target;
}

void mqtt_write(struct shard *shard, struct mqtt_write *write)
{
    assert(write->done != NULL && write->message.topic.length > 0);
    struct target *target = target_of(shard, write->message.kafka_topic);
    write->deadline_ms = clock_monotonic_ms() + MQTT_WRITE_TIMEOUT_MS;
    list_push_back(&target->waiting, &write->link);
    shard_defer(shard, &target->writer->task);
}

static void created(struct controller_call *call, int16_t error, struct view body)
{
    struct target *target = container_of(call, struct target, create);
    assert(target->next_create_ms == UINT64_MAX);
    target->next_create_ms = clock_monotonic_ms() + CREATE_RETRY_MS;
    if (error == KAFKA_NONE) {
        error = auto_create_result(call, body);
    }
    if (error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS) {
        target->next_create_ms = 0;
    } else if (!kafka_error_is_retriable(error)) {
        problem_note(PROBLEM_MQTT_WRITE,
                     ABOUT(.subject = view_text(target->name), .topic = view_text(target->name)),
                     "Cannot create topic %s for MQTT: %s. Retrying.", target->name,
                     kafka_error_name(error));
    }
}

static void create_topic(struct shard *shard, struct target *target)
{
    target->next_create_ms = UINT64_MAX;
    target->create.done = created;
    auto_create_call(shard, &target->create, view_text(target->name), &target->create_body);
}

const struct topic_image *mqtt_require_topic(struct shard *shard, struct view name)
{
    const struct topic_image *topic = metadata_topic(shard->metadata, name);
    if (topic == NULL && !mqtt_local(shard)->is_stopped &&
        clock_monotonic_ms() >= target_of(shard, name)->next_create_ms &&
        !declared_topics_claim(shard->broker, name)) {
        create_topic(shard, target_of(shard, name));
    }
    return topic != NULL && topic->partition_count > 0 ? topic : NULL;
}

void mqtt_writer_stop(struct shard *shard)
{
    struct mqtt_local *local = mqtt_local(shard);
    assert(local->is_stopped);
    if (local->writer != NULL) {
        shard_timer_stop(&local->writer->timer);
        retry_due(&local->writer->timer);
    }
}

void mqtt_writer_free(struct mqtt_writer *writer)
{
    if (writer == NULL) {
        return;
    }
    assert(!writer->timer.set);
    LIST_EACH(struct target, target, &writer->targets, link) {
        struct producer *producer = target->producers;
        HASH_CLEAR(hh, target->producers);
        for (struct producer *next; producer != NULL; producer = next) {
            next = producer->hh.next;
            free(producer);
        }
        buffer_free(&target->create_body);
        free(target->name);
        free(target);
    }
    free(writer);
}
