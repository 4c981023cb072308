/* A scan of one partition of the archive, from the earliest time at which the record can have been
 * appended. */
#include "client/admin/consumption/trace.h"

#include <inttypes.h>
#include <string.h>

#include "client/admin/configs.h"
#include "client/admin/offsets.h"
#include "client/records/partition_reader.h"
#include "io/clock.h"
#include "protocol/consumption.h"

enum { PAGE_MS = 1000, FETCH_BYTES = 512 * 1024, CLOCK_SKEW_MS = 10 * 60 * 1000 };

struct scan {
    struct client *client;
    struct arena *arena;
    struct trace *trace;
    struct consumption_place place;
    struct partition_reader reader;
    int64_t max_ahead_ms; /* of a record's timestamp */
};

static bool list_offset(const struct scan *scan, struct topic_partition key, int64_t timestamp,
                        int64_t *offset)
{
    struct partition_offsets offsets;
    if (!admin_require_offsets(scan->client, scan->arena, (struct topic_partitions){&key, 1},
                               timestamp, &offsets)) {
        return false;
    }
    assert(offsets.count == 1);
    *offset = offsets.items->offset;
    return true;
}

/* Null after a failure. */
static const struct topic_info *find_topic(const struct scan *scan, const char *name)
{
    struct topic_infos topics;
    return client_fetch_topics(scan->client, &(struct strings){&name, 1}, scan->arena, &topics) &&
                   client_check_results(scan->client, topics.count, 1) &&
                   client_check(scan->client, topics.items->error_code, VIEW_NULL)
               ? topics.items
               : NULL;
}

static bool find_record(struct scan *scan)
{
    const struct trace *trace = scan->trace;
    const struct topic_info *topic = find_topic(scan, trace->key.topic);
    int64_t end = 0;
    if (topic == NULL) {
        return false;
    }
    if (trace->key.partition >= topic->partitions.count) {
        return failure_set(client_last_failure(scan->client), KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                           "Topic %s has no partition %d.", topic->name, trace->key.partition);
    }
    scan->place = consumption_place_of(topic->id, trace->key.partition);
    return list_offset(scan, trace->key, ADMIN_LATEST, &end) &&
           (trace->offset < end ||
            failure_set(client_last_failure(scan->client), KAFKA_RESOURCE_NOT_FOUND,
                        "The partition ends before offset %" PRId64 ".", end));
}

static bool read_settings(struct scan *scan)
{
    struct trace *trace = scan->trace;
    struct resource_configs configs;
    if (!admin_describe_configs(scan->client, scan->arena, ADMIN_TOPIC,
                                (struct strings){&trace->key.topic, 1}, false, &configs) ||
        !client_check_results(scan->client, configs.count, 1)) {
        return false;
    }
    const char *setting = admin_config_value(configs.items, CONSUMPTION_SETTING);
    const char *ahead = admin_config_value(configs.items, "message.timestamp.after.max.ms");
    trace->state = configs.items->failure.code != KAFKA_NONE         ? TRACE_UNKNOWN
                   : setting != NULL && strcmp(setting, "true") == 0 ? TRACE_ON
                                                                     : TRACE_OFF;
    if (ahead == NULL || !text_to_int64(ahead, 0, INT64_MAX, &scan->max_ahead_ms)) {
        scan->max_ahead_ms = INT64_MAX;
    }
    return true;
}

/* ADMIN_EARLIEST if the record is deleted or cannot be read. */
static int64_t earliest_append_ms(struct scan *scan)
{
    const struct trace *trace = scan->trace;
    struct record record;
    bool is_known = partition_reader_read(&scan->reader, trace->key.topic, trace->key.partition,
                                          trace->offset, &record) == STATUS_OK &&
                    record.offset == trace->offset && record.timestamp > CLOCK_SKEW_MS &&
                    record.timestamp - CLOCK_SKEW_MS > scan->max_ahead_ms &&
                    record.timestamp - CLOCK_SKEW_MS < clock_wall_ms();
    return is_known ? record.timestamp - CLOCK_SKEW_MS - scan->max_ahead_ms : ADMIN_EARLIEST;
}

static json_t *text_in(const json_t *event, const char *name)
{
    json_t *value = json_object_get(event, name);
    return json_is_string(value) ? value : json_null();
}

static void add_item(struct trace *trace, json_t *item)
{
    assert(item != NULL);
    for (size_t i = 0; i < json_array_size(trace->items); i++) {
        if (json_equal(json_array_get(trace->items, i), item)) {
            json_decref(item);
            return;
        }
    }
    json_array_append_new(trace->items, item);
}

static bool read_event(struct scan *scan, const struct record *record)
{
    json_t *event =
        json_loadb((const char *)record->value.data, record->value.length, JSON_ALLOW_NUL, NULL);
    const json_t *ranges = json_object_get(event, "ranges");
    bool is_valid = json_integer_value(json_object_get(event, "version")) == CONSUMPTION_VERSION;
    for (size_t i = 0; is_valid && i < json_array_size(ranges); i++) {
        const char *action;
        json_t *first;
        json_int_t last;
        is_valid = json_unpack(json_array_get(ranges, i), "[soI]", &action, &first, &last) == 0 &&
                   (json_is_integer(first) || json_is_null(first));
        if (is_valid && json_integer_value(first) <= scan->trace->offset &&
            scan->trace->offset <= last) {
            add_item(scan->trace,
                     json_pack("{sIsOsssOsIsOsOsOsOsO*sI}", "timestamp",
                               json_integer_value(json_object_get(event, "timestamp")), "group",
                               text_in(event, "group"), "action", action, "first_offset", first,
                               "last_offset", last, "client_id", text_in(event, "client_id"),
                               "user", text_in(event, "user"), "address", text_in(event, "address"),
                               "member_id", text_in(event, "member_id"), "cause",
                               json_object_get(event, "cause"), "sequence",
                               json_integer_value(json_object_get(event, "sequence"))));
        }
    }
    json_decref(event);
    return is_valid || failure_set(client_last_failure(scan->client), FAILURE_PROTOCOL,
                                   "The event at offset %" PRId64 " of " CONSUMPTION_TOPIC
                                   "-%d has an unknown format.",
                                   record->offset, scan->place.partition);
}

static bool read_page(struct scan *scan)
{
    struct trace *trace = scan->trace;
    const struct topic_info *archive = find_topic(scan, CONSUMPTION_TOPIC);
    if (archive == NULL || archive->partitions.count == 0) { /* the first event creates it */
        trace->cursor = -1;
        return archive != NULL ||
               client_failure(scan->client).code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    scan->place.partition %= archive->partitions.count;
    const struct topic_partition key = {CONSUMPTION_TOPIC, scan->place.partition};
    size_t max_items = json_array_size(trace->items) + TRACE_PAGE_ITEMS;
    int64_t at = 0;
    int64_t end = 0;
    if (!list_offset(scan, key, trace->cursor < 0 ? earliest_append_ms(scan) : ADMIN_EARLIEST,
                     &at) ||
        !list_offset(scan, key, ADMIN_LATEST, &end)) {
        return false;
    }
    at = at < 0 ? end : at > trace->cursor ? at : trace->cursor;
    for (uint64_t end_ms = clock_monotonic_ms() + PAGE_MS;
         at < end && json_array_size(trace->items) < max_items && clock_monotonic_ms() < end_ms;) {
        struct record record;
        enum status status =
            partition_reader_read(&scan->reader, key.topic, key.partition, at, &record);
        if (status == STATUS_NOT_FOUND) { /* retention has passed it, or the rest is compacted */
            at = client_failure(scan->client).code == KAFKA_OFFSET_OUT_OF_RANGE ? at + 1 : end;
            break;
        }
        if (status != STATUS_OK ||
            (view_is(record.key, scan->place.key) && !read_event(scan, &record))) {
            return false;
        }
        at = record.offset + 1;
    }
    trace->cursor = at < end ? at : -1;
    return true;
}

bool admin_trace(struct client *client, struct arena *arena, struct trace *trace)
{
    struct scan scan = {client, arena, trace};
    assert(trace->key.partition >= 0 && trace->offset >= 0 && json_is_array(trace->items));
    if (!find_record(&scan) || !read_settings(&scan)) {
        return false;
    }
    if (trace->state == TRACE_OFF) {
        trace->cursor = -1;
        return true;
    }
    partition_reader_init(&scan.reader, client, FETCH_BYTES);
    fetched_limit(&scan.reader.fetched, TRACE_BATCH_MAX_BYTES);
    bool is_done = read_page(&scan);
    partition_reader_free(&scan.reader);
    if (!is_done && client_failure(client).code == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        failure_set(client_last_failure(client), KAFKA_TOPIC_AUTHORIZATION_FAILED,
                    "A trace needs Read on the topic " CONSUMPTION_TOPIC ".");
    }
    return is_done;
}
