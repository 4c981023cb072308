/* Dispatch by schema type. */
#include "schema/schema.h"

#include <assert.h>
#include <string.h>

#include "schema/avro/avro.h"
#include "schema/json/json_schema.h"
#include "schema/protobuf/model.h"

const char *const schema_type_names[] = {"AVRO", "JSON", "PROTOBUF", NULL};

struct guess {
    const char *text;
    enum schema_type type;
};

static void guess_from_json(struct task *task, void *context)
{
    static const char *const keywords[] = {
        "$schema", "$id",   "$ref",  "$defs",   "definitions", "properties", "enum",
        "oneOf",   "anyOf", "allOf", "pattern", "maxLength",   "minLength",  NULL};
    static const char *const types[] = {"object", "integer", "number", NULL};
    struct guess *guess = context;
    const struct doc *doc = doc_parse(task, view_text(guess->text), DOC_COMMENTS);
    bool is_json = doc->kind == DOC_BOOLEAN;
    for (; doc_is(doc, DOC_OBJECT) && doc_get(task, doc, "name") == NULL;
         doc = doc_get(task, doc, "items")) {
        const char *type = doc_get_text(task, doc, "type");
        is_json |= type == NULL || word_index(types, type) >= 0;
        EACH_IN(const struct doc_member, member, doc->items) {
            is_json |= word_index(keywords, member->name) >= 0;
        }
    }
    guess->type =
        is_json || same_text(doc_get_text(task, doc, "type"), "object") ? SCHEMA_JSON : SCHEMA_AVRO;
}

enum schema_type schema_guess_type(const char *text)
{
    struct guess guess = {text};
    struct task task;
    task_init(&task);
    if (!task_try(&task, guess_from_json, &guess)) { /* broken JSON should get JSON's error */
        guess.type =
            strchr("{[\"", text[strspn(text, " \t\r\n")]) != NULL ? SCHEMA_AVRO : SCHEMA_PROTOBUF;
    }
    task_free(&task);
    return guess.type;
}

const struct schema *schema_parse(struct task *task, enum schema_type type,
                                  const struct schema_source *source)
{
    struct schema *schema = TASK_NEW(task, struct schema);
    assert(source->imports.count <= SCHEMA_MAX_REFERENCES);
    if (source->is_strict && strlen(source->text) > SCHEMA_MAX_BYTES) {
        task_fail(task, TASK_LIMIT, "The schema has more than %d bytes", SCHEMA_MAX_BYTES);
    }
    schema->type = type;
    if (type == SCHEMA_AVRO) {
        schema->avro = avro_parse(task, source);
    } else if (type == SCHEMA_JSON) {
        schema->json = json_schema_parse(task, source);
    } else {
        assert(type == SCHEMA_PROTOBUF);
        schema->protobuf = proto_load(task, source);
        schema->is_serialized = schema->protobuf->is_serialized;
    }
    return schema;
}

const char *schema_text(struct task *task, const struct schema *schema, enum schema_form form)
{
    bool normalizes = form == SCHEMA_NORMALIZED;
    if (schema->type == SCHEMA_AVRO) {
        return avro_print(task, schema->avro, normalizes, form == SCHEMA_RESOLVED);
    }
    if (schema->type == SCHEMA_JSON) {
        return doc_print(task, schema->json->doc, normalizes ? DOC_SORTED : 0);
    }
    return form == SCHEMA_SERIALIZED
               ? proto_write_descriptor(task, schema->protobuf)
               : proto_print(task, schema->protobuf, normalizes, form != SCHEMA_UNEXTENDED);
}

bool schema_has_field(struct task *task, const struct schema *schema, const char *name)
{
    if (schema->type == SCHEMA_AVRO) {
        return schema->avro->kind == AVRO_RECORD &&
               dict_get(task, &schema->avro->by_name, name) != NULL;
    }
    if (schema->type == SCHEMA_JSON) {
        return doc_get(task, doc_get(task, schema->json->doc, "properties"), name) != NULL;
    }
    assert(schema->type == SCHEMA_PROTOBUF);
    EACH_IN(const struct proto_decl, message, schema->protobuf->root->messages) {
        if (proto_by_name(task, message, name) != NULL) {
            return true;
        }
    }
    return false;
}

void schema_compare(struct comparison *check, const struct schema *reader,
                    const struct schema *writer)
{
    if (reader->type != writer->type) {
        comparison_fail(check, "SCHEMA_TYPE_CHANGED", NULL,
                        "The %s schema is %s and the %s one is %s", check->reader,
                        schema_type_names[reader->type], check->writer,
                        schema_type_names[writer->type]);
    } else if (reader->type == SCHEMA_AVRO) {
        avro_compare(check, reader->avro, writer->avro);
    } else if (reader->type == SCHEMA_JSON) {
        json_schema_compare(check, reader->json, writer->json);
    } else {
        proto_compare(check, reader->protobuf, writer->protobuf);
    }
    assert(check->trials == 0 && (check->failures > 0) == (check->findings.count > 0));
}
