/* Responds with records. A long search and a live tail are sequences of pages, so that the client
 * sees their progress and ends them by asking no more. A file without a limit is sent whole. */
#include <inttypes.h>
#include <string.h>

#include "base/list.h"
#include "base/memory.h"
#include "client/admin/replay_ledger.h"
#include "io/clock.h"
#include "features/http_api/export.h"
#include "features/http_api/handlers.h"
#include "features/http_api/reading.h"

enum {
    WAIT_MAX_MS = 5000,
    RECORD_MAX_BYTES = 8 * 1024 * 1024,
    HEADER_BYTES = 256, /* counted for each header */
    STREAMS_MAX = 4,    /* half of the API's threads */
    THROTTLE_STEP_MS = 50,
};

struct response {
    struct reading reading;
    enum export_format format;
    bool wants_replayed;
    struct replay_ledger ledger; /* without a client after a failure */
};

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

static void add_origin(struct response *response, const struct consumed *one, json_t *item)
{
    struct dead_letter letter;
    struct replay_ledger *ledger = &response->ledger;
    bool is_replayed = false;
    dead_letter_read(&one->record, &letter);
    if (letter.topic[0] == '\0') {
        return;
    }
    json_t *origin = dead_letter_json(&letter);
    json_object_set_new(item, "origin", origin);
    if (response->wants_replayed) {
        bool is_known =
            ledger->client != NULL &&
            replay_ledger_has(ledger, one->partition, one->record.offset, &letter, &is_replayed);
        ledger->client = is_known ? ledger->client : NULL;
        json_object_set_new(origin, "replayed", is_known ? json_boolean(is_replayed) : json_null());
    }
}

static bool take(struct reading *reading, const struct consumed *one)
{
    struct response *response = container_of(reading, struct response, reading);
    enum export_format format = response->format;
    const struct record *record = &one->record;
    size_t decoded_bytes = conversions_bytes(&reading->conversions);
    size_t bytes = estimate_bytes(record) + decoded_bytes;
    size_t tree_bytes = 3 * (record->body.length + (size_t)record->header_count * HEADER_BYTES);
    if (bytes > RECORD_MAX_BYTES) {
        return reading_stop_before(reading, one);
    }
    if (!api_reserve(reading->exchange, bytes + tree_bytes + decoded_bytes)) {
        return false;
    }
    json_t *item = json_object();
    conversions_describe(&reading->conversions, item);
    if (format == EXPORT_JSON) {
        add_origin(response, one, item);
    }
    export_record(format, one, item, reading->count == 0, &reading->exchange->call->response);
    json_decref(item);
    reading->result_bytes += bytes;
    return true;
}

static void set_file_headers(struct response *response, const char *cursor,
                             struct reading_rest rest)
{
    struct http_api_call *call = response->reading.exchange->call;
    call->content_type =
        response->format == EXPORT_CSV ? "text/csv; charset=utf-8" : "application/jsonl";
    call->page = (struct http_page){memory_copy_text(cursor), rest.remaining,
                                    rest.behind_transaction, response->reading.undecoded};
}

static bool send_page(struct response *response, int64_t wait_ms)
{
    struct reading *reading = &response->reading;
    struct http_api_call *call = reading->exchange->call;
    if (!reading_next_page(reading, wait_ms)) {
        return false;
    }
    const struct reading_rest rest = reading_rest(reading);
    if (response->format != EXPORT_JSON) {
        set_file_headers(response, reading_cursor(reading, false), rest);
        return true;
    }
    const char *text =
        text_format(reading->exchange->arena,
                    "],\"next\":\"%s\",\"remaining\":%" PRId64 ",\"behind_transaction\":%" PRId64
                    ",\"undecoded\":%" PRId64 ",\"scanned_records\":%" PRId64
                    ",\"scanned_bytes\":%" PRId64 "}\n",
                    reading_cursor(reading, false), rest.remaining, rest.behind_transaction,
                    reading->undecoded, reading->scanned_records, reading->scanned_bytes);
    buffer_append(&call->response, text, strlen(text));
    call->content_type = "application/json";
    return true;
}

static bool check_complete(struct reading *reading, int64_t hidden_count)
{
    if (hidden_count > 0) {
        api_fail(reading->exchange, KAFKA_INVALID_RECORD_STATE,
                 "The file would be incomplete: an open transaction hides %" PRId64
                 " offsets. Wait for its end, or read the others with \"limit\".",
                 hidden_count);
    } else if (reading->undecoded > 0) {
        api_fail(reading->exchange, KAFKA_INVALID_RECORD_STATE,
                 "The file would be incomplete: the search cannot read %" PRId64
                 " values with a schema id. \"decode=true\" shows why, and \"decode=false\" "
                 "leaves them out.",
                 reading->undecoded);
    }
    return hidden_count == 0 && reading->undecoded == 0;
}

/* Sends the pages so far, and waits out a quota as a muted Kafka client would. */
static bool send_part(struct exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    uint64_t end_ms = clock_monotonic_ms() + (uint64_t)client_throttle_ms(exchange->client);
    bool is_sent = call->flush(call, API_TIMEOUT_MS);
    while (is_sent && clock_monotonic_ms() < end_ms && !atomic_load(&call->is_abandoned)) {
        poll(NULL, 0, THROTTLE_STEP_MS);
    }
    api_renew(exchange);
    return (is_sent && !atomic_load(&call->is_abandoned)) ||
           api_fail(exchange, FAILURE_INTERRUPTED, "The response was not read to its end.");
}

static bool read_complete_page(struct reading *reading)
{
    return reading_next_page(reading, 0) &&
           check_complete(reading, reading_rest(reading).behind_transaction);
}

static bool send_whole(struct response *response)
{
    static atomic_int stream_count;
    struct reading *reading = &response->reading;
    struct exchange *exchange = reading->exchange;
    const struct partition_offsets ends = reading_fix_ends(reading);
    int64_t hidden_count = 0;
    if ((reading->reads_committed && !admin_await_stable(exchange->client, ends, &hidden_count)) ||
        !check_complete(reading, hidden_count) || !read_complete_page(reading)) {
        return false;
    }
    set_file_headers(response, reading_cursor(reading, true), (struct reading_rest){0});
    if (reading_rest(reading).remaining == 0 || exchange->call->is_head) {
        return true;
    }
    bool is_fine = atomic_fetch_add(&stream_count, 1) < STREAMS_MAX ||
                   api_fail(exchange, FAILURE_INTERRUPTED,
                            "%d other files are being sent. Try again later.", STREAMS_MAX);
    while (is_fine && reading_rest(reading).remaining > 0) {
        is_fine = send_part(exchange) && read_complete_page(reading);
    }
    atomic_fetch_sub(&stream_count, 1);
    return is_fine;
}

json_t *api_read_records(struct exchange *exchange)
{
    static const char *const formats[] = {"json", "jsonl", "csv", NULL};
    struct response response = {{exchange, .take = take},
                                .wants_replayed = api_query_flag(exchange, "replayed"),
                                .ledger = {exchange->client, exchange->arena, exchange->name}};
    int64_t wait_ms = api_query_number(exchange, "wait_ms", 0, WAIT_MAX_MS, 0);
    int64_t limit = api_query_number(exchange, "limit", 1, READING_LIMIT_MAX, -1);
    response.format = (enum export_format)api_choice(
        exchange, "format", api_query(exchange, "format"), formats, EXPORT_JSON);
    bool is_whole = response.format != EXPORT_JSON && limit < 0 && wait_ms == 0;
    response.reading.limit = is_whole ? INT32_MAX : limit < 0 ? READING_LIMIT_DEFAULT : limit;
    export_start(response.format, &exchange->call->response);
    bool is_sent = reading_start(&response.reading) &&
                   (is_whole ? send_whole(&response) : send_page(&response, wait_ms));
    reading_free(&response.reading);
    exchange->call->content_type = is_sent ? exchange->call->content_type : NULL;
    return is_sent ? json_object() : NULL;
}
