/* A window of records has one batch for each partition, and a broker takes all of a batch or
 * nothing. The records of a rejected batch are sent again one by one, up to the one that caused the
 * rejection. */
#include "client/admin/replay_writer.h"

#include <assert.h>

#include "base/min_max.h"

/* Above the producer's estimate of a record's and a header's framing. */
enum { RECORD_OVERHEAD_BYTES = 64, HEADER_OVERHEAD_BYTES = 16 };

/* So that the letters that were written behind a failure fit a mark's metadata. */
enum { WINDOW_RECORDS = 250 };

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
    EACH_OF(tag, delivery->tags,
            delivery->failure.code == KAFKA_NONE ? delivery->record_count : 0) {
        struct replayed_record *record = &writer->pending.items[*tag - 1];
        record->is_written = true;
        writer->written++;
        writer->copies += record->is_copy;
    }
    /* The failure of the earliest letter is the one to report. */
    if (delivery->failure.code != KAFKA_NONE &&
        (writer->undelivered.code == KAFKA_NONE || delivery->tags[0] < writer->undelivered_tag)) {
        writer->undelivered_tag = delivery->tags[0];
        failure_set(&writer->undelivered, delivery->failure.code, "%s-%d: %s", writer->topic,
                    delivery->partition, delivery->failure.message);
    }
}

static bool send_record(struct replay_writer *writer, const struct replayed_record *one)
{
    struct producer_record record = {one->record.key, one->record.value,
                                     .partition = one->partition, .timestamp_ms = -1,
                                     .tag = (uint64_t)(one - writer->pending.items) + 1};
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

/* Writes those of the records that have the first one's topic, and are not written yet. */
static bool write_topic(struct replay_writer *writer, const struct replayed_record *records,
                        int32_t count)
{
    bool is_done = true;
    if (writer->topic != records->topic) {
        close_producer(writer); /* it serves one topic */
        writer->topic = records->topic;
    }
    if (writer->producer == NULL) {
        writer->producer =
            producer_new(writer->client, writer->topic, &writer->settings, delivered, writer);
    }
    EACH_OF(record, records, count) {
        is_done = is_done && (record->is_written || record->topic != writer->topic ||
                              send_record(writer, record));
    }
    is_done = is_done && producer_flush(writer->producer) &&
              client_check(writer->client, writer->undelivered.code,
                           view_text(writer->undelivered.message));
    if (!is_done) {
        close_producer(writer);
    }
    return is_done;
}

/* The arena stays for `written_later` after a failure. */
bool replay_writer_flush(struct replay_writer *writer)
{
    bool is_done = true;
    bool goes_singly = false;
    for (int32_t i = 0; i < writer->pending.count && is_done; i++) {
        const struct replayed_record *record = &writer->pending.items[i];
        int32_t count = goes_singly ? 1 : writer->pending.count - i;
        is_done = record->is_written || write_topic(writer, record, count);
        if (!is_done && count > 1 && producer_blames_record(client_failure(writer->client).code)) {
            goes_singly = true;
            is_done = record->is_written || write_topic(writer, record, 1);
        }
    }
    EACH(record, writer->pending) {
        if (writer->failed < 0 && !record->is_written) {
            writer->failed = record->letter_offset;
        } else if (writer->failed >= 0 && record->is_written) {
            offset_ranges_append(&writer->arena, &writer->written_later, record->letter_offset);
        }
    }
    if (writer->failed < 0) {
        arena_free(&writer->arena);
    }
    writer->pending.items = NULL;
    writer->pending.count = 0;
    writer->pending_bytes = 0;
    return writer->failed < 0;
}

static size_t batch_bytes_with(const struct replay_writer *writer,
                               const struct replayed_record *added)
{
    size_t bytes = BATCH_HEADER_BYTES + added->bytes;
    EACH(record, writer->pending) {
        bytes += record->topic == added->topic && record->partition == added->partition
                     ? record->bytes
                     : 0;
    }
    return bytes;
}

bool replay_writer_add(struct replay_writer *writer, const char *topic,
                       struct replayed_record record)
{
    assert(writer->failed < 0);
    const struct producer_settings *settings = &writer->settings;
    struct record *parts = &record.record;
    size_t window_room = (size_t)settings->buffer_bytes / 4;
    size_t room =
        min_u64((uint64_t)min_i64(settings->batch_bytes, settings->max_request_bytes), window_room);
    record.topic = topic;
    record.bytes = parts->body.length + RECORD_OVERHEAD_BYTES +
                   (size_t)parts->header_count * HEADER_OVERHEAD_BYTES;
    bool is_kept = record.partition >= 0 && BATCH_HEADER_BYTES + record.bytes <= room;
    bool joins = is_kept && writer->pending.count < WINDOW_RECORDS &&
                 batch_bytes_with(writer, &record) <= room &&
                 writer->pending_bytes + record.bytes <= window_room;
    if (!joins && !replay_writer_flush(writer)) {
        return false;
    }
    if (is_kept) {
        *parts = (struct record){.key = arena_copy(&writer->arena, parts->key),
                                 .value = arena_copy(&writer->arena, parts->value),
                                 .headers = arena_copy(&writer->arena, parts->headers)};
    }
    *ARRAY_PUSH(&writer->arena, writer->pending) = record;
    writer->pending_bytes += record.bytes;
    return is_kept || replay_writer_flush(writer);
}
