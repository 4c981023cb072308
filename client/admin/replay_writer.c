/* One batch is in flight at a time, and a broker takes all of it or nothing. The records of a
 * rejected batch are sent again one by one, up to the one that caused the rejection. */
#include "client/admin/replay_writer.h"

#include <assert.h>

#include "base/min_max.h"

/* Above the producer's estimate of a record's and a header's framing. */
enum { RECORD_OVERHEAD_BYTES = 64, HEADER_OVERHEAD_BYTES = 16 };

void replay_writer_init(struct replay_writer *writer, struct client *client,
                        struct producer_settings settings)
{
    *writer = (struct replay_writer){.failed = -1, .client = client, .settings = settings};
    writer->settings.linger_ms = INT32_MAX; /* only a flush sends */
    array_arena_init(&writer->arena);
}

static void close_producer(struct replay_writer *writer)
{
    if (writer->producer != NULL) {
        producer_free(writer->producer);
    }
    writer->producer = NULL;
    writer->undelivered.code = KAFKA_NONE;
}

void replay_writer_free(struct replay_writer *writer)
{
    close_producer(writer);
    arena_free(&writer->arena);
}

static void delivered(void *context, const struct delivery *delivery)
{
    struct replay_writer *writer = context;
    if (delivery->failure.code != KAFKA_NONE && writer->undelivered.code == KAFKA_NONE) {
        failure_set(&writer->undelivered, delivery->failure.code, "%s-%d: %s", writer->topic,
                    delivery->partition, delivery->failure.message);
    }
}

static bool send_record(struct replay_writer *writer, const struct replayed_record *one)
{
    struct producer_record record = {one->record.key, one->record.value,
                                     .partition = one->partition, .timestamp_ms = -1};
    struct record_header *kept = NULL;
    struct view rest = one->record.headers;
    struct record_header header;
    while (record_next_header(&rest, &header) == STATUS_OK) {
        /* The record was due once, so it is not delayed again. */
        if (!view_is(header.key, "ottla-delay-ms") && !view_is(header.key, "ottla-deliver-at") &&
            !dead_letter_adds(one->dropped, header.key)) {
            *ARRAY_PUSH_TO(&writer->arena, kept, record.header_count) = header;
        }
    }
    record.headers = kept;
    return producer_send(writer->producer, &record);
}

static bool write_batch(struct replay_writer *writer, const struct replayed_record *records,
                        int32_t count)
{
    bool is_done = true;
    if (writer->producer == NULL) {
        writer->producer =
            producer_new(writer->client, writer->topic, &writer->settings, delivered, writer);
    }
    EACH_OF(record, records, count) {
        is_done = is_done && send_record(writer, record);
    }
    if (!is_done || !producer_flush(writer->producer) ||
        !client_check(writer->client, writer->undelivered.code,
                      view_text(writer->undelivered.message))) {
        writer->failed = records->letter_offset;
        close_producer(writer);
        return false;
    }
    EACH_OF(record, records, count) {
        writer->written++;
        writer->copies += record->is_copy;
    }
    return true;
}

bool replay_writer_flush(struct replay_writer *writer)
{
    int32_t count = writer->pending.count;
    bool is_done = count == 0 || write_batch(writer, writer->pending.items, count);
    if (!is_done && count > 1 && producer_blames_record(client_failure(writer->client).code)) {
        writer->failed = -1;
        is_done = true;
        EACH(record, writer->pending) {
            is_done = is_done && write_batch(writer, record, 1);
        }
    }
    arena_free(&writer->arena);
    writer->pending.items = NULL;
    writer->pending.count = 0;
    writer->pending_bytes = 0;
    return is_done;
}

bool replay_writer_add(struct replay_writer *writer, const char *topic,
                       struct replayed_record record)
{
    assert(writer->failed < 0);
    const struct producer_settings *settings = &writer->settings;
    struct record *parts = &record.record;
    size_t room = (size_t)min_i64(min_i64(settings->batch_bytes, settings->max_request_bytes),
                                  settings->buffer_bytes / 2);
    size_t bytes = parts->body.length + RECORD_OVERHEAD_BYTES +
                   (size_t)parts->header_count * HEADER_OVERHEAD_BYTES;
    bool joins = writer->pending.count > 0 && writer->topic == topic &&
                 writer->pending.items->partition == record.partition &&
                 BATCH_HEADER_BYTES + writer->pending_bytes + bytes <= room;
    if (!joins && !replay_writer_flush(writer)) {
        return false;
    }
    if (writer->topic != topic) {
        close_producer(writer); /* it serves one topic */
        writer->topic = topic;
    }
    bool is_kept = record.partition >= 0 && BATCH_HEADER_BYTES + bytes <= room;
    if (is_kept) {
        *parts = (struct record){.key = arena_copy(&writer->arena, parts->key),
                                 .value = arena_copy(&writer->arena, parts->value),
                                 .headers = arena_copy(&writer->arena, parts->headers)};
    }
    *ARRAY_PUSH(&writer->arena, writer->pending) = record;
    writer->pending_bytes += bytes;
    return is_kept || replay_writer_flush(writer);
}
