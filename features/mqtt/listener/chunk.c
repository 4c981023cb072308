/* A record counts only in the Kafka topic that its key maps to. Otherwise the right to write to one
 * Kafka topic would reach the subscribers of all. */
#include "features/mqtt/listener/chunk.h"

#include <assert.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "features/mqtt/walk.h"
#include "protocol/mqtt/record.h"

enum { MAX_BYTES = 1024 * 1024 };

struct decoder {
    struct mqtt_walk walk;
    int topic;
    struct mqtt_chunk *chunk;
    int32_t tail_epoch;
    struct buffer properties;
};

static bool add_record(struct mqtt_walk *walk, const struct record *record)
{
    struct decoder *decoder = container_of(walk, struct decoder, walk);
    struct arena *arena = &decoder->chunk->arena;
    struct mqtt_message message;
    assert(record->offset >= decoder->chunk->from);
    mqtt_count(walk->shard, MQTT_METRIC_READ, 1);
    if (!mqtt_record_read(record, &decoder->properties, &message) ||
        mqtt_rules_topic(&walk->shard->broker->mqtt->rules, message.topic) != decoder->topic) {
        mqtt_count(walk->shard, MQTT_METRIC_SKIPPED, 1);
        return true;
    }
    message.topic = arena_copy(arena, message.topic);
    message.payload = arena_copy(arena, message.payload);
    message.client_id = arena_copy(arena, message.client_id);
    message.properties =
        message.properties.length > 0 ? arena_copy(arena, message.properties) : VIEW_EMPTY;
    message.topic_id = walk->topic_id;
    message.partition = walk->partition;
    message.tail_epoch = decoder->tail_epoch;
    buffer_append(&decoder->chunk->messages, &message, sizeof message);
    return arena->used_bytes + decoder->chunk->messages.length < MAX_BYTES;
}

struct mqtt_chunk *mqtt_chunk_new(struct shard *shard, int topic,
                                  const struct mqtt_read_request *request,
                                  const struct mqtt_read_response *response)
{
    assert(response->next_offset > request->offset);
    struct mqtt_chunk *chunk = memory_new_zero(1, sizeof *chunk);
    struct decoder decoder = {{shard, request->topic_id, request->partition, add_record},
                              topic,
                              chunk,
                              response->tail_epoch};
    bool is_cut = request->below > request->offset && request->below < response->next_offset;
    int64_t end = is_cut ? request->below : response->next_offset;
    arena_init(&chunk->arena, SIZE_MAX);
    chunk->from = chunk->to = request->offset;
    chunk->log_start = response->start_offset;
    if (chunk->log_start > chunk->from) {
        mqtt_walk_skip(&decoder.walk, chunk->from, chunk->log_start - chunk->from,
                       "they were deleted");
        chunk->to = chunk->log_start;
    }
    if (chunk->to < end) {
        chunk->to = mqtt_walk(&decoder.walk, response->batches, chunk->to, end);
    }
    buffer_free(&decoder.properties);
    if (chunk->to == chunk->from) {
        mqtt_chunk_free(chunk);
        return NULL;
    }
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
    struct mqtt_range range = {
        .at = (const void *)chunk->messages.data, .to = chunk->to, .log_start = chunk->log_start};
    if (range.at != NULL) {
        range.end = range.at + chunk->messages.length / sizeof *range.at;
        range.at += LOWER_BOUND(i, range.end - range.at, range.at[i].offset < offset);
    }
    return range;
}
