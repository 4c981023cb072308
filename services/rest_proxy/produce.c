/* Produce in v2 and v3. All records are encoded before the topic is created or written. In v2 a bad
 * record fails the request; in v3 it fails alone. */
#include <assert.h>
#include <string.h>

#include "client/records/bulk_write.h"
#include "io/clock.h"
#include "schema/util/calendar.h"
#include "schema/util/scanner.h"
#include "services/rest_proxy/formats.h"
#include "services/rest_proxy/json.h"
#include "services/rest_proxy/routes.h"
#include "services/rest_proxy/v3/resources.h"

enum { CREATION_WAIT_MS = 3000 };
enum { RECORD_COPIES = 4, RESULT_BYTES = 512 }; /* in a builder, a batch and a request */

static struct view *data_of(struct bulk_record *item, enum rest_side side)
{
    return side == SIDE_KEY ? &item->record.key : &item->record.value;
}

/* A broker that creates the topic may first report it as unknown. */
static const struct topic_info *find_or_create_topic(struct rest_exchange *exchange)
{
    struct client *client = exchange->client;
    const char *name = exchange->parts[PART_TOPIC];
    struct retry retry = client_retry_start(client);
    uint64_t unknown_end_ms = clock_monotonic_ms() + CREATION_WAIT_MS;
    const struct topic_info *topic;
    client_settings(client)->auto_creates_topics = true;
    while ((topic = client_topic(client, name, retry.deadline)) == NULL) {
        int code = client_failure(client).code;
        if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION && clock_monotonic_ms() >= unknown_end_ms) {
            task_fail(exchange->task, rest_code_of(exchange, code),
                      "Topic %s does not exist, and the cluster has not created it.", name);
        }
        rest_check(exchange, client_backoff(client, &retry));
    }
    return topic;
}

static void check_partition(struct rest_exchange *exchange, const struct topic_info *topic,
                            int32_t partition)
{
    if (partition >= topic->partitions.count) {
        task_fail(exchange->task, REST_NO_PARTITION, "Topic %s has no partition %d.", topic->name,
                  partition);
    }
}

/* Nothing may fail after this, so it also reserves the memory of the results. */
static void write_records(struct rest_exchange *exchange, const struct topic_info *topic,
                          struct bulk_records records)
{
    size_t bytes = 0;
    EACH(item, records) {
        bytes += item->record.key.length + item->record.value.length;
        EACH_OF(header, item->record.headers, item->record.header_count) {
            bytes += header->key.length + header->value.length;
        }
    }
    rest_hold(exchange, RECORD_COPIES * bytes + (size_t)records.count * RESULT_BYTES);
    rest_check(exchange, bulk_write(exchange->client, exchange->arena, topic,
                                    exchange->proxy->settings.compression, records));
}

/* v2 ------------------------------------------------------------------------------------------ */

struct v2_write {
    enum rest_format format;
    struct rest_schema *schemas[SIDE_COUNT];
    struct vector items;
    struct bulk_records records; /* those that are encoded */
    const char *member;          /* of the next one, for an error */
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
        task_fail(task, REST_UNPROCESSABLE, "A schema needs the Content-Type of avro or protobuf.");
    }
    return rest_schema_choose(exchange,
                              (struct schema_choice){format, side, text, (int32_t)id, -1});
}

static void encode_v2(struct task *task, void *context)
{
    struct v2_write *write = context;
    EACH_IN(const struct doc, object, write->items) {
        struct bulk_record *item = &write->records.items[write->records.count];
        write->member = "";
        rest_object(task, object, "value, key, partition");
        item->record.partition = (int32_t)rest_number(task, object, "partition", INT32_MAX, false);
        item->record.timestamp_ms = -1;
        for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
            const char *name = rest_side_names[side];
            const struct doc *value = rest_member(task, object, name);
            write->member = side == SIDE_KEY ? ".key" : ".value";
            if (value != NULL && write->format >= FORMAT_AVRO && write->schemas[side] == NULL) {
                task_fail(task, side == SIDE_KEY ? REST_NO_KEY_SCHEMA : REST_NO_VALUE_SCHEMA,
                          "The request needs %s_schema or %s_schema_id.", name, name);
            }
            *data_of(item, side) = rest_encode(task, write->format, write->schemas[side], value);
        }
        write->records.count++;
    }
}

static void put_v2_result(struct rest_exchange *exchange, const struct bulk_record *item)
{
    if (item->failure.code == KAFKA_NONE) {
        rest_put(exchange, ",{'partition':%d,'offset':%" PRId64 ",'error_code':null,'error':null}",
                 item->record.partition, item->offset);
        return;
    }
    int code = rest_code_of(exchange, item->failure.code);
    if (code == REST_DENIED || code == REST_KAFKA_LOGIN) {
        exchange->call->status = code / 100;
    } else {
        code = code == REST_KAFKA_REJECTED || code == REST_KAFKA_FINAL ? REST_KAFKA_FINAL
                                                                       : REST_KAFKA_RETRIABLE;
    }
    rest_put(exchange, ",{'partition':null,'offset':null,'error_code':%d,'error':%s}", code,
             item->failure.message);
}

static int64_t id_of(const struct rest_schema *schema)
{
    return schema != NULL ? schema->id : -1;
}

void v2_produce(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    rest_authorize(exchange, ACL_WRITE, ACL_TOPIC, view_text(exchange->parts[PART_TOPIC]));
    struct v2_write write = {format_of_body(exchange)};
    const struct doc *body =
        rest_body(exchange, "records, key_schema, key_schema_id, value_schema, value_schema_id");
    write.items = rest_items(task, body, "records", true);
    if (write.items.count == 0) {
        task_fail(task, REST_UNPROCESSABLE, "\"records\" is empty.");
    }
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        write.schemas[side] = schema_of_body(exchange, body, write.format, side);
    }
    write.records.items = task_take(task, (size_t)write.items.count, sizeof(struct bulk_record));
    if (!task_try(task, encode_v2, &write)) {
        rest_rethrow(task, REST_BAD_REQUEST,
                     task_format(task, "records[%d]%s: ", write.records.count, write.member));
    }
    const struct topic_info *topic = find_or_create_topic(exchange);
    int32_t of_path =
        exchange->parts[PART_PARTITION] != NULL ? rest_partition(exchange, topic)->index : -1;
    EACH(item, write.records) {
        item->record.partition = of_path >= 0 ? of_path : item->record.partition;
        check_partition(exchange, topic, item->record.partition);
    }
    EACH(item, write.records) {
        for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
            rest_schema_stamp(exchange, write.schemas[side], data_of(item, side));
        }
    }
    write_records(exchange, topic, write.records);
    rest_put(exchange, "{'offsets':[");
    EACH(item, write.records) {
        put_v2_result(exchange, item);
    }
    rest_put(exchange, "],'key_schema_id':%" PRId64 ",'value_schema_id':%" PRId64 "}",
             id_of(write.schemas[SIDE_KEY]), id_of(write.schemas[SIDE_VALUE]));
}

/* v3 ------------------------------------------------------------------------------------------ */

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
    const struct doc *data = rest_member(task, object, "data");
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
    *data_of(&line->item, side) = rest_encode(task, choice.format, schema, data);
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
            rest_encode(task, FORMAT_BINARY, NULL, rest_member(task, header, "value"))};
    }
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        const struct doc *object = rest_member(task, line->object, rest_side_names[side]);
        if (object != NULL) {
            encode_side(task, line, side, object);
        }
    }
}

static void stamp_v3(struct task *task, void *context)
{
    struct v3_line *line = context;
    assert(task == line->exchange->task && line->topic != NULL);
    check_partition(line->exchange, line->topic, line->item.record.partition);
    for (enum rest_side side = 0; side < SIDE_COUNT; side++) {
        rest_schema_stamp(line->exchange, line->schemas[side], data_of(&line->item, side));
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
        if (data_of(item, side)->data == NULL) {
            continue;
        }
        rest_put(exchange, ",%s:{'type':%s", rest_side_names[side],
                 rest_format_names[line->formats[side]]);
        if (schema != NULL) {
            rest_put(exchange, ",'subject':%s,'schema_id':%d,'schema_version':%" PRId64,
                     schema->subject, schema->id,
                     (int64_t)(schema->version > 0 ? schema->version : -1));
        }
        rest_put(exchange, ",'size':%d}", (int)data_of(item, side)->length);
    }
    rest_put(exchange, "}\r\n");
}

static struct vector read_stream(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    struct scanner in = scanner_start(task, exchange->call->body, false);
    struct vector lines = {0};
    for (const struct doc *object;
         lines.count <= REST_MAX_ITEMS && (object = doc_parse_next(&in)) != NULL;) {
        *VECTOR_NEW(task, &lines, struct v3_line) = (struct v3_line){exchange, object};
    }
    if (lines.count == 0 || lines.count > REST_MAX_ITEMS) {
        task_reject(task, "The body must have 1 to %d JSON objects.", REST_MAX_ITEMS);
    }
    return lines;
}

void v3_produce(struct rest_exchange *exchange)
{
    struct task *task = exchange->task;
    rest_authorize(exchange, ACL_WRITE, ACL_TOPIC, view_text(exchange->parts[PART_TOPIC]));
    v3_open(exchange);
    struct vector lines = read_stream(exchange);
    struct bulk_records records = {task_take(task, (size_t)lines.count, sizeof *records.items)};
    bool has_any = false;
    EACH_IN(struct v3_line, line, lines) {
        has_any |= passes(task, line, encode_v3);
    }
    const struct topic_info *topic = has_any ? find_or_create_topic(exchange) : NULL;
    EACH_IN(struct v3_line, line, lines) {
        line->topic = topic;
        if (passes(task, line, stamp_v3)) {
            records.items[records.count++] = line->item;
        }
    }
    if (records.count > 0) {
        write_records(exchange, topic, records);
    }
    exchange->scratch->meter = NULL; /* it holds one timestamp */
    EACH_IN(struct v3_line, line, lines) {
        line->item = line->code == 0 ? *records.items++ : line->item;
        put_v3_result(exchange, line);
    }
}
