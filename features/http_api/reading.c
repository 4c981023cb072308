/* The partitions take turns within the time and the memory of one page. */
#include "features/http_api/reading.h"

#include <assert.h>
#include <inttypes.h>

#include "base/min_max.h"
#include "client/admin/offsets.h"
#include "client/util/text.h"
#include "io/clock.h"
#include "features/http_api/handlers.h"

enum {
    PARTITIONS_MAX = 500, /* so that the cursor fits a URL */
    WAIT_STEP_MS = 50,
    SCAN_MS = 1000,
    RESULT_MAX_BYTES = 4 * 1024 * 1024,
    FIRST_LIMIT_BYTES = 128 * 1024, /* of fetched_limit; it grows with its reservation */
    RESULT_PART = 8,                /* of the request's memory, if that is less */
    FETCH_PART = 64,
    FETCH_MAX_BYTES = 2 * 1024 * 1024, /* of a request */
    RECORD_GUESS_BYTES = 512,
    LAST_FETCH_WITH_NAMES = 12,
};

struct lane {
    int64_t position;
    int64_t until;  /* from the request */
    int64_t end;    /* at most that */
    bool is_stuck;  /* an open transaction or a quota holds the rest back */
    bool is_hidden; /* it is a transaction */
    int32_t leader;
    size_t fetch_bytes; /* it doubles when a response is used up; 0: not yet */
    struct fetch_response_partition_data *fetched; /* for this turn; may be null */
};

/* Where a read begins: at most one of the first four is given. */
struct start {
    const char *cursor;
    int64_t offset;
    int64_t timestamp;
    int64_t last;
    const char *until; /* where it ends */
    int64_t until_timestamp;
};

static struct start read_start(struct exchange *exchange)
{
    struct start start = {api_query(exchange, "cursor")};
    start.offset = api_query_number(exchange, "offset", 0, INT64_MAX, -1);
    start.timestamp = api_query_number(exchange, "timestamp", 0, INT64_MAX, -1);
    start.last = api_query_number(exchange, "last", 0, INT64_MAX, -1);
    start.until = api_query(exchange, "until");
    start.until_timestamp = api_query_number(exchange, "until_timestamp", 0, INT64_MAX, -1);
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
        lane->is_stuck = lane->is_hidden = false;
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

static bool end_at_time(struct reading *reading, int64_t timestamp)
{
    struct partition_offsets timed;
    if (!list_offsets(reading, timestamp, reading->exchange->arena, &timed)) {
        return false;
    }
    for (int32_t i = 0; i < timed.count; i++) {
        int64_t offset = timed.items[i].offset;
        struct lane *lane = &reading->lanes[i];
        lane->until = offset >= 0 && offset < lane->until ? offset : lane->until;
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
        (start->until_timestamp >= 0 && !end_at_time(reading, start->until_timestamp)) ||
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

bool reading_stop_before(struct reading *reading, const struct consumed *one)
{
    reading->result_bytes = RESULT_MAX_BYTES;
    if (reading->count == 0) {
        api_fail(reading->exchange, KAFKA_MESSAGE_TOO_LARGE,
                 "The record at offset %" PRId64
                 " of partition %d takes more than 8 MiB as JSON. Read it with a Kafka client.",
                 one->record.offset, one->partition);
    }
    return false;
}

/* Whether the record matches, as it is stored or decoded. */
static bool matches(struct reading *reading, const struct record *record)
{
    struct record decoded = *record;
    const struct filter *filter = &reading->filter;
    const struct serde_result *value = &reading->conversions.results[1];
    bool is_decoded = conversions_decode(&reading->conversions, &decoded);
    reading->undecoded += (filter->field != NULL || filter->where != NULL) && value->has_id &&
                          value->output.data == NULL;
    return filter_matches(filter, record) || (is_decoded && filter_matches(filter, &decoded));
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
            lane->position = one.record.offset;
            return reading_stop_before(reading, &one) || reading->count > 0;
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
        one.batch = &reading->fetched.cursor.iterator.header;
        if (matches(reading, &one.record)) {
            if (!reading->take(reading, &one)) {
                lane->position = one.record.offset;
                reading->scanned_records--;
                return !reading->exchange->lacks_memory && reading->count > 0;
            }
            reading->count++;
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

static bool has_more(const struct lane *lane)
{
    return lane->position < lane->end && !lane->is_stuck;
}

/* The bytes that the share probably takes, and at least a batch. */
static size_t fetch_size(const struct reading *reading, const struct lane *lane, int64_t share)
{
    size_t record_bytes = reading->scanned_records > 0
                              ? (size_t)(reading->scanned_bytes / reading->scanned_records) + 1
                              : RECORD_GUESS_BYTES;
    size_t bytes = min_u64((uint64_t)share, FETCH_MAX_BYTES) * record_bytes + reading->batch_bytes;
    return min_u64(max_u64(bytes, lane->fetch_bytes),
                   within_memory(reading, FETCH_MAX_BYTES, FETCH_PART));
}

/* The lane, and those of its leader behind it that this turn will probably reach. */
static void choose_lanes(struct reading *reading, int32_t index, int64_t share, struct arena *arena,
                         struct fetch_request_fetch_topic *topic)
{
    size_t room = within_memory(reading, FETCH_MAX_BYTES, FETCH_PART);
    int64_t wanted = reading->limit - reading->count;
    for (int32_t i = index; i < reading->partitions.count && wanted > 0; i++) {
        const struct lane *lane = &reading->lanes[i];
        size_t bytes = fetch_size(reading, lane, share);
        wanted -= has_more(lane) ? min_i64(share, lane->end - lane->position) : 0;
        if (has_more(lane) && lane->fetched == NULL &&
            lane->leader == reading->lanes[index].leader && bytes <= room) {
            struct fetch_request_fetch_partition *partition = ADMIN_PUSH(arena, topic->partitions);
            *partition = fetch_request_fetch_partition_default;
            partition->partition = reading->partitions.items[i].partition;
            partition->fetch_offset = lane->position;
            partition->partition_max_bytes = (int32_t)bytes;
            room -= bytes;
        }
    }
}

/* Only the first partition of a request gets a batch that exceeds its size, and retries. So another
 * one that has no records is asked for again. */
static bool fetch_lanes(struct reading *reading, int32_t index, int64_t share, struct arena *arena)
{
    struct client *client = reading->exchange->client;
    struct topic_partition key = reading->partitions.items[index];
    struct fetch_request_fetch_topic topic = {.topic = view_text(key.topic)};
    struct fetch_request request = fetch_request_default;
    struct fetch_response response;
    choose_lanes(reading, index, share, arena, &topic);
    request.isolation_level = (int8_t)reading->reads_committed;
    request.topics = &topic;
    request.topics_count = 1;
    const struct call call = {TO_LEADER(key.topic, key.partition),
                              {API_FETCH, &request, 0, LAST_FETCH_WITH_NAMES},
                              &response,
                              arena};
    bool is_done = topic.partitions_count > 1 &&
                   client_call_once(client, &call, client_retry_start(client).deadline);
    topic.partitions_count = 1;
    if ((!is_done && (reading->exchange->lacks_memory || !client_call(client, &call))) ||
        !client_check(client, response.error_code, VIEW_NULL)) {
        return false;
    }
    EACH_FIELD(of_topic, response.responses) {
        EACH_FIELD(data, of_topic->partitions) {
            const struct topic_partition *found = ADMIN_FIND(
                reading->partitions, ((struct topic_partition){key.topic, data->partition_index}));
            struct batch_header header;
            bool has_records = data->records.bytes.length > 0 &&
                               batch_read_header(data->records.bytes, &header) == STATUS_OK;
            if (found != NULL && (has_records || found->partition == key.partition)) {
                reading->lanes[found - reading->partitions.items].fetched = data;
                reading->batch_bytes =
                    max_u64(reading->batch_bytes, has_records ? batch_size_bytes(&header) : 0);
            }
        }
    }
    return true;
}

static void drop_responses(struct reading *reading, struct arena *arena)
{
    EACH_OF(lane, reading->lanes, reading->partitions.count) {
        lane->fetched = NULL;
    }
    arena_free(arena);
}

static bool read_partition(struct reading *reading, int32_t index, int64_t share,
                           struct arena *arena)
{
    struct lane *lane = &reading->lanes[index];
    if (lane->fetched == NULL &&
        arena->used_bytes > within_memory(reading, FETCH_MAX_BYTES, FETCH_PART)) {
        drop_responses(reading, arena);
    }
    if (lane->fetched == NULL && !fetch_lanes(reading, index, share, arena)) {
        return false;
    }
    if (lane->fetched == NULL) {
        lane->is_stuck = true; /* a throttled response is empty */
        return true;
    }
    if (!client_check(reading->exchange->client, lane->fetched->error_code, VIEW_NULL)) {
        return false;
    }
    int64_t position = lane->position;
    int64_t count = reading->count;
    bool is_read = (reading->fetched.cursor.max_record_bytes > 0 || hold_first_limit(reading)) &&
                   scan(reading, index, share, lane->fetched);
    lane->fetch_bytes =
        reading->count - count < share ? 2 * lane->fetched->records.bytes.length : 0;
    lane->is_stuck = is_read && lane->position == position && !is_full(reading);
    lane->is_hidden = lane->is_stuck && lane->position >= reading->fetched.stable_offset;
    return is_read;
}

/* A partition whose leader is not known has -1. */
static void find_leaders(struct reading *reading)
{
    struct client *client = reading->exchange->client;
    const struct topic_info *topic =
        client_topic(client, reading->exchange->name, client_retry_start(client).deadline);
    for (int32_t i = 0; i < reading->partitions.count; i++) {
        const struct partition_info *partition =
            topic != NULL ? client_find_partition(topic, reading->partitions.items[i].partition)
                          : NULL;
        reading->lanes[i].leader = partition != NULL ? partition->leader : -1;
    }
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
        struct arena arena;
        bool is_read = true;
        array_arena_init(&arena);
        if (open > 0) {
            find_leaders(reading);
        }
        for (int32_t i = 0; i < count && is_read && (is_first || may_go_on(reading)); i++) {
            if (has_more(&reading->lanes[i])) {
                is_read = read_partition(reading, i, share, &arena);
                is_first = false;
            }
        }
        drop_responses(reading, &arena);
        if (!is_read) { /* without memory, a page that has made progress ends early */
            return reading->exchange->lacks_memory && reading->scanned_records > 0;
        }
    }
    return true;
}

/* A wait ends early when its thread is needed, so that live tails starve no other request. */
bool reading_next_page(struct reading *reading, int64_t wait_ms)
{
    struct client *client = reading->exchange->client;
    const struct http_api_call *call = reading->exchange->call;
    uint64_t until_ms = clock_monotonic_ms() + (uint64_t)wait_ms;
    reading->count = 0;
    reading->result_bytes = 0;
    reading->exchange->lacks_memory = false;
    EACH_OF(lane, reading->lanes, reading->partitions.count) {
        lane->is_stuck = lane->is_hidden = false;
    }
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

bool reading_start(struct reading *reading)
{
    static const char *const isolations[] = {"read_uncommitted", "read_committed", NULL};
    struct exchange *exchange = reading->exchange;
    reading->filter = filter_read(exchange);
    reading->conversions = conversions_for_reading(exchange, filter_is_set(&reading->filter));
    const struct start start = read_start(exchange);
    reading->reads_committed =
        api_choice(exchange, "isolation", api_query(exchange, "isolation"), isolations, 1) == 1;
    if (!api_topic_partitions(exchange, api_query(exchange, "partition"), &reading->partitions)) {
        return false;
    }
    if (reading->partitions.count > PARTITIONS_MAX) {
        api_fail(exchange, KAFKA_INVALID_REQUEST,
                 "A request reads at most %d partitions; choose some with \"partition\".",
                 PARTITIONS_MAX);
        return false;
    }
    reading->lanes = ARRAY_NEW(exchange->arena, reading->partitions.count, struct lane);
    return seek(reading, &start);
}

void reading_free(struct reading *reading)
{
    conversions_free(&reading->conversions);
    record_cursor_free(&reading->fetched.cursor);
}

struct partition_offsets reading_fix_ends(struct reading *reading)
{
    struct partition_offsets ends = {0};
    for (int32_t i = 0; i < reading->partitions.count; i++) {
        struct lane *lane = &reading->lanes[i];
        lane->until = lane->end;
        if (lane->position < lane->end) {
            *ARRAY_PUSH(reading->exchange->arena, ends) =
                (struct partition_offset){reading->partitions.items[i], lane->end};
        }
    }
    return ends;
}

void reading_rewind(struct reading *reading, int32_t partition, int64_t offset)
{
    const struct topic_partition key = {reading->exchange->name, partition};
    const struct topic_partition *found = ADMIN_FIND(reading->partitions, key);
    struct lane *lane = &reading->lanes[found - reading->partitions.items];
    lane->position = offset < lane->position ? offset : lane->position;
    lane->is_stuck = lane->is_hidden = false;
}

const char *reading_cursor(const struct reading *reading, bool is_of_end)
{
    struct arena *arena = reading->exchange->arena;
    struct strings pairs = {0};
    for (int32_t i = 0; i < reading->partitions.count; i++) {
        const struct lane *lane = &reading->lanes[i];
        int64_t offset = is_of_end && lane->position < lane->end ? lane->end : lane->position;
        strings_add(
            arena, &pairs,
            text_format(arena, "%d:%" PRId64, reading->partitions.items[i].partition, offset));
    }
    return strings_join(arena, pairs, ",");
}

struct reading_rest reading_rest(const struct reading *reading)
{
    struct reading_rest rest = {0};
    bool is_throttled = client_throttle_ms(reading->exchange->client) > 0;
    EACH_OF(lane, reading->lanes, reading->partitions.count) {
        int64_t count = lane->position < lane->end ? lane->end - lane->position : 0;
        rest.remaining += !lane->is_stuck || is_throttled ? count : 0;
        rest.behind_transaction += lane->is_hidden && !is_throttled ? count : 0;
    }
    return rest;
}
