/* A walk skips only the records that Produce would reject. */
#include "features/mqtt/walk.h"

#include <assert.h>
#include <inttypes.h>

#include "base/min_max.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/read.h"
#include "io/problems.h"

void mqtt_walk_skip(const struct mqtt_walk *walk, int64_t offset, int64_t count, const char *cause)
{
    const struct topic_image *topic = metadata_topic_by_id(walk->shard->metadata, walk->topic_id);
    mqtt_count(walk->shard, MQTT_METRIC_SKIPPED, count);
    if (topic != NULL) {
        problem_note(PROBLEM_MQTT_REJECTED, ABOUT(.subject = topic->name),
                     "MQTT subscribers skip %" PRId64 " records of %.*s-%d at offset %" PRId64
                     ": %s.",
                     count, VIEW_PRINT(topic->name), walk->partition, offset, cause);
    }
}

/* Visits the batch's records from *from on, and moves that. False ends the walk. */
static bool walk_batch(struct mqtt_walk *walk, struct batch_reader *reader, struct view batch,
                       const struct batch_header *header, int64_t *from, int64_t to)
{
    const struct record *record = &reader->record;
    int64_t end = min_i64(batch_last_offset(header) + 1, to);
    while (*from < end) {
        enum status status = batch_reader_find(reader, batch, header, *from, INT64_MIN);
        if (status == STATUS_BUSY) {
            return false;
        }
        if (status == STATUS_CORRUPT || status == STATUS_UNSUPPORTED) {
            mqtt_walk_skip(walk, *from, end - *from, "their batch cannot be read");
        }
        if ((status != STATUS_OK && status != STATUS_LIMIT) || record->offset >= end) {
            *from = end;
            break;
        }
        *from = record->offset + 1;
        if (status == STATUS_LIMIT ||
            (batch_compression(header) != COMPRESSION_NONE &&
             record_cost_bytes(record->body.length, record->header_count) >
                 reader->max_record_bytes)) {
            mqtt_walk_skip(walk, record->offset, 1,
                           "they expand beyond 16 MiB and the topic's max.message.bytes");
        } else if (!walk->visit(walk, record)) {
            return false;
        }
    }
    return true;
}

int64_t mqtt_walk(struct mqtt_walk *walk, struct view batches, int64_t from, int64_t to)
{
    const struct topic_image *topic = metadata_topic_by_id(walk->shard->metadata, walk->topic_id);
    struct batch_reader reader = {
        walk->shard, walk->topic_id, walk->partition,
        record_limit_bytes(topic != NULL ? topic_image_settings(topic)->max_message_bytes : 0)};
    struct view batch;
    struct batch_header header;
    bool goes_on = true;
    assert(from < to);
    while (goes_on && batch_next(&batches, &batch, &header) == STATUS_OK &&
           header.base_offset < to) {
        from = max_i64(from, header.base_offset);
        goes_on = walk_batch(walk, &reader, batch, &header, &from, to);
    }
    batch_reader_end(&reader);
    return goes_on ? to : from;
}

void mqtt_seek_result(const struct mqtt_read_response *response, int64_t from, struct spans *spans,
                      uint32_t limit)
{
    if (!response->is_seek && response->next_offset > from) { /* the request had no filter */
        spans_add(spans, (struct span){from, response->next_offset}, limit);
    }
    for (int32_t i = 0; i < response->spans_count; i++) {
        const struct span span = {response->spans[i].from, response->spans[i].to};
        if (span.from >= from && span.from < span.to) {
            spans_add(spans, span, limit);
        }
    }
}
