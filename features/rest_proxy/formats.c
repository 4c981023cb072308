/* The broker's registry applies the caller's ACLs itself. Another one sees only the proxy's login,
 * so the same rules are applied here. */
#include "features/rest_proxy/formats.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "base/base64.h"
#include "base/bytes.h"
#include "client/records/headers.h"
#include "schema/avro/avro.h"
#include "schema/json/json_schema.h"
#include "schema/payload.h"
#include "schema/protobuf/protobuf.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/lookups.h"
#include "features/registry/names.h"

const char *const rest_format_names[] = {"BINARY", "JSON",     "STRING",
                                         "AVRO",   "PROTOBUF", "JSONSCHEMA"};
const char *const rest_side_names[] = {"key", "value"};

enum rest_format rest_format_named(struct task *task, const char *name, int code)
{
    for (enum rest_format format = 0; format < FORMAT_ANY; format++) {
        if (strcasecmp(name, rest_format_names[format]) == 0) {
            return format;
        }
    }
    task_fail(
        task, code,
        "The format \"%.200s\" is none of binary, json, string, avro, protobuf and jsonschema.",
        name);
}

bool rest_format_is_in(struct task *task, enum rest_format format, const char *header)
{
    return strcasestr(header, task_format(task, "vnd.kafka.%s.v", rest_format_names[format])) !=
           NULL;
}

/* Schemas ------------------------------------------------------------------------------------- */

static enum rest_format format_of(const struct schema *schema)
{
    return schema->type == SCHEMA_AVRO       ? FORMAT_AVRO
           : schema->type == SCHEMA_PROTOBUF ? FORMAT_PROTOBUF
                                             : FORMAT_JSONSCHEMA;
}

static enum schema_type type_of(enum rest_format format)
{
    assert(format >= FORMAT_AVRO && format < FORMAT_ANY);
    if (format == FORMAT_AVRO) {
        return SCHEMA_AVRO;
    }
    return format == FORMAT_PROTOBUF ? SCHEMA_PROTOBUF : SCHEMA_JSON;
}

static void check_format(struct task *task, const struct schema *schema, enum rest_format wanted)
{
    if (wanted != FORMAT_ANY && wanted != format_of(schema)) {
        task_fail(task, REST_BAD_SCHEMA, "The schema is %s, not %s.",
                  rest_format_names[format_of(schema)], rest_format_names[wanted]);
    }
}

static const struct schema *fetch_by_id(struct rest_exchange *exchange,
                                        const struct payload *payload, const char *subject)
{
    struct task *task = exchange->task;
    const struct http_api_call *call = exchange->call;
    const struct remote_registry registry = rest_registry(exchange);
    if (exchange->proxy->registry != NULL && exchange->proxy->settings.registry.urls.count > 0) {
        bool is_visible = false;
        EACH_IN(const char, name, remote_subjects(task, &registry, payload, subject, true)) {
            is_visible = is_visible ||
                         call->authorize(call, NULL, ACL_DESCRIBE, ACL_TOPIC, name_topic(name));
        }
        if (!is_visible) {
            task_fail(task, REST_DENIED,
                      "The schema needs Describe on the topic of one of its subjects.");
        }
    }
    return remote_parse(
        task, &registry, subject,
        remote_call(task, &registry, "GET", remote_path(task, payload, subject), NULL));
}

static void fetch_version(struct rest_exchange *exchange, struct rest_schema *schema)
{
    struct task *task = exchange->task;
    const struct remote_registry registry = rest_registry(exchange);
    rest_authorize(exchange, ACL_DESCRIBE, ACL_TOPIC, name_topic(schema->subject));
    const struct doc *found =
        remote_version(task, &registry, schema->subject,
                       schema->version >= 0 ? task_format(task, "%d", schema->version) : "latest");
    const char *aliased = remote_member(task, found, "subject");
    rest_authorize(exchange, ACL_DESCRIBE, ACL_TOPIC, name_topic(aliased));
    schema->parsed = remote_parse(task, &registry, schema->subject, found);
    schema->id = (int32_t)rest_number(task, found, "id", INT32_MAX, true);
    schema->version = (int32_t)rest_number(task, found, "version", INT32_MAX, true);
}

static void parse_text(struct task *task, void *context)
{
    struct rest_schema *schema = context;
    if (schema->format == FORMAT_ANY) {
        task_reject(task, "\"type\" is missing");
    }
    schema->parsed =
        schema_parse(task, type_of(schema->format), &(struct schema_source){schema->text});
}

static const char *subject_by_record(struct rest_exchange *exchange, const char *strategy,
                                     const struct schema *schema)
{
    struct task *task = exchange->task;
    bool has_topic = strcasecmp(strategy, "TOPIC_RECORD_NAME") == 0;
    const char *name =
        schema != NULL && schema->type == SCHEMA_AVRO ? schema->avro->name.full : NULL;
    if (schema != NULL && schema->type == SCHEMA_PROTOBUF &&
        schema->protobuf->root->messages.count > 0) {
        name = ((const struct proto_decl *)schema->protobuf->root->messages.items[0])->full;
    }
    if (schema != NULL && schema->type == SCHEMA_JSON) {
        name = doc_get_text(task, schema->json->doc, "title");
    }
    if (name == NULL || (!has_topic && strcasecmp(strategy, "RECORD_NAME") != 0)) {
        task_reject(task, "\"subject_name_strategy\" must be TOPIC_NAME, or with \"schema\" or "
                          "\"schema_id\" also RECORD_NAME or TOPIC_RECORD_NAME.");
    }
    return has_topic ? task_format(task, "%s-%s", exchange->parts[PART_TOPIC], name) : name;
}

struct rest_schema *rest_schema_choose(struct rest_exchange *exchange, struct schema_choice choice)
{
    struct task *task = exchange->task;
    bool is_by_record = choice.subject == NULL && choice.strategy != NULL &&
                        strcasecmp(choice.strategy, "TOPIC_NAME") != 0;
    const char *subject =
        choice.subject != NULL
            ? choice.subject
            : task_format(task, "%s-%s", exchange->parts[PART_TOPIC], rest_side_names[choice.side]);
    /* No JSON string has the byte FF. */
    const char *key = task_format(task, "%d %d %d %s\xff%s\xff%s", choice.format, choice.id,
                                  choice.version, subject, is_by_record ? choice.strategy : "\xff",
                                  choice.text != NULL ? choice.text : "\xff");
    struct rest_schema *schema = dict_get(task, &exchange->schemas, key);
    if (schema != NULL) {
        return schema;
    }
    schema = TASK_NEW(task, struct rest_schema);
    *schema =
        (struct rest_schema){NULL, choice.format, subject, choice.text, choice.id, choice.version};
    if (choice.id >= 0) {
        schema->parsed = fetch_by_id(exchange, &(struct payload){.id = choice.id}, subject);
    } else if (choice.text != NULL && !task_try(task, parse_text, schema)) {
        rest_rethrow(task, REST_BAD_SCHEMA,
                     task_format(task, "Invalid %s schema: ", rest_side_names[choice.side]));
    }
    if (is_by_record) {
        schema->subject = subject_by_record(exchange, choice.strategy, schema->parsed);
    }
    if (schema->parsed == NULL) {
        fetch_version(exchange, schema);
    }
    check_format(task, schema->parsed, choice.format);
    schema->format = format_of(schema->parsed);
    dict_add(task, &exchange->schemas, key, schema);
    return schema;
}

static void register_text(struct rest_exchange *exchange, struct rest_schema *schema)
{
    struct task *task = exchange->task;
    const struct remote_registry registry = rest_registry(exchange);
    struct doc *body = doc_object(task);
    rest_authorize(exchange, ACL_WRITE, ACL_TOPIC, name_topic(schema->subject));
    doc_set_text(task, body, "schema", schema->text);
    /* A registry before 5.5 knows only Avro, and rejects this member. */
    doc_set_text(task, body, "schemaType",
                 schema->format != FORMAT_AVRO ? schema_type_names[type_of(schema->format)] : NULL);
    const char *path =
        task_format(task, "/subjects/%s/versions", remote_quote(task, schema->subject));
    const struct doc *result = remote_call(task, &registry, "POST", path, body);
    schema->id = (int32_t)rest_number(task, result, "id", INT32_MAX, true);
    schema->version = (int32_t)rest_number(task, result, "version", INT32_MAX, false);
}

/* Sets version 0 if the subject does not have the schema. */
static void find_version(struct rest_exchange *exchange, struct rest_schema *schema)
{
    struct task *task = exchange->task;
    const struct remote_registry registry = rest_registry(exchange);
    const char *path = task_format(task, "/schemas/ids/%d/versions?subject=%s", schema->id,
                                   remote_quote(task, schema->subject));
    const struct doc *pairs = remote_call(task, &registry, "GET", path, NULL);
    schema->version = 0;
    EACH_IN(const struct doc, pair, doc_items(pairs, DOC_ARRAY)) {
        if (same_text(doc_get_text(task, pair, "subject"), schema->subject)) {
            schema->version = (int32_t)rest_number(task, pair, "version", INT32_MAX, true);
        }
    }
}

void rest_schema_stamp(struct rest_exchange *exchange, struct rest_schema *schema, struct view data)
{
    if (schema != NULL && schema->id < 0) {
        register_text(exchange, schema);
    }
    if (schema != NULL && schema->version < 0 && exchange->is_v3) {
        find_version(exchange, schema);
    }
    if (schema != NULL && data.data != NULL) {
        // NOLINTNEXTLINE(performance-no-int-to-ptr): the request has encoded these bytes itself
        store_be32((uint8_t *)(uintptr_t)data.data + 1, (uint32_t)schema->id);
    }
}

/* Conversions --------------------------------------------------------------------------------- */

/* As in Java, the padding is optional. */
static struct view bytes_of_base64(struct task *task, const char *text)
{
    size_t length = strlen(text);
    struct view bytes;
    text = length % 4 > 1 ? task_format(task, "%s%s", text, length % 4 == 2 ? "==" : "=") : text;
    task_charge(task, length);
    if (!base64_decode(&task->arena, view_text(text), &bytes)) {
        task_reject(task, "The string is not base64");
    }
    return bytes;
}

struct view rest_encode(struct task *task, enum rest_format format,
                        const struct rest_schema *schema, const struct doc *value)
{
    if (value == NULL) {
        return VIEW_NULL;
    }
    if (schema != NULL) {
        return payload_encode(task, schema->parsed, schema->id >= 0 ? schema->id : 0, NULL, value,
                              true);
    }
    assert(format < FORMAT_AVRO);
    if (format == FORMAT_JSON) {
        return view_text(doc_print(task, value, 0));
    }
    if (value->kind != DOC_STRING) {
        task_reject(task, "%s data must be a string", rest_format_names[format]);
    }
    return format == FORMAT_BINARY ? bytes_of_base64(task, value->text)
                                   : doc_text_bytes(task, value->text);
}

struct decoding {
    struct rest_exchange *exchange;
    enum rest_format format;
    const char *topic;
    struct payload payload;
    const char *key; /* of the schema among those of the request */
    const struct schema *schema;
    struct view json;
};

static void find_known(struct task *scratch, void *context)
{
    struct decoding *decoding = context;
    const struct payload *payload = &decoding->payload;
    decoding->key = task_format(scratch, "%s %d %s", decoding->topic, payload->id,
                                payload->has_guid ? guid_text(scratch, payload->guid) : "");
    decoding->schema = dict_get(scratch, &decoding->exchange->schemas, decoding->key);
}

static void convert(struct task *scratch, void *context)
{
    struct decoding *decoding = context;
    const struct doc *doc =
        decoding->schema != NULL ? payload_decode(scratch, decoding->schema, decoding->payload)
        : decoding->format == FORMAT_JSON ? doc_parse(scratch, decoding->payload.data, 0)
                                          : doc_of_bytes(scratch, decoding->payload.data);
    decoding->json = view_text(doc_print(scratch, doc, 0));
}

static void run_in_scratch(struct decoding *decoding,
                           void (*run)(struct task *scratch, void *context))
{
    struct task *scratch = decoding->exchange->scratch;
    if (!task_try(scratch, run, decoding)) {
        task_fail(decoding->exchange->task, scratch->code, "%s", scratch->message);
    }
}

static void find_schema(struct decoding *decoding, enum rest_side side, const struct record *record)
{
    struct rest_exchange *exchange = decoding->exchange;
    struct task *task = exchange->task;
    struct payload *payload = &decoding->payload;
    if (!payload_split(record_last_header(record, payload_headers[side]), payload->data, payload)) {
        task_reject(task, "It has no schema id");
    }
    payload->is_avro_json = payload->has_defaults = true;
    run_in_scratch(decoding, find_known);
    if (decoding->schema == NULL) {
        decoding->schema = fetch_by_id(
            exchange, payload, task_format(task, "%s-%s", decoding->topic, rest_side_names[side]));
        check_format(task, decoding->schema, decoding->format);
        dict_add(task, &exchange->schemas, task_format(task, "%s", decoding->key),
                 decoding->schema);
    }
}

void rest_put_decoded(struct rest_exchange *exchange, enum rest_format format, const char *topic,
                      enum rest_side side, const struct record *record)
{
    struct view data = side == SIDE_KEY ? record->key : record->value;
    if (data.data == NULL || (data.length == 0 && format == FORMAT_JSON)) {
        rest_put(exchange, "null");
    } else if (format == FORMAT_BINARY) {
        rest_make_room(exchange, data.length / 3 * 4);
        rest_put(exchange, "'");
        base64_encode(data, &exchange->call->response);
        rest_put(exchange, "'");
    } else {
        struct decoding decoding = {exchange, format, topic, {.data = data}};
        task_free(exchange->scratch);
        if (format >= FORMAT_AVRO) {
            find_schema(&decoding, side, record);
        }
        run_in_scratch(&decoding, convert);
        rest_make_room(exchange, decoding.json.length);
        buffer_append(&exchange->call->response, decoding.json.data, decoding.json.length);
    }
}
