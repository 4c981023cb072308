/* Produce in v2. All records are encoded before the topic is created or written, so one that cannot
 * be fails the request. The encoded records take the place of the body in memory. */
#include <poll.h>
#include <string.h>

#include "base/min_max.h"
#include "client/util/json_span.h"
#include "io/clock.h"
#include "features/rest_proxy/body.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/produce.h"
#include "features/rest_proxy/routes.h"

enum { SCOPE_BYTES = 128 * 1024, STEPS_BYTES = 1024 * 1024, SLICE_BYTES = 2 * 1024 * 1024 };
enum { RESULT_BYTES = 72, FULL_MESSAGES = 1000, ROOM_WAIT_MS = 10000, ROOM_STEP_MS = 20 };

/* In exchange->encoded, before the key and the value. */
struct encoded_record {
    int32_t partition;
    int32_t lengths[SIDE_COUNT]; /* -1: null */
};

struct v2_write {
    struct rest_exchange *exchange;
    struct bulk_writer writer;
    enum rest_format format;
    struct rest_schema *schemas[SIDE_COUNT];
    struct view rest; /* of the array of records */
    bool is_in_input; /* or in the task */
    bool has_more;
    int32_t count;      /* of those that are encoded */
    const char *member; /* of the next one, for an error */
    int32_t max_partition;
    size_t max_record_bytes;
    int32_t path_partition; /* -1: none */
    int32_t failed_count;
};

static enum rest_format format_of_body(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    const char *type = exchange->call->body_type;
    for (enum rest_format format = 0; format < FORMAT_ANY; format++) {
        if (rest_format_is_in(task, format, type)) {
            return rest_format_named(task, rest_format_names[format], REST_BAD_MEDIA_TYPE);
        }
    }
    if (strcasestr(type, "vnd.kafka.v") == NULL) {
        task_fail(task, REST_BAD_MEDIA_TYPE, "Send Content-Type: " REST_RECORD_TYPES ".");
    }
    return FORMAT_BINARY;
}

static struct rest_schema *schema_of_body(struct rest_exchange *exchange, const struct doc *body,
                                          enum rest_format format, enum rest_side side)
{
    struct task *task = exchange->task;
    const char *text =
        rest_text(task, body, side == SIDE_KEY ? "key_schema" : "value_schema", false);
    int64_t id = rest_number(task, body, side == SIDE_KEY ? "key_schema_id" : "value_schema_id",
                             INT32_MAX, false);
    if (text == NULL && id < 0) {
        return NULL;
    }
    if (format < FORMAT_AVRO) {
        task_fail(task, REST_UNPROCESSABLE,
                  "A schema needs the Content-Type of avro, protobuf or jsonschema.");
    }
    return rest_schema_choose(exchange,
                              (struct schema_choice){format, side, text, (int32_t)id, -1});
}

/* Parses the body but for its records, whose text it leaves in `rest`. */
static const struct doc *read_envelope(struct v2_write *write)
{
    struct rest_exchange *exchange = write->exchange;
    struct task *task = exchange->task;
    struct view body = exchange->call->body;
    struct view array = json_find_member(body, "\"records\"");
    bool is_cut = array.data != NULL && array.data[0] == '[';
    if (is_cut) {
        size_t before = (size_t)(array.data - body.data) + 1;
        size_t after = body.length - before - array.length + 2;
        uint8_t *text = task_take(task, before + after, 1);
        memcpy(text, body.data, before);
        memcpy(text + before, array.data + array.length - 1, after);
        exchange->call->body = (struct view){text, before + after};
    } else if (body.length > STEPS_BYTES) {
        task_reject(task, "The body is no JSON object with an array \"records\".");
    }
    const struct doc *envelope =
        rest_body(exchange, "records, key_schema, key_schema_id, value_schema, value_schema_id");
    const struct doc *records = doc_get_present(task, envelope, "records");
    if (!doc_is(records, DOC_ARRAY)) {
        task_fail(task, REST_UNPROCESSABLE, "\"records\" must be an array.");
    }
    write->is_in_input = is_cut && records->items.count == 0;
    write->rest = write->is_in_input ? array : view_text(doc_print(task, records, 0));
    write->has_more = json_take(&write->rest, '[') && !json_take(&write->rest, ']');
    if (!write->has_more) {
        task_fail(task, REST_UNPROCESSABLE, "\"records\" is empty.");
    }
    return envelope;
}

static void encode_record(struct task *task, struct v2_write *write, const struct doc *object)
{
    struct buffer *out = &write->exchange->encoded;
    struct view sides[SIDE_COUNT];
    rest_object(task, object, "value, key, partition");
    struct encoded_record head = {
        (int32_t)rest_number(task, object, "partition", INT32_MAX, false)};
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        const char *name = rest_side_names[side];
        const struct doc *value = doc_get_present(task, object, name);
        write->member = side == SIDE_KEY ? ".key" : ".value";
        if (value != NULL && write->format >= FORMAT_AVRO && write->schemas[side] == NULL) {
            task_fail(task, side == SIDE_KEY ? REST_NO_KEY_SCHEMA : REST_NO_VALUE_SCHEMA,
                      "The request needs %s_schema or %s_schema_id.", name, name);
        }
        sides[side] = rest_encode(task, write->format, write->schemas[side], value);
        head.lengths[side] = sides[side].data != NULL ? (int32_t)sides[side].length : -1;
    }
    size_t bytes = sizeof head + sides[SIDE_KEY].length + sides[SIDE_VALUE].length;
    task_charge(task, bytes);
    buffer_append(out, &head, sizeof head);
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        buffer_append(out, sides[side].data, sides[side].length);
    }
    write->max_partition = (int32_t)max_i64(write->max_partition, head.partition);
    write->max_record_bytes = max_u64(write->max_record_bytes, bytes);
}

static void encode_some(struct task *scope, void *context)
{
    struct v2_write *write = context;
    while (write->has_more && scope->charged_bytes < SCOPE_BYTES) {
        struct view text = json_take_value(&write->rest);
        write->member = "";
        write->has_more = json_take(&write->rest, ',');
        if (text.data == NULL || (!write->has_more && !json_take(&write->rest, ']'))) {
            task_reject(scope, "Expected a JSON value, and then ',' or ']'");
        }
        encode_record(scope, write, doc_parse(scope, text, 0));
        write->count++;
    }
}

/* Each MiB of the body may take the steps of a task. */
static void encode_all(struct task *task, void *context)
{
    struct v2_write *write = context;
    while (write->has_more) {
        size_t before = write->rest.length;
        task_scoped(task, encode_some, write);
        task->steps = before / STEPS_BYTES != write->rest.length / STEPS_BYTES ? 0 : task->steps;
        if (write->is_in_input) {
            rest_drop_input(write->exchange, write->rest.data);
        }
        rest_make_room(write->exchange, 0);
    }
}

/* Nothing may fail once a record is written, so the memory of all steps is reserved before. */
static void reserve_writes(struct v2_write *write)
{
    struct rest_exchange *exchange = write->exchange;
    const struct http_api_call *call = exchange->call;
    size_t slice_bytes = min_u64(exchange->encoded.length, SLICE_BYTES + write->max_record_bytes);
    size_t response_bytes = (size_t)write->count * RESULT_BYTES;
    rest_make_room(exchange, BULK_COPIES * slice_bytes + response_bytes);
    uint64_t end_ms = clock_monotonic_ms() + ROOM_WAIT_MS;
    while (response_bytes > SLICE_BYTES / 2 && !call->has_room(call, response_bytes)) {
        if (clock_monotonic_ms() > end_ms || atomic_load(&call->is_abandoned)) {
            task_fail(exchange->task, REST_BUSY,
                      "Other clients have not read their responses yet.");
        }
        poll(NULL, 0, ROOM_STEP_MS);
    }
}

static void take_slice(struct v2_write *write, struct view *rest, struct bulk_records *slice)
{
    const uint8_t *at = rest->data;
    for (slice->count = 0;
         at < rest->data + min_u64(rest->length, SLICE_BYTES) && slice->count < SLICE_RECORDS;) {
        struct bulk_record *item = &slice->items[slice->count++];
        struct encoded_record head;
        memcpy(&head, at, sizeof head);
        at += sizeof head;
        *item = (struct bulk_record){{.timestamp_ms = -1}};
        item->record.partition =
            write->path_partition >= 0 ? write->path_partition : head.partition;
        for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
            struct view data =
                head.lengths[side] >= 0 ? (struct view){at, (size_t)head.lengths[side]} : VIEW_NULL;
            rest_schema_stamp(write->exchange, write->schemas[side], data);
            *rest_record_side(item, side) = data;
            at += data.length;
        }
    }
    *rest = (struct view){at, rest->length - (size_t)(at - rest->data)};
}

static void put_result(struct v2_write *write, const struct bulk_record *item)
{
    struct rest_exchange *exchange = write->exchange;
    if (item->failure.code == KAFKA_NONE) {
        rest_put(exchange, ",{'partition':%d,'offset':%" PRId64 ",'error_code':null,'error':null}",
                 item->record.partition, item->offset);
        return;
    }
    int code = rest_code_of(exchange, item->failure.code);
    if (code != REST_DENIED && code != REST_KAFKA_LOGIN) {
        code = code == REST_KAFKA_REJECTED || code == REST_KAFKA_FINAL ? REST_KAFKA_FINAL
                                                                       : REST_KAFKA_RETRIABLE;
    }
    rest_put(exchange, ",{'partition':null,'offset':null,'error_code':%d,'error':%s}", code,
             write->failed_count++ < FULL_MESSAGES ? item->failure.message : "Failed.");
}

/* After the cluster has failed to take a record, the later slices are not sent. */
static void write_slice(struct v2_write *write, struct bulk_records slice)
{
    struct rest_exchange *exchange = write->exchange;
    struct bulk_writer *writer = &write->writer;
    struct arena arena;
    array_arena_init(&arena);
    rest_renew_time(exchange);
    if (writer->failure != KAFKA_NONE ||
        !bulk_write(writer, &arena, exchange->parts[PART_TOPIC], slice)) {
        writer->failure =
            writer->failure != KAFKA_NONE ? writer->failure : client_failure(exchange->client).code;
        EACH(item, slice) {
            item->failure = (struct failure){writer->failure, "The record is not stored."};
        }
    }
    EACH(item, slice) {
        put_result(write, item);
    }
    arena_free(&arena);
}

static int64_t id_of(const struct rest_schema *schema)
{
    return schema != NULL ? schema->id : -1;
}

static void write_all(struct v2_write *write, struct bulk_records slice)
{
    struct rest_exchange *exchange = write->exchange;
    rest_put(exchange, "{'offsets':[");
    for (struct view rest = buffer_view(&exchange->encoded); rest.length > 0;) {
        take_slice(write, &rest, &slice);
        write_slice(write, slice);
    }
    rest_put(exchange, "],'key_schema_id':%" PRId64 ",'value_schema_id':%" PRId64,
             id_of(write->schemas[SIDE_KEY]), id_of(write->schemas[SIDE_VALUE]));
    int status = exchange->call->status = rest_write_status(exchange, &write->writer);
    if (status >= REST_FAILED) {
        rest_put(exchange, ",'error_code':%d,'message':%s",
                 status == REST_BUSY ? REST_KAFKA_RETRIABLE : REST_KAFKA_FINAL,
                 "Not all records are stored; see \"offsets\".");
    }
    rest_put(exchange, "}");
}

void v2_produce(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    struct v2_write write = {exchange, rest_writer(exchange), .max_partition = -1,
                             .path_partition = -1};
    write.format = format_of_body(exchange);
    rest_read_body(exchange);
    const struct doc *envelope = read_envelope(&write);
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        write.schemas[side] = schema_of_body(exchange, envelope, write.format, side);
    }
    if (write.rest.length > STEPS_BYTES) {
        buffer_extend(&exchange->encoded, write.rest.length); /* its pages come on first use */
        exchange->encoded.length = 0;
    }
    if (!task_try(task, encode_all, &write)) {
        rest_rethrow(task, REST_BAD_REQUEST,
                     task_format(task, "records[%d]%s: ", write.count, write.member));
    }
    buffer_free(&exchange->call->input);
    exchange->dropped_bytes = 0;
    struct bulk_records slice = {
        task_take(task, (size_t)min_i64(write.count, SLICE_RECORDS), sizeof *slice.items)};
    reserve_writes(&write);
    rest_renew_time(exchange);
    const struct topic_info *topic = rest_find_or_create_topic(exchange);
    if (exchange->parts[PART_PARTITION] != NULL) {
        write.path_partition = rest_partition(exchange, topic)->index;
    } else {
        rest_check_partition(exchange, topic, write.max_partition);
    }
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        rest_schema_stamp(exchange, write.schemas[side], VIEW_NULL);
    }
    write_all(&write, slice);
}
