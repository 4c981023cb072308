/* Copies one page of records to a topic. They never become text, so any record can be copied. */
#include "base/list.h"
#include "client/records/bulk_write.h"
#include "features/http_api/handlers.h"
#include "features/http_api/reading.h"

enum { REJECTED_LISTED_MAX = 20, RECORD_OVERHEAD_BYTES = 256 };

struct copy {
    struct reading reading;
    bool keeps_partitions;
    bool keeps_timestamps;
    int32_t partition_count; /* of the target */
    struct bulk_writer writer;
    struct bulk_records records;
    struct partition_offsets origins; /* of the records */
};

static bool take(struct reading *reading, const struct consumed *one)
{
    struct copy *copy = container_of(reading, struct copy, reading);
    struct arena *arena = reading->exchange->arena;
    const struct record *record = &one->record;
    size_t bytes = record->body.length + RECORD_OVERHEAD_BYTES +
                   (size_t)record->header_count * 2 * sizeof(struct record_header);
    if (!api_reserve(reading->exchange, (BULK_COPIES + 1) * bytes) ||
        !api_hold(reading->exchange, BULK_COPIES * bytes)) {
        return false;
    }
    struct record_header *headers = ARRAY_NEW(arena, record->header_count, struct record_header);
    struct view rest = arena_copy(arena, record->headers);
    int32_t count = 0;
    while (count < record->header_count &&
           record_next_header(&rest, &headers[count]) == STATUS_OK) {
        count++;
    }
    /* Records without a key keep their order. */
    bool is_by_key = !copy->keeps_partitions && record->key.data != NULL;
    ARRAY_PUSH(arena, copy->records)->record =
        (struct producer_record){arena_copy(arena, record->key),
                                 arena_copy(arena, record->value),
                                 headers,
                                 count,
                                 is_by_key ? -1 : one->partition % copy->partition_count,
                                 copy->keeps_timestamps ? record->timestamp : -1};
    *ARRAY_PUSH(arena, copy->origins) =
        (struct partition_offset){{one->topic, one->partition}, record->offset};
    if (batch_compression(one->batch) != COMPRESSION_NONE) { /* a record may fit only so */
        copy->writer.compression = batch_compression(one->batch);
    }
    reading->result_bytes += bytes;
    return true;
}

/* `keep` is null unless the request has chosen. */
static bool plan_partitions(struct copy *copy, const char *target, const json_t *keep)
{
    struct exchange *exchange = copy->reading.exchange;
    const struct topic_info *source = api_topic(exchange);
    const struct topic_info *topic = source != NULL ? api_topic_named(exchange, target) : NULL;
    if (topic == NULL) {
        return false;
    }
    copy->partition_count = topic->partitions.count;
    copy->keeps_partitions =
        keep != NULL ? json_is_true(keep) : source->partitions.count == copy->partition_count;
    int32_t needed = 0;
    EACH(key, copy->reading.partitions) {
        needed = copy->keeps_partitions ? key->partition : 0;
    }
    return needed < copy->partition_count ||
           api_fail(exchange, KAFKA_INVALID_REQUEST, "Topic %s has no partition %d.", target,
                    needed);
}

/* The cursor passes a record that the target rejects, and stays before one that may be sent
 * again. */
static json_t *result_of(struct copy *copy)
{
    struct reading *reading = &copy->reading;
    json_t *rejected = json_array();
    json_t *stop = NULL;
    int64_t rejected_count = 0;
    for (int32_t i = 0; i < copy->records.count; i++) {
        const struct failure failure = copy->records.items[i].failure;
        const struct partition_offset origin = copy->origins.items[i];
        bool is_rejected = producer_blames_record(failure.code);
        if (failure.code != KAFKA_NONE && !is_rejected) {
            reading_rewind(reading, origin.key.partition, origin.offset);
        }
        if (failure.code == KAFKA_NONE ||
            (is_rejected ? rejected_count++ >= REJECTED_LISTED_MAX : stop != NULL)) {
            continue;
        }
        json_t *item = json_pack("{sisIso}", "partition", origin.key.partition, "offset",
                                 (json_int_t)origin.offset, "error", api_json_failure(failure));
        if (is_rejected) {
            json_array_append_new(rejected, item);
        } else {
            stop = item;
        }
    }
    const struct reading_rest rest = reading_rest(reading);
    reading->exchange->call->status =
        stop != NULL || rejected_count > 0 ? HTTP_MULTI_STATUS : reading->exchange->call->status;
    return json_pack("{sIsbsIsoso?sssIsIsI}", "copied", (json_int_t)copy->writer.stored_count,
                     "kept_partitions", copy->keeps_partitions, "rejected_count",
                     (json_int_t)rejected_count, "rejected", rejected, "stopped_at", stop, "next",
                     reading_cursor(reading, false), "remaining", (json_int_t)rest.remaining,
                     "behind_transaction", (json_int_t)rest.behind_transaction, "undecoded",
                     (json_int_t)reading->undecoded);
}

json_t *api_copy_records(struct exchange *exchange)
{
    json_t *body = exchange->body;
    struct copy copy = {
        {exchange, READING_LIMIT_MAX, take},
        .keeps_timestamps = api_flag(exchange, body, "keep_timestamps"),
        .writer = {exchange->client, &exchange->call->producer, COMPRESSION_NONE, BULK_TIMEOUT_MS}};
    const char *target = api_text(exchange, body, "target", true);
    bool has_chosen = json_is_boolean(json_object_get(body, "keep_partitions"));
    const json_t *keep = json_boolean(api_flag(exchange, body, "keep_partitions"));
    bool is_done = reading_start(&copy.reading) &&
                   plan_partitions(&copy, target, has_chosen ? keep : NULL) &&
                   reading_next_page(&copy.reading, 0) &&
                   (copy.records.count == 0 ||
                    bulk_write(&copy.writer, exchange->arena, target, copy.records));
    json_t *result = is_done ? result_of(&copy) : NULL;
    reading_free(&copy.reading);
    return result;
}
