/* Each write has a producer of its own, which buffers all its records. Only the producer id is
 * kept. */
#include "client/records/bulk_write.h"

#include <assert.h>

#include "base/min_max.h"
#include "io/clock.h"
#include "io/random.h"
#include "protocol/crc32c.h"
#include "protocol/partitioner.h"

/* A batch fits the default of max.message.bytes. */
enum { BATCH_BYTES = 1000 * 1000, ACKS_ALL = -1, RECORD_HEAD_BYTES = 7 };
/* A hung leader is given up in time for a retry, and a stop waits this long for what is in
 * flight. */
enum { REQUEST_TIMEOUT_MS = 5000, STOP_WAIT_MS = 2000 };

struct bulk {
    struct bulk_writer *writer;
    struct arena *arena;
    struct bulk_records records;
    const char *end_reason; /* for the records that the producer has not finished */
};

/* A random partition, with a leader if there is such a one. */
static int32_t any_partition(const struct topic_info *topic)
{
    int32_t count = topic->partitions.count;
    int32_t chosen = count > 0 ? (int32_t)random_below((uint64_t)count) : 0;
    for (int32_t i = 1; i < count && topic->partitions.items[chosen].leader < 0; i++) {
        chosen = (chosen + 1) % count;
    }
    return chosen;
}

/* As Java's producer (KIP-794). */
static int32_t sticky_partition(struct bulk_writer *writer, const struct topic_info *topic,
                                const struct producer_record *record)
{
    bool keeps =
        writer->has_keyless_partition && writer->keyless_partition < topic->partitions.count;
    if (keeps && writer->sticky_bytes > 0) {
        keeps = writer->keyless_bytes < writer->sticky_bytes &&
                topic->partitions.items[writer->keyless_partition].leader >= 0;
    }
    if (!keeps) {
        writer->has_keyless_partition = true;
        writer->keyless_partition = any_partition(topic);
        writer->keyless_bytes = 0;
    }
    writer->keyless_bytes += RECORD_HEAD_BYTES + (int64_t)record->value.length;
    EACH_OF(header, record->headers, record->header_count) {
        writer->keyless_bytes += (int64_t)(header->key.length + header->value.length);
    }
    return writer->keyless_partition;
}

static bool choose_partitions(struct bulk_writer *writer, const struct topic_info *topic,
                              struct bulk_records records)
{
    int32_t count = topic->partitions.count;
    EACH(item, records) {
        struct producer_record *record = &item->record;
        if (count == 0 || record->partition >= count) {
            return failure_set(client_last_failure(writer->client),
                               KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "Topic %s has no partition %d.",
                               topic->name, record->partition);
        }
        if (record->partition < 0) {
            record->partition = record->key.data != NULL ? partition_of_key(record->key, count)
                                                         : sticky_partition(writer, topic, record);
        }
    }
    return true;
}

static struct failure explain(const struct bulk *bulk, struct failure failure, bool may_be_written)
{
    if (producer_blames_record(failure.code)) {
        return failure_of(bulk->arena, failure.code, view_text(failure.message));
    }
    if (failure.code == FAILURE_INTERRUPTED && bulk->end_reason != NULL) {
        failure = (struct failure){KAFKA_REQUEST_TIMED_OUT, bulk->end_reason};
    }
    bulk->writer->failure = bulk->writer->failure != 0 ? bulk->writer->failure : failure.code;
    const char *outcome = may_be_written ? "may or may not be" : "is not";
    return (struct failure){failure.code, text_format(bulk->arena, "The record %s stored. %s",
                                                      outcome, failure.message)};
}

static void delivered(void *context, const struct delivery *delivery)
{
    const struct bulk *bulk = context;
    struct failure failure = delivery->failure;
    if (failure.code == KAFKA_NONE) {
        bulk->writer->stored_count += delivery->record_count;
    } else {
        bulk->writer->bad_count += producer_blames_record(failure.code);
        failure = explain(bulk, failure, delivery->may_be_written);
    }
    for (int32_t i = 0; i < delivery->record_count; i++) {
        assert(delivery->tags[i] <= (uint64_t)bulk->records.count);
        struct bulk_record *item = &bulk->records.items[delivery->tags[i] - 1];
        bool has_offset = failure.code == KAFKA_NONE && delivery->base_offset >= 0;
        item->offset = has_offset ? delivery->base_offset + i : -1;
        item->failure = failure;
        if (failure.code == KAFKA_NONE && delivery->append_ms > 0) {
            item->record.timestamp_ms = delivery->append_ms;
        }
    }
}

static void send_records(struct bulk *bulk, struct producer *producer)
{
    struct failure failure = {0};
    int64_t now_ms = clock_wall_ms();
    EACH(item, bulk->records) {
        struct producer_record *record = &item->record;
        record->timestamp_ms = record->timestamp_ms >= 0 ? record->timestamp_ms : now_ms;
        record->tag = (uint64_t)(item - bulk->records.items) + 1;
        item->offset = -1;
        item->failure = failure;
        if (failure.code == KAFKA_NONE && !producer_send(producer, record)) {
            item->failure = failure = explain(bulk, client_failure(bulk->writer->client), false);
        }
    }
}

/* An id of another cluster at the same address could fence one of its producers. */
static uint32_t hash_cluster(struct client *client)
{
    struct view id = view_text(client_cluster_id(client));
    return id.length > 0 ? crc32c(id) : 0;
}

bool bulk_write(struct bulk_writer *writer, struct arena *arena, const char *name,
                struct bulk_records records)
{
    struct client *client = writer->client;
    struct client_config *config = client_settings(client);
    const struct client_config usual = *config;
    struct bulk bulk = {writer, arena, records};
    const struct producer_settings settings = {.acks = ACKS_ALL,
                                               .is_idempotent = true,
                                               .is_exact = true,
                                               .compression = writer->compression,
                                               .compression_level = COMPRESS_LEVEL_DEFAULT,
                                               .batch_bytes = BATCH_BYTES,
                                               .linger_ms = writer->timeout_ms,
                                               .max_request_bytes = INT32_MAX,
                                               .buffer_bytes = INT64_MAX,
                                               .max_in_flight = 1,
                                               .retries = INT32_MAX,
                                               .delivery_timeout_ms = writer->timeout_ms,
                                               .max_block_ms = writer->timeout_ms,
                                               .metadata_max_age_ms = INT32_MAX};
    struct retry retry = client_retry_start(client);
    const struct topic_info *topic;
    while ((topic = client_topic(client, name, retry.deadline)) == NULL) {
        if (!client_backoff(client, &retry)) {
            return false;
        }
    }
    if (!choose_partitions(writer, topic, records)) {
        return false;
    }
    uint32_t cluster_hash = hash_cluster(client);
    if (writer->identity->cluster_hash != cluster_hash) {
        *writer->identity = (struct producer_identity){0};
    }
    config->request_timeout_ms = (int32_t)min_i64(usual.request_timeout_ms, REQUEST_TIMEOUT_MS);
    struct producer *producer = producer_new(client, name, &settings, delivered, &bulk);
    producer_resume(producer, topic, *writer->identity);
    send_records(&bulk, producer);
    if (!producer_flush(producer)) {
        config->interrupt_fd = -1;
        bulk.end_reason = "The node is stopping.";
        bool is_drained = producer_drain(producer, clock_monotonic_ms() + STOP_WAIT_MS);
        assert(is_drained);
    }
    *writer->identity = producer_pass_on(producer);
    writer->identity->cluster_hash = cluster_hash;
    producer_free(producer);
    *config = usual;
    return true;
}
