/* A path is "space.Record.field" in Avro, "Message.field" in Protobuf, and has steps such as
 * "object.field.array.object" in JSON Schema. */
#include "schema/tags.h"

#include <assert.h>
#include <string.h>

#include "schema/avro/avro.h"
#include "schema/json/json_schema.h"
#include "schema/protobuf/literal.h"
#include "schema/protobuf/options.h"

#define TAGS_PROPERTY "confluent:tags"
#define META_PATH "confluent/meta.proto"

struct walk {
    struct task *task;
    struct vector entities;
    struct dict seen;
};

/* Parsed schemas are in the task's memory, and constant for all other code. */
static void *editable(const void *node)
{
    return (void *)(uintptr_t)node; // NOLINT(performance-no-int-to-ptr)
}

static void add_doc(struct walk *walk, const char *path, bool is_field, const struct doc *doc)
{
    struct schema_entity *entity = VECTOR_NEW(walk->task, &walk->entities, struct schema_entity);
    assert(doc->kind == DOC_OBJECT);
    *entity = (struct schema_entity){path, is_field, .node = editable(doc)};
    EACH_IN(const struct doc, tag, doc_items(doc_get(walk->task, doc, TAGS_PROPERTY), DOC_ARRAY)) {
        if (tag->kind == DOC_STRING) {
            vector_add(walk->task, &entity->tags, tag->text);
        }
    }
}

static void walk_avro(struct walk *walk, const struct avro_type *type)
{
    task_enter(walk->task);
    if (type->element != NULL) {
        walk_avro(walk, type->element);
    } else if (type->kind == AVRO_UNION) {
        EACH_IN(const struct avro_type, branch, type->members) {
            walk_avro(walk, branch);
        }
    } else if (type->kind == AVRO_RECORD && !type->is_imported &&
               dict_add(walk->task, &walk->seen, type->name.full, type)) {
        add_doc(walk, type->name.full, false, type->doc);
        EACH_IN(const struct avro_field, field, type->members) {
            add_doc(walk, task_format(walk->task, "%s.%s", type->name.full, field->name), true,
                    field->doc);
            walk_avro(walk, field->type);
        }
    }
    task_leave(walk->task);
}

/* The scope is empty or ends with a dot. A property's tags are those of the field. */
static void walk_json(struct walk *walk, const struct doc *doc, const char *scope, bool is_field)
{
    static const char *const steps[][2] = {{"properties", "object"}, {"definitions", "definitions"},
                                           {"$defs", "$defs"},       {"allOf", "allof"},
                                           {"anyOf", "anyof"},       {"oneOf", "oneof"}};
    struct task *task = walk->task;
    if (!doc_is(doc, DOC_OBJECT)) {
        return;
    }
    if (is_field) {
        add_doc(walk, task_copy(task, scope, strlen(scope) - 1), true, doc);
    } else if (doc_get(task, doc, "properties") != NULL) {
        add_doc(walk, task_format(task, "%sobject", scope), false, doc);
    }
    walk_json(walk, doc_get(task, doc, "items"), task_format(task, "%sarray.", scope), false);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        const struct doc *parts = doc_get(task, doc, steps[i][0]);
        int index = 0;
        EACH_IN(const struct doc_member, member, doc_items(parts, DOC_OBJECT)) {
            walk_json(walk, member->value,
                      task_format(task, "%s%s.%s.", scope, steps[i][1], member->name), i == 0);
        }
        EACH_IN(const struct doc, part, doc_items(parts, DOC_ARRAY)) {
            walk_json(walk, part, task_format(task, "%s%s.%d.", scope, steps[i][1], index++),
                      false);
        }
    }
}

static const char *meta_name(bool is_field)
{
    return is_field ? "(confluent.field_meta)" : "(confluent.message_meta)";
}

/* The value of the declaration's meta option, or null. `others` gets the other options. */
static const struct doc *meta_of(struct task *task, const struct proto_decl *decl,
                                 struct vector *others)
{
    const struct doc *meta = NULL;
    assert(decl->kind == DECL_FIELD || decl->kind == DECL_MESSAGE);
    EACH_IN(const struct doc_member, option, proto_normal_options(task, decl)) {
        if (same_text(option->name, meta_name(decl->kind == DECL_FIELD))) {
            meta = option->value;
        } else {
            vector_add(task, others, option);
        }
    }
    return meta;
}

static void walk_proto(struct walk *walk, const struct proto_file *file)
{
    struct task *task = walk->task;
    size_t package = strlen(file->root->full);
    EACH_IN(struct proto_decl, decl, file->all) {
        if ((decl->kind != DECL_FIELD && decl->kind != DECL_MESSAGE) || decl->is_map_entry ||
            decl->parent->is_map_entry) {
            continue;
        }
        struct schema_entity *entity = VECTOR_NEW(task, &walk->entities, struct schema_entity);
        const struct doc *tags = doc_get(task, meta_of(task, decl, &(struct vector){0}), "tags");
        *entity = (struct schema_entity){decl->full + package + (package > 0),
                                         decl->kind == DECL_FIELD, .node = decl};
        EACH_IN(const struct doc, tag, doc_items(tags, DOC_ARRAY)) {
            if (tag->kind == DOC_STRING) {
                vector_add(task, &entity->tags, proto_unescape(task, tag->text).data);
            }
        }
    }
}

struct vector schema_entities(struct task *task, const struct schema *schema)
{
    struct walk walk = {task};
    if (schema->type == SCHEMA_AVRO) {
        walk_avro(&walk, schema->avro);
    } else if (schema->type == SCHEMA_JSON) {
        walk_json(&walk, schema->json->doc, "", false);
    } else {
        walk_proto(&walk, schema->protobuf);
    }
    return walk.entities;
}

static void import_meta(struct task *task, struct proto_file *file)
{
    EACH_IN(const struct proto_import, import, file->imports) {
        task_step(task, 1);
        if (same_text(import->path, META_PATH)) {
            return;
        }
    }
    VECTOR_NEW(task, &file->imports, struct proto_import)->path = META_PATH;
}

void schema_store_tags(struct task *task, const struct schema *schema,
                       const struct schema_entity *entity)
{
    bool is_proto = schema->type == SCHEMA_PROTOBUF;
    struct doc *tags = entity->tags.count > 0 ? doc_array(task) : NULL;
    EACH_IN(const char, tag, entity->tags) {
        doc_push(task, tags,
                 doc_string(task, is_proto ? proto_escape(task, view_text(tag), false) : tag));
    }
    if (!is_proto) {
        *(struct doc *)entity->node = *doc_without(task, entity->node, TAGS_PROPERTY);
        doc_set(task, entity->node, TAGS_PROPERTY, tags);
        return;
    }
    struct proto_decl *decl = entity->node;
    struct vector options = {0};
    struct doc *meta = doc_without(task, meta_of(task, decl, &options), "tags");
    assert(decl->file == schema->protobuf);
    doc_set(task, meta, "tags", tags);
    if (meta->items.count > 0) {
        *VECTOR_NEW(task, &options, struct doc_member) =
            (struct doc_member){meta_name(entity->is_field), meta};
        import_meta(task, editable(decl->file));
    }
    decl->options = options;
}
