/* A record counts only in the Kafka topic that its key maps to. Otherwise the right to write to one
 * Kafka topic would reach the subscribers of all. */
#include "broker/mqtt_listener/chunk.h"

#include <assert.h>
#include <inttypes.h>

#include "base/log.h"
#include "base/memory.h"
#include "protocol/mqtt/record.h"

enum { MAX_BYTES = 1024 * 1024, MAX_UNPACKED_BYTES = 16 * 1024 * 1024 };

struct decoder {
    struct shard *shard;
    int topic;
    const struct mqtt_read_request *request;
    struct mqtt_chunk *chunk;
    struct buffer properties;
};

static void skip(const struct decoder *decoder, int64_t offset, int64_t count, const char *cause)
{
    mqtt_count(decoder->shard, MQTT_METRIC_SKIPPED, count);
    if (mqtt_may_log(decoder->shard)) {
        log_warn("mqtt",
                 "MQTT subscribers skip %" PRId64 " records of %.*s-%d at offset %" PRId64 ": %s.",
                 count, VIEW_PRINT(decoder->shard->broker->mqtt->rules.topics[decoder->topic]),
                 decoder->request->partition, offset, cause);
    }
}

static void add_record(struct decoder *decoder, const struct record *record)
{
    struct arena *arena = &decoder->chunk->arena;
    struct mqtt_message message;
    assert(record->offset >= decoder->chunk->from);
    if (!mqtt_record_read(record, &decoder->properties, &message) ||
        mqtt_rules_topic(&decoder->shard->broker->mqtt->rules, message.topic) != decoder->topic) {
        mqtt_count(decoder->shard, MQTT_METRIC_SKIPPED, 1);
        return;
    }
    message.topic = arena_copy(arena, message.topic);
    message.payload = arena_copy(arena, message.payload);
    message.client_id = arena_copy(arena, message.client_id);
    message.properties =
        message.properties.length > 0 ? arena_copy(arena, message.properties) : VIEW_EMPTY;
    message.topic_id = decoder->request->topic_id;
    message.partition = decoder->request->partition;
    buffer_append(&decoder->chunk->messages, &message, sizeof message);
}

/* False if the chunk is full before the batch's end. */
static bool add_records(struct decoder *decoder, const struct batch_header *header,
                        struct view records)
{
    struct mqtt_chunk *chunk = decoder->chunk;
    struct record_iterator iterator = record_iterator_start(header, records);
    for (struct record record; record_next(&iterator, &record) == STATUS_OK;) {
        if (chunk->arena.used_bytes + chunk->messages.length >= MAX_BYTES) {
            return false;
        }
        if (record.offset >= chunk->to && record.offset <= batch_last_offset(header)) {
            add_record(decoder, &record);
            chunk->to = record.offset + 1;
        }
    }
    return true;
}

struct mqtt_chunk *mqtt_chunk_new(struct shard *shard, int topic,
                                  const struct mqtt_read_request *request,
                                  const struct mqtt_read_response *response)
{
    assert(response->next_offset > request->offset);
    struct mqtt_chunk *chunk = memory_new_zero(1, sizeof *chunk);
    struct decoder decoder = {shard, topic, request, chunk};
    struct view rest = response->batches;
    struct view batch;
    struct batch_header header;
    struct buffer unpacked = {0};
    size_t work = 0;
    bool is_whole = true;
    arena_init(&chunk->arena, SIZE_MAX);
    chunk->from = chunk->to = request->offset;
    if (response->start_offset > chunk->from) {
        skip(&decoder, chunk->from, response->start_offset - chunk->from, "they were deleted");
        chunk->to = response->start_offset;
    }
    while (is_whole && batch_next(&rest, &batch, &header) == STATUS_OK) {
        struct view records;
        if (batch.length <= MAX_UNPACKED_BYTES &&
            batch_unpack(batch, &header, MAX_UNPACKED_BYTES, &unpacked, &records) == STATUS_OK) {
            is_whole = add_records(&decoder, &header, records);
            work += records.length;
        } else {
            skip(&decoder, header.base_offset, header.record_count, "their batch exceeds 16 MiB");
            work += MAX_UNPACKED_BYTES;
        }
        if (is_whole && work >= MAX_UNPACKED_BYTES && batch_last_offset(&header) >= chunk->from) {
            chunk->to = batch_last_offset(&header) + 1;
            is_whole = false;
        }
    }
    chunk->to = is_whole ? response->next_offset : chunk->to;
    assert(chunk->to > chunk->from);
    buffer_free(&unpacked);
    buffer_free(&decoder.properties);
    return chunk;
}

void mqtt_chunk_free(struct mqtt_chunk *chunk)
{
    assert(!list_contains(&chunk->in_feed) && !list_contains(&chunk->in_cache));
    buffer_free(&chunk->messages);
    arena_free(&chunk->arena);
    memory_free(chunk);
}

size_t mqtt_chunk_bytes(const struct mqtt_chunk *chunk)
{
    return sizeof *chunk + chunk->messages.capacity + chunk->arena.used_bytes;
}

struct mqtt_range mqtt_chunk_range(const struct mqtt_chunk *chunk, int64_t offset)
{
    assert(offset >= chunk->from && offset < chunk->to);
    struct mqtt_range range = {.at = (const void *)chunk->messages.data, .to = chunk->to};
    range.end = range.at != NULL ? range.at + chunk->messages.length / sizeof *range.at : NULL;
    for (const struct mqtt_message *high = range.end; range.at != high;) {
        const struct mqtt_message *middle = range.at + (high - range.at) / 2;
        if (middle->offset < offset) {
            range.at = middle + 1;
        } else {
            high = middle;
        }
    }
    return range;
}
