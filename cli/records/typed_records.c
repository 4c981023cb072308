/* Schemas and unknown ids are cached until half of a task's memory is used. */
#include "cli/records/typed_records.h"

#include <assert.h>

#include "client/records/headers.h"
#include "schema/payload.h"

struct conversion {
    struct typed_records *typed;
    struct view *data[2];
    const struct consumed *consumed;
    const char *path; /* of the schema that is being fetched */
    struct typed_side *fetched;
};

void typed_records_init(struct typed_records *typed)
{
    *typed = (struct typed_records){0};
    task_init(&typed->schemas);
    task_init(&typed->record);
}

void typed_records_free(struct typed_records *typed)
{
    task_free(&typed->schemas);
    task_free(&typed->record);
    typed->by_path = (struct dict){0};
}

static const char *find_id(struct task *task, const struct typed_records *typed,
                           const struct typed_source *source)
{
    const struct remote_registry *registry = &typed->registry;
    if (source->text == NULL) {
        return remote_member(task, remote_version(task, registry, source->subject, "latest"), "id");
    }
    struct doc *body = doc_object(task);
    const char *path = task_format(task, "/subjects/%s%s", remote_quote(task, source->subject),
                                   source->registers ? "/versions" : "");
    doc_set_text(task, body, "schema", source->text);
    doc_set_text(task, body, "schemaType",
                 typed->type != SCHEMA_AVRO ? schema_type_names[typed->type] : NULL);
    doc_set(task, body, "references",
            source->references != NULL ? doc_parse(task, view_text(source->references), 0) : NULL);
    return remote_member(task, remote_call(task, registry, "POST", path, body), "id");
}

static void prepare(struct task *task, void *context)
{
    struct typed_records *typed = context;
    EACH_OF(side, typed->sides, 2) {
        const struct typed_source *source = &side->source;
        assert(side->schema == NULL);
        if (source->subject == NULL) {
            continue;
        }
        if (!text_to_int32(source->id != NULL ? source->id : find_id(task, typed, source),
                           &side->id) ||
            side->id < 0) {
            task_reject(task, "A schema id must be a number from 0");
        }
        side->schema = remote_parse(
            task, &typed->registry, source->subject,
            remote_call(task, &typed->registry, "GET",
                        remote_path(task, &(struct payload){.id = side->id}, source->subject),
                        NULL));
    }
}

const char *typed_records_prepare(struct typed_records *typed)
{
    return task_try(&typed->schemas, prepare, typed) ? NULL : typed->schemas.message;
}

static void encode(struct task *task, void *context)
{
    const struct conversion *conversion = context;
    for (int i = 0; i < 2; i++) {
        const struct typed_side *side = &conversion->typed->sides[i];
        struct view *data = conversion->data[i];
        assert((side->schema == NULL) == (side->source.subject == NULL));
        if (side->schema != NULL && data->data != NULL) {
            *data = payload_encode(task, side->schema, side->id, side->source.message,
                                   doc_parse(task, *data, 0), conversion->typed->is_avro_json);
        }
    }
}

const char *typed_records_encode(void *context, struct producer_record *record)
{
    struct typed_records *typed = context;
    task_free(&typed->record);
    return task_try(&typed->record, encode,
                    &(struct conversion){typed, {&record->key, &record->value}})
               ? NULL
               : typed->record.message;
}

static void fetch(struct task *task, void *context)
{
    struct conversion *conversion = context;
    struct typed_records *typed = conversion->typed;
    assert(task == &typed->schemas);
    conversion->fetched = TASK_NEW(task, struct typed_side);
    dict_add(task, &typed->by_path, task_format(task, "%s", conversion->path), conversion->fetched);
    conversion->fetched->schema =
        remote_parse(task, &typed->registry, "",
                     remote_call(task, &typed->registry, "GET", conversion->path, NULL));
}

/* Null for an unknown id. */
static const struct schema *schema_of(struct task *task, struct conversion *conversion,
                                      const struct payload *payload, const char *subject)
{
    struct typed_records *typed = conversion->typed;
    conversion->path = remote_path(task, payload, subject);
    conversion->fetched = dict_get(task, &typed->by_path, conversion->path);
    typed->schemas.steps = 0;
    if (conversion->fetched == NULL && !task_try(&typed->schemas, fetch, conversion) &&
        typed->schemas.code != REMOTE_NOT_FOUND) {
        task_fail(task, REMOTE_UNREACHABLE, "%s", typed->schemas.message);
    }
    assert(conversion->fetched != NULL);
    return conversion->fetched->schema;
}

static const char *decoded_text(struct task *task, const struct typed_records *typed,
                                const struct schema *schema, struct payload payload)
{
    payload.is_avro_json = typed->is_avro_json;
    payload.has_defaults = typed->type == SCHEMA_PROTOBUF;
    const char *text = doc_print(task, payload_decode(task, schema, payload), 0);
    return typed->id_separator == NULL
               ? text
               : task_format(task, "%s%s%s", text, typed->id_separator,
                             payload.has_guid ? guid_text(task, payload.guid)
                                              : doc_integer(task, payload.id)->text);
}

static void decode(struct task *task, void *context)
{
    struct conversion *conversion = context;
    struct typed_records *typed = conversion->typed;
    for (int i = 0; i < 2; i++) {
        const char *part = i == 0 ? "key" : "value";
        struct view *data = conversion->data[i];
        struct payload payload;
        int64_t number;
        if (!typed->decodes[i] || data->data == NULL) {
            *data = typed->decodes[i] ? view_text(typed->null_text) : *data;
            continue;
        }
        bool has_id = payload_split(
            record_last_header(&conversion->consumed->record, payload_headers[i]), *data, &payload);
        const struct schema *schema =
            has_id ? schema_of(task, conversion, &payload,
                               task_format(task, "%s-%s", conversion->consumed->topic, part))
                   : NULL;
        if (schema != NULL) {
            *data = view_text(decoded_text(task, typed, schema, payload));
        } else if (typed->requires_id) {
            task_reject(task, "The %s has no known schema id", part);
        } else if (payload_integer(*data, &number)) {
            *data = view_text(doc_integer(task, number)->text);
        }
    }
}

const char *typed_records_decode(struct typed_records *typed, struct consumed *consumed)
{
    struct record record = consumed->record;
    if (typed->schemas.arena.used_bytes > TASK_MAX_BYTES / 2) {
        typed_records_free(typed);
    }
    task_free(&typed->record);
    if (!task_try(&typed->record, decode,
                  &(struct conversion){typed, {&record.key, &record.value}, consumed})) {
        return typed->record.message;
    }
    consumed->record = record;
    return NULL;
}

bool typed_records_lacks_registry(const struct typed_records *typed)
{
    assert(typed->record.code != 0);
    return typed->record.code == REMOTE_UNREACHABLE;
}
