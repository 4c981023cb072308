/* Produce in v3. The body is a stream of objects, and each gets one line of the response, also if
 * it cannot be encoded. The objects that have arrived are written together, as a slice. */
#include <assert.h>
#include <poll.h>
#include <string.h>

#include "base/min_max.h"
#include "client/util/json_span.h"
#include "io/clock.h"
#include "schema/util/calendar.h"
#include "schema/util/scanner.h"
#include "features/rest_proxy/body.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/produce.h"
#include "features/rest_proxy/routes.h"
#include "features/rest_proxy/v3/resources.h"

enum { SLICE_BYTES = 1024 * 1024, RESULT_BYTES = 512, KEPT_INPUT_BYTES = 64 * 1024 };
/* A body of known length gets its response at its end, with a status for all of it, unless its
 * client pauses that long or the response grows that large. */
enum { PAUSE_MS = 200, HELD_RESPONSE_BYTES = 4 * 1024 * 1024, THROTTLE_STEP_MS = 200 };

struct v3_stream {
    struct rest_exchange *exchange;
    struct bulk_writer writer;
    struct json_span next; /* the object behind the slice */
    size_t slice_bytes;    /* of whole objects, at the start of the input */
    int32_t slice_count;
    bool has_begun; /* the response, with status 200 */
};

/* One object of the stream. */
struct v3_line {
    struct rest_exchange *exchange;
    const struct doc *object;
    const struct topic_info *topic;
    struct bulk_record item;
    enum rest_format formats[SIDE_COUNT];
    struct rest_schema *schemas[SIDE_COUNT];
    int code; /* 0 while it has not failed */
    const char *message;
    const char *time;
};

static void encode_side(struct task *task, struct v3_line *line, enum rest_side side,
                        const struct doc *object)
{
    rest_object(task, object,
                "type, data, schema, schema_id, schema_version, subject, subject_name_strategy");
    const char *type = rest_text(task, object, "type", false);
    const struct doc *data = doc_get_present(task, object, "data");
    const struct schema_choice choice = {
        type != NULL ? rest_format_named(task, type, REST_BAD_REQUEST) : FORMAT_ANY,
        side,
        rest_text(task, object, "schema", false),
        (int32_t)rest_number(task, object, "schema_id", INT32_MAX, false),
        (int32_t)rest_number(task, object, "schema_version", INT32_MAX, false),
        rest_text(task, object, "subject", false),
        rest_text(task, object, "subject_name_strategy", false)};
    int named = (choice.text != NULL) + (choice.id >= 0) + (choice.version >= 0);
    if (named > 1) {
        task_reject(task, "Give only one of \"schema\", \"schema_id\" and \"schema_version\".");
    }
    if (choice.format < FORMAT_AVRO &&
        (named > 0 || choice.subject != NULL || choice.strategy != NULL)) {
        task_reject(task, "The type %s has no schema.", rest_format_names[choice.format]);
    }
    struct rest_schema *schema = choice.format >= FORMAT_AVRO && data != NULL
                                     ? rest_schema_choose(line->exchange, choice)
                                     : NULL;
    line->schemas[side] = schema;
    line->formats[side] = schema != NULL ? schema->format : choice.format;
    *rest_record_side(&line->item, side) = rest_encode(task, choice.format, schema, data);
}

static void encode_v3(struct task *task, void *context)
{
    struct v3_line *line = context;
    struct producer_record *record = &line->item.record;
    rest_object(task, line->object, "value, key, partition_id, headers, timestamp");
    record->partition = (int32_t)rest_number(task, line->object, "partition_id", INT32_MAX, false);
    record->timestamp_ms = rest_timestamp(task, line->object, false);
    struct vector given = rest_items(task, line->object, "headers", false);
    struct record_header *headers = task_take(task, (size_t)given.count, sizeof *headers);
    record->headers = headers;
    EACH_IN(const struct doc, header, given) {
        rest_object(task, header, "name, value");
        headers[record->header_count++] = (struct record_header){
            doc_text_bytes(task, rest_text(task, header, "name", true)),
            rest_encode(task, FORMAT_BINARY, NULL, doc_get_present(task, header, "value"))};
    }
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        const struct doc *object = doc_get_present(task, line->object, rest_side_names[side]);
        if (object != NULL) {
            encode_side(task, line, side, object);
        }
    }
}

static void stamp_v3(struct task *task, void *context)
{
    struct v3_line *line = context;
    assert(task == line->exchange->task && line->topic != NULL);
    rest_check_partition(line->exchange, line->topic, line->item.record.partition);
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        rest_schema_stamp(line->exchange, line->schemas[side],
                          *rest_record_side(&line->item, side));
    }
}

/* Whether the line has passed this step and all before. A limit fails the whole request. */
static bool passes(struct task *task, struct v3_line *line,
                   void (*step)(struct task *task, void *context))
{
    if (line->code == 0 && !task_try(task, step, line)) {
        if (task->code == TASK_LIMIT) {
            rest_rethrow(task, TASK_LIMIT, "");
        }
        line->code = task->code == TASK_INVALID || task->code == REST_UNPROCESSABLE
                         ? REST_BAD_REQUEST
                         : task->code;
        line->message = task_format(task, "%s", task->message);
        rest_hold(line->exchange, RESULT_BYTES + strlen(line->message));
    }
    return line->code == 0;
}

static void print_time(struct task *scratch, void *context)
{
    struct v3_line *line = context;
    int64_t ms = line->item.record.timestamp_ms;
    line->time =
        calendar_print(scratch, CALENDAR_UTC, (struct instant){ms / 1000, ms % 1000 * 1000000});
}

static void put_v3_result(struct rest_exchange *exchange, struct v3_line *line)
{
    struct bulk_record *item = &line->item;
    if (line->code != 0 || item->failure.code != KAFKA_NONE) {
        rest_put(exchange, "{'error_code':%d,'message':%s}\r\n",
                 line->code != 0 ? line->code : rest_code_of(exchange, item->failure.code),
                 line->code != 0 ? line->message : item->failure.message);
        return;
    }
    task_free(exchange->scratch);
    bool has_time = task_try(exchange->scratch, print_time, line);
    rest_put(exchange,
             "{'error_code':200,'cluster_id':%s,'topic_name':%s,'partition_id':%d,'offset':%" PRId64
             ",'timestamp':%s",
             exchange->parts[PART_CLUSTER], exchange->parts[PART_TOPIC], item->record.partition,
             item->offset, has_time ? line->time : NULL);
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        const struct rest_schema *schema = line->schemas[side];
        if (rest_record_side(item, side)->data == NULL) {
            continue;
        }
        rest_put(exchange, ",%s:{'type':%s", rest_side_names[side],
                 rest_format_names[line->formats[side]]);
        if (schema != NULL) {
            rest_put(exchange, ",'subject':%s,'schema_id':%d,'schema_version':%" PRId64,
                     schema->subject, schema->id,
                     (int64_t)(schema->version > 0 ? schema->version : -1));
        }
        rest_put(exchange, ",'size':%d}", (int)rest_record_side(item, side)->length);
    }
    rest_put(exchange, "}\r\n");
}

static void write_records(struct v3_stream *stream, struct bulk_records records)
{
    struct rest_exchange *exchange = stream->exchange;
    size_t bytes = 0;
    EACH(item, records) {
        bytes += item->record.key.length + item->record.value.length;
        EACH_OF(header, item->record.headers, item->record.header_count) {
            bytes += header->key.length + header->value.length;
        }
    }
    rest_hold(exchange, BULK_COPIES * bytes + (size_t)records.count * RESULT_BYTES);
    rest_check(exchange,
               bulk_write(&stream->writer, exchange->arena, exchange->parts[PART_TOPIC], records));
}

static void write_slice(struct task *task, void *context)
{
    struct v3_stream *stream = context;
    struct rest_exchange *exchange = stream->exchange;
    struct scanner in = scanner_start(
        task, (struct view){buffer_view(&exchange->call->input).data, stream->slice_bytes}, false);
    struct vector lines = {0};
    for (const struct doc *object; (object = doc_parse_next(&in)) != NULL;) {
        *VECTOR_NEW(task, &lines, struct v3_line) = (struct v3_line){exchange, object};
    }
    if (lines.count == 0 && !exchange->has_results) {
        task_reject(task, "The body has no JSON object.");
    }
    struct bulk_records records = {task_take(task, (size_t)lines.count + 1, sizeof *records.items)};
    bool has_any = false;
    EACH_IN(struct v3_line, line, lines) {
        has_any |= passes(task, line, encode_v3);
    }
    const struct topic_info *topic = has_any ? rest_find_or_create_topic(exchange) : NULL;
    EACH_IN(struct v3_line, line, lines) {
        line->topic = topic;
        if (passes(task, line, stamp_v3)) {
            records.items[records.count++] = line->item;
        }
    }
    if (records.count > 0) {
        write_records(stream, records);
    }
    EACH_IN(struct v3_line, line, lines) {
        line->item = line->code == 0 ? *records.items++ : line->item;
        put_v3_result(exchange, line);
    }
    exchange->has_results = true;
}

/* A slice has a task, an arena and schemas of its own, so that a stream can go on for ever. */
static void run_slice(struct v3_stream *stream)
{
    struct rest_exchange *exchange = stream->exchange;
    struct task *outer = exchange->task;
    struct arena *outer_arena = exchange->arena;
    struct task task;
    struct arena arena;
    task_init(&task);
    array_arena_init(&arena);
    task.meter = outer->meter;
    exchange->task = &task;
    exchange->arena = &arena;
    rest_renew_time(exchange);
    bool is_done = task_try(&task, write_slice, stream);
    exchange->task = outer;
    exchange->arena = outer_arena;
    exchange->schemas = (struct dict){0};
    task_free(&task);
    arena_free(&arena);
    if (!is_done) {
        task_fail(outer, task.code, "%s", task.message);
    }
}

/* Whether the slice is full. At the end of the body it takes an incomplete object too. */
static bool extend_slice(struct v3_stream *stream)
{
    struct rest_exchange *exchange = stream->exchange;
    struct view input = buffer_view(&exchange->call->input);
    while (stream->slice_count < SLICE_RECORDS && stream->slice_bytes < SLICE_BYTES) {
        struct view rest = {input.data + stream->slice_bytes, input.length - stream->slice_bytes};
        bool is_whole = json_span_extend(&stream->next, rest);
        if (stream->slice_count == 0) {
            rest_check_length(exchange, stream->next.length);
        }
        if (!is_whole && !exchange->has_body_ended) {
            return stream->slice_count > 0 && rest.length >= SLICE_BYTES;
        }
        if (stream->next.length > (size_t)exchange->proxy->settings.request_max_bytes) {
            stream->next = (struct json_span){0};
            break;
        }
        stream->slice_bytes += stream->next.length;
        stream->next = (struct json_span){0};
        if (!is_whole) {
            break;
        }
        stream->slice_count++;
    }
    return true;
}

static int pause_ms(const struct rest_exchange *exchange)
{
    return exchange->call->body_length > 0 ? PAUSE_MS : 0;
}

static void read_slice(struct v3_stream *stream)
{
    while (!extend_slice(stream)) {
        if (stream->slice_count == 0) {
            rest_await_body(stream->exchange);
        } else if (!rest_try_body(stream->exchange, pause_ms(stream->exchange))) {
            return;
        }
    }
}

static void drop_slice(struct v3_stream *stream)
{
    struct buffer *input = &stream->exchange->call->input;
    struct buffer rest = {0};
    buffer_append(&rest, input->data + stream->slice_bytes, input->length - stream->slice_bytes);
    buffer_free(input);
    *input = rest;
    stream->slice_bytes = 0;
    stream->slice_count = 0;
    stream->exchange->held_bytes = 0;
}

static void send_results(struct v3_stream *stream)
{
    struct rest_exchange *exchange = stream->exchange;
    struct http_api_call *call = exchange->call;
    stream->has_begun = true;
    call->content_type = "application/json";
    if (!call->flush(call, exchange->proxy->settings.idle_ms)) {
        task_fail(exchange->task, REST_TIMEOUT, "The client does not read the response.");
    }
    if (call->input.length <= KEPT_INPUT_BYTES) {
        client_trim(exchange->client);
        rest_release(exchange);
    }
}

/* The stream waits out a quota, where a Kafka client would be muted. */
static void await_throttle(struct rest_exchange *exchange)
{
    uint64_t end_ms = clock_monotonic_ms() + (uint64_t)client_throttle_ms(exchange->client);
    for (uint64_t now_ms; (now_ms = clock_monotonic_ms()) < end_ms;) {
        if (atomic_load(&exchange->call->is_abandoned)) {
            rest_check_login(exchange);
            task_fail(exchange->task, REST_BUSY, "The node is stopping.");
        }
        exchange->call->step_aside(exchange->call);
        poll(NULL, 0, (int)min_u64(end_ms - now_ms, THROTTLE_STEP_MS));
    }
}

void v3_produce(struct rest_exchange *exchange)
{
    struct http_api_call *call = exchange->call;
    struct v3_stream stream = {exchange, rest_writer(exchange)};
    v3_open(exchange);
    exchange->scratch->meter = NULL; /* it holds one timestamp */
    for (;;) {
        read_slice(&stream);
        run_slice(&stream);
        drop_slice(&stream);
        if (!stream.has_begun) {
            call->status = rest_write_status(exchange, &stream.writer);
        }
        if (!stream.has_begun && stream.writer.failure != KAFKA_NONE) {
            return;
        }
        bool has_paused = !rest_try_body(exchange, pause_ms(exchange));
        struct view rest = buffer_view(&call->input);
        if (exchange->has_body_ended && !json_take(&rest, 0) && rest.length == 0) {
            return;
        }
        bool is_throttled = client_throttle_ms(exchange->client) > 0;
        if (has_paused || is_throttled || stream.has_begun ||
            call->response.length >= HELD_RESPONSE_BYTES ||
            (call->body_length == BODY_CHUNKED && !exchange->has_body_ended)) {
            send_results(&stream);
        }
        await_throttle(exchange);
        client_reset(exchange->client); /* forgets that time, and the topic's partitions */
    }
}
