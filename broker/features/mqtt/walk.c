/* A batch is unpacked whole, so a larger one than the limit is skipped. */
#include "broker/features/mqtt/walk.h"

#include <assert.h>
#include <inttypes.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "io/problems.h"

enum { MAX_UNPACKED_BYTES = 16 * 1024 * 1024 };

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

int64_t mqtt_walk(struct mqtt_walk *walk, struct view batches, int64_t from, int64_t to)
{
    struct view batch;
    struct batch_header header;
    struct buffer unpacked = {0};
    size_t work = 0;
    assert(from < to);
    while (batch_next(&batches, &batch, &header) == STATUS_OK && header.base_offset < to) {
        int64_t first = from;
        int64_t last = batch_last_offset(&header);
        struct view records;
        struct record record;
        if (batch.length <= MAX_UNPACKED_BYTES &&
            batch_unpack(batch, &header, MAX_UNPACKED_BYTES, &unpacked, &records) == STATUS_OK) {
            struct record_iterator iterator = record_iterator_start(&header, records);
            while (from < to && record_next(&iterator, &record) == STATUS_OK) {
                if (record.offset >= from && record.offset <= last && record.offset < to) {
                    from = record.offset + 1;
                    to = walk->visit(walk, &record) ? to : from;
                }
            }
            work += records.length;
        } else {
            mqtt_walk_skip(walk, header.base_offset, header.record_count,
                           "their batch exceeds 16 MiB");
            work += MAX_UNPACKED_BYTES;
        }
        if (work >= MAX_UNPACKED_BYTES && last >= first && last < to) {
            to = last + 1;
        }
    }
    buffer_free(&unpacked);
    return to;
}

void mqtt_seek_result(const struct mqtt_read_response *response, int64_t from, struct spans *spans,
                      uint32_t limit)
{
    if (!response->is_seek && response->next_offset > from) { /* release 0.3.0 has no index */
        spans_add(spans, (struct span){from, response->next_offset}, limit);
    }
    for (int32_t i = 0; i < response->spans_count; i++) {
        const struct span span = {response->spans[i].from, response->spans[i].to};
        if (span.from >= from && span.from < span.to) {
            spans_add(spans, span, limit);
        }
    }
}
