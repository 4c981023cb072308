/* Reads and searches records. One request does a bounded amount of work, and returns a cursor with
 * the next offset of each partition. A long search, an export and a live tail are sequences of such
 * requests, so that the client sees their progress and ends them by asking no more. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "base/memory.h"
#include "client/admin/offsets.h"
#include "services/http_api/export.h"
#include "services/http_api/search/filter.h"
#include "services/http_api/handlers.h"
#include "services/http_api/schemas.h"
#include "client/records/dead_letter.h"
#include "client/records/record_json.h"
#include "client/util/text.h"
#include "io/clock.h"

enum {
    PARTITIONS_MAX = 500, /* so that the cursor fits a URL */
    LIMIT_DEFAULT = 100,
    LIMIT_MAX = 10000,
    WAIT_MAX_MS = 5000,
    WAIT_STEP_MS = 50,
    SCAN_MS = 1000,
    RESULT_MAX_BYTES = 4 * 1024 * 1024,
    RECORD_MAX_BYTES = 8 * 1024 * 1024,
    FIRST_LIMIT_BYTES = 128 * 1024, /* of fetched_limit; it grows with its reservation */
    RESULT_PART = 8,                /* of the request's memory, if that is less */
    FETCH_PART = 64,
    BROWSE_FETCH_BYTES = 128 * 1024,
    SEARCH_FETCH_BYTES = 2 * 1024 * 1024,
    LAST_FETCH_WITH_NAMES = 12,
    HEADER_BYTES = 256, /* counted for each header */
};

struct lane {
    int64_t position;
    int64_t until; /* from the request */
    int64_t end;   /* at most that */
    bool is_stuck; /* an open transaction or a quota holds the rest back */
};

struct reading {
    struct exchange *exchange;
    struct filter filter;
    struct conversions conversions;
    int64_t limit;
    bool reads_committed;
    struct topic_partitions partitions;
    struct lane *lanes;
    struct fetched fetched;
    uint64_t end_ms;
    enum export_format format;
    int64_t count; /* of the records in the call's response */
    size_t result_bytes;
    int64_t scanned_records;
    int64_t scanned_bytes;
};

/* Where a read begins: at most one of the first four is given. */
struct start {
    const char *cursor;
    int64_t offset;
    int64_t timestamp;
    int64_t last;
    const char *until; /* where it ends */
};

static struct start read_start(struct exchange *exchange)
{
    struct start start = {api_query(exchange, "cursor")};
    start.offset = api_query_number(exchange, "offset", 0, INT64_MAX, -1);
    start.timestamp = api_query_number(exchange, "timestamp", 0, INT64_MAX, -1);
    start.last = api_query_number(exchange, "last", 0, INT64_MAX, -1);
    start.until = api_query(exchange, "until");
    if ((start.cursor != NULL) + (start.offset >= 0) + (start.timestamp >= 0) + (start.last >= 0) >
        1) {
        api_complain(exchange,
                     "Give only one of \"cursor\", \"offset\", \"timestamp\" and \"last\".");
    }
    return start;
}

static bool list_offsets(struct reading *reading, int64_t timestamp, struct arena *arena,
                         struct partition_offsets *offsets)
{
    struct client *client = reading->exchange->client;
    return admin_require_offsets(client, arena, reading->partitions, timestamp, offsets);
}

static bool read_ends(struct reading *reading)
{
    struct arena arena;
    struct partition_offsets ends;
    array_arena_init(&arena);
    bool is_read = list_offsets(reading, ADMIN_LATEST, &arena, &ends);
    for (int32_t i = 0; i < reading->partitions.count && is_read; i++) {
        struct lane *lane = &reading->lanes[i];
        lane->end = ends.items[i].offset < lane->until ? ends.items[i].offset : lane->until;
        lane->is_stuck = false;
    }
    arena_free(&arena);
    return is_read;
}

/* A partition that the cursor lacks, such as a new one, is read from its start, or to its end. */
static bool apply_cursor(struct reading *reading, const char *cursor, bool is_until)
{
    struct exchange *exchange = reading->exchange;
    struct strings pairs = text_split(exchange->arena, cursor, ',');
    EACH(pair, pairs) {
        const char *index;
        const char *offset;
        struct topic_partition key = {exchange->name};
        int64_t position;
        if (!text_cut(exchange->arena, *pair, ':', &index, &offset) ||
            !text_to_int32(index, &key.partition) ||
            !text_to_int64(offset, 0, INT64_MAX, &position)) {
            api_fail(exchange, KAFKA_INVALID_REQUEST,
                     "\"%s\" must be like the \"next\" of a response.",
                     is_until ? "until" : "cursor");
            return false;
        }
        const struct topic_partition *found = ADMIN_FIND(reading->partitions, key);
        if (found != NULL) {
            struct lane *lane = &reading->lanes[found - reading->partitions.items];
            *(is_until ? &lane->until : &lane->position) = position;
        }
    }
    return true;
}

static bool seek(struct reading *reading, const struct start *start)
{
    struct arena *arena = reading->exchange->arena;
    struct partition_offsets firsts;
    struct partition_offsets timed = {0};
    EACH_OF(lane, reading->lanes, reading->partitions.count) {
        lane->until = INT64_MAX;
    }
    if ((start->until != NULL && !apply_cursor(reading, start->until, true)) ||
        !list_offsets(reading, ADMIN_EARLIEST, arena, &firsts) || !read_ends(reading) ||
        (start->timestamp >= 0 && !list_offsets(reading, start->timestamp, arena, &timed)) ||
        (start->cursor != NULL && !apply_cursor(reading, start->cursor, false))) {
        return false;
    }
    assert(firsts.count == reading->partitions.count);
    for (int32_t i = 0; i < firsts.count; i++) {
        struct lane *lane = &reading->lanes[i];
        if (timed.count > 0) {
            lane->position = timed.items[i].offset >= 0 ? timed.items[i].offset : lane->end;
        } else if (start->last >= 0 || start->offset >= 0) {
            lane->position = start->last >= 0 ? lane->end - start->last : start->offset;
        }
        lane->position =
            lane->position > firsts.items[i].offset ? lane->position : firsts.items[i].offset;
    }
    return true;
}

static size_t within_memory(const struct reading *reading, size_t bytes, size_t part)
{
    size_t max_bytes = reading->exchange->call->max_memory_bytes / part;
    return bytes < max_bytes ? bytes : max_bytes;
}

static bool is_full(const struct reading *reading)
{
    return reading->count >= reading->limit ||
           reading->result_bytes >= within_memory(reading, RESULT_MAX_BYTES, RESULT_PART);
}

static bool has_time(const struct reading *reading)
{
    return clock_monotonic_ms() < reading->end_ms &&
           !atomic_load(&reading->exchange->call->is_abandoned);
}

/* The record's cost in a response. JSON takes six bytes for a control character. */
static size_t estimate_bytes(const struct record *record)
{
    size_t bytes = record->body.length + (size_t)record->header_count * HEADER_BYTES;
    for (size_t i = 0; i < record->body.length; i++) {
        uint8_t byte = record->body.data[i];
        bytes += byte < ' ' && byte != '\n' ? strlen("u0000") : 0;
    }
    return bytes;
}

/* A record that is too large ends the page, and fails the next one. */
static bool stop_before(struct reading *reading, struct lane *lane, const struct consumed *one)
{
    lane->position = one->record.offset;
    reading->result_bytes = RESULT_MAX_BYTES;
    if (reading->count == 0) {
        api_fail(reading->exchange, KAFKA_MESSAGE_TOO_LARGE,
                 "The record at offset %" PRId64
                 " of partition %d takes more than 8 MiB as JSON. Read it with a Kafka client.",
                 one->record.offset, one->partition);
    }
    return reading->count > 0;
}

/* Adds a record to the result. */
static bool take(struct reading *reading, struct lane *lane, const struct consumed *one)
{
    const struct record *record = &one->record;
    size_t decoded_bytes = conversions_bytes(&reading->conversions);
    size_t bytes = estimate_bytes(record) + decoded_bytes;
    if (bytes <= RECORD_MAX_BYTES) {
        size_t tree_bytes = 3 * (record->body.length + (size_t)record->header_count * HEADER_BYTES);
        if (!api_reserve(reading->exchange, bytes + tree_bytes + decoded_bytes)) {
            lane->position = record->offset;
            reading->scanned_records--;
            return false;
        }
        json_t *item = record_json_of(one);
        conversions_describe(&reading->conversions, item);
        json_t *origin = reading->format == EXPORT_JSON ? dead_letter_json(record) : NULL;
        if (origin != NULL) {
            json_object_set_new(item, "origin", origin);
        }
        export_record(reading->format, item, reading->count++ == 0,
                      &reading->exchange->call->response);
        json_decref(item);
    } else {
        return stop_before(reading, lane, one);
    }
    reading->result_bytes += bytes;
    return true;
}

static bool hold_first_limit(struct reading *reading)
{
    fetched_limit(&reading->fetched, FIRST_LIMIT_BYTES);
    return api_hold(reading->exchange, 2 * (size_t)FIRST_LIMIT_BYTES);
}

/* Takes up to `share` matching records of a response. */
static bool scan(struct reading *reading, int32_t index, int64_t share,
                 struct fetch_response_partition_data *data)
{
    enum { CLOCK_EVERY_BYTES = 64 * 1024 };
    struct lane *lane = &reading->lanes[index];
    struct consumed one = {reading->exchange->name, reading->partitions.items[index].partition};
    enum status status = STATUS_OK;
    int64_t checked_bytes = reading->scanned_bytes;
    fetched_start(&reading->fetched, data, reading->reads_committed);
    while (share > 0 && !is_full(reading)) {
        status = fetched_next(&reading->fetched, &lane->position, lane->until, &one.record);
        if (reading->fetched.excess == STATUS_LIMIT &&
            reading->fetched.cursor.large_bytes > reading->exchange->call->max_memory_bytes) {
            return stop_before(reading, lane, &one);
        }
        size_t more = status == STATUS_LIMIT ? fetched_raise_limit(&reading->fetched) : 0;
        if (more > 0) {
            if (!api_hold(reading->exchange, more)) {
                return false;
            }
            status = STATUS_OK;
            continue;
        }
        if (status != STATUS_OK) {
            break;
        }
        reading->scanned_records++;
        reading->scanned_bytes += (int64_t)one.record.body.length;
        struct record decoded = one.record;
        bool is_decoded = conversions_decode(&reading->conversions, &decoded);
        if (filter_matches(&reading->filter, &one.record) ||
            (is_decoded && filter_matches(&reading->filter, &decoded))) {
            if (!take(reading, lane, &one)) {
                return false;
            }
            share--;
        }
        if (reading->scanned_bytes - checked_bytes >= CLOCK_EVERY_BYTES ||
            reading->conversions.results[0].has_id || reading->conversions.results[1].has_id) {
            checked_bytes = reading->scanned_bytes;
            share = has_time(reading) ? share : 0;
        }
    }
    if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
        api_fail(reading->exchange, KAFKA_INVALID_RECORD,
                 "The batch at offset %" PRId64 " of partition %d cannot be read: %s.",
                 lane->position, one.partition, status_text(status));
    }
    return status == STATUS_OK || status == STATUS_NOT_FOUND;
}

static bool read_partition(struct reading *reading, int32_t index, int64_t share,
                           struct arena *arena)
{
    struct client *client = reading->exchange->client;
    struct lane *lane = &reading->lanes[index];
    struct topic_partition key = reading->partitions.items[index];
    struct fetch_request_fetch_partition wanted = fetch_request_fetch_partition_default;
    wanted.partition = key.partition;
    wanted.fetch_offset = lane->position;
    wanted.partition_max_bytes =
        filter_is_set(&reading->filter) || share > LIMIT_DEFAULT
            ? (int32_t)within_memory(reading, SEARCH_FETCH_BYTES, FETCH_PART)
            : BROWSE_FETCH_BYTES;
    struct fetch_request_fetch_topic topic = {
        .topic = view_text(key.topic), .partitions = &wanted, .partitions_count = 1};
    struct fetch_request request = fetch_request_default;
    struct fetch_response response;
    request.isolation_level = (int8_t)reading->reads_committed;
    request.topics = &topic;
    request.topics_count = 1;
    const struct call call = {TO_LEADER(key.topic, key.partition),
                              {API_FETCH, &request, 0, LAST_FETCH_WITH_NAMES},
                              &response,
                              arena};
    if (!client_call(client, &call) || !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    if (response.responses_count != 1 || response.responses->partitions_count != 1) {
        lane->is_stuck = true; /* a throttled response is empty */
        return true;
    }
    if (!client_check(client, response.responses->partitions->error_code, VIEW_NULL)) {
        return false;
    }
    bool is_read = filter_prepare(&reading->filter, reading->exchange) &&
                   (reading->fetched.cursor.max_record_bytes > 0 || hold_first_limit(reading)) &&
                   scan(reading, index, share, response.responses->partitions);
    lane->is_stuck = is_read && lane->position == wanted.fetch_offset && !is_full(reading);
    return is_read;
}

static bool has_more(const struct lane *lane)
{
    return lane->position < lane->end && !lane->is_stuck;
}

static bool may_go_on(const struct reading *reading)
{
    return !is_full(reading) && has_time(reading) &&
           client_throttle_ms(reading->exchange->client) == 0;
}

/* The partitions take turns, so that a page has records of each. The first turn is always taken. */
static bool read_available(struct reading *reading)
{
    int32_t count = reading->partitions.count;
    bool is_first = true;
    reading->end_ms = clock_monotonic_ms() + SCAN_MS;
    for (int32_t open = 1; open > 0 && (is_first || may_go_on(reading));) {
        open = 0;
        EACH_OF(lane, reading->lanes, count) {
            open += has_more(lane);
        }
        int64_t share = open > 0 ? (reading->limit - reading->count + open - 1) / open : 0;
        for (int32_t i = 0; i < count && (is_first || may_go_on(reading)); i++) {
            if (!has_more(&reading->lanes[i])) {
                continue;
            }
            struct arena arena;
            array_arena_init(&arena);
            bool is_read = read_partition(reading, i, share, &arena);
            arena_free(&arena);
            is_first = false;
            if (!is_read) { /* without memory, a page that has made progress ends early */
                return reading->exchange->lacks_memory && reading->scanned_records > 0;
            }
        }
    }
    return true;
}

/* A wait ends early when its thread is needed, so that live tails starve no other request. */
static bool read_or_wait(struct reading *reading, int64_t wait_ms)
{
    struct client *client = reading->exchange->client;
    const struct http_api_call *call = reading->exchange->call;
    uint64_t until_ms = clock_monotonic_ms() + (uint64_t)wait_ms;
    while (read_available(reading)) {
        if (reading->count > 0 || reading->exchange->lacks_memory ||
            client_throttle_ms(client) > 0 || atomic_load(&call->is_abandoned) ||
            clock_monotonic_ms() + WAIT_STEP_MS > until_ms) {
            return true;
        }
        struct pollfd interrupt = {client_settings(client)->interrupt_fd, POLLIN};
        if (poll(&interrupt, 1, WAIT_STEP_MS) > 0 || call->is_crowded(call)) {
            return true;
        }
        if (!read_ends(reading)) {
            break;
        }
    }
    return false;
}

static json_t *finish(struct reading *reading)
{
    struct exchange *exchange = reading->exchange;
    struct http_api_call *call = exchange->call;
    struct strings pairs = {0};
    int64_t remaining = 0;
    for (int32_t i = 0; i < reading->partitions.count; i++) {
        const struct lane *lane = &reading->lanes[i];
        strings_add(exchange->arena, &pairs,
                    text_format(exchange->arena, "%d:%" PRId64,
                                reading->partitions.items[i].partition, lane->position));
        bool is_held = lane->is_stuck && client_throttle_ms(exchange->client) == 0;
        remaining += lane->position < lane->end && !is_held ? lane->end - lane->position : 0;
    }
    const char *cursor = strings_join(exchange->arena, pairs, ",");
    if (reading->format != EXPORT_JSON) {
        call->content_type =
            reading->format == EXPORT_CSV ? "text/csv; charset=utf-8" : "application/jsonl";
        call->next_cursor = memory_copy_text(cursor);
        call->remaining = remaining;
        return json_object();
    }
    const char *rest =
        text_format(exchange->arena,
                    "],\"next\":\"%s\",\"remaining\":%" PRId64 ",\"scanned_records\":%" PRId64
                    ",\"scanned_bytes\":%" PRId64 "}\n",
                    cursor, remaining, reading->scanned_records, reading->scanned_bytes);
    buffer_append(&call->response, rest, strlen(rest));
    call->content_type = "application/json";
    return json_object();
}

json_t *api_read_records(struct exchange *exchange)
{
    static const char *const formats[] = {"json", "jsonl", "csv", NULL};
    static const char *const isolations[] = {"read_uncommitted", "read_committed", NULL};
    struct reading reading = {exchange, filter_read(exchange), conversions_for_reading(exchange)};
    const struct start start = read_start(exchange);
    int64_t wait_ms = api_query_number(exchange, "wait_ms", 0, WAIT_MAX_MS, 0);
    reading.format = (enum export_format)api_choice(
        exchange, "format", api_query(exchange, "format"), formats, EXPORT_JSON);
    reading.limit = api_query_number(exchange, "limit", 1, LIMIT_MAX, LIMIT_DEFAULT);
    reading.reads_committed =
        api_choice(exchange, "isolation", api_query(exchange, "isolation"), isolations, 1) == 1;
    if (!api_topic_partitions(exchange, api_query(exchange, "partition"), &reading.partitions)) {
        return NULL;
    }
    if (reading.partitions.count > PARTITIONS_MAX) {
        return api_fail(exchange, KAFKA_INVALID_REQUEST,
                        "A request reads at most %d partitions; choose some with \"partition\".",
                        PARTITIONS_MAX);
    }
    reading.lanes = ARRAY_NEW(exchange->arena, reading.partitions.count, struct lane);
    export_start(reading.format, &exchange->call->response);
    json_t *result =
        seek(&reading, &start) && read_or_wait(&reading, wait_ms) ? finish(&reading) : NULL;
    conversions_free(&reading.conversions);
    record_cursor_free(&reading.fetched.cursor);
    return result;
}
