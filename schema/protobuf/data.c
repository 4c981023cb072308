/* Repeated numbers are written unpacked, which every parser accepts. */
#include "schema/protobuf/data.h"

#include <assert.h>
#include <ctype.h>

#include "base/base64.h"
#include "schema/protobuf/model.h"
#include "schema/protobuf/well_known.h"
#include "schema/protobuf/wire.h"

static const char *json_name_of(struct task *task, const struct proto_decl *field)
{
    return field->json_name != NULL ? field->json_name : proto_camel_case(task, field->name, false);
}

static bool is_message(const struct proto_decl *field)
{
    return field->type == PROTO_MESSAGE || field->type == PROTO_GROUP;
}

static bool has_presence(const struct proto_decl *field)
{
    return field->label != PROTO_REPEATED && (field->label != PROTO_NO_LABEL || is_message(field) ||
                                              field->oneof != NULL || field->file->edition != NULL);
}

static bool has_type(const struct proto_decl *field, const char *name)
{
    return field->value.target != NULL && same_text(field->value.target->full, name);
}

static bool takes_null(const struct proto_decl *field)
{
    return field->label != PROTO_REPEATED &&
           (has_type(field, PROTO_VALUE) || has_type(field, PROTO_NULL_VALUE));
}

static const struct doc *decode_item(struct task *task, const struct proto_decl *field,
                                     struct proto_item item, bool has_defaults)
{
    enum proto_type type = field->type;
    if (is_message(field)) {
        return proto_decode(task, field->value.target, item.bytes, has_defaults);
    }
    if (!proto_is_numeric(field)) {
        return type == PROTO_STRING ? doc_of_bytes(task, item.bytes)
                                    : doc_string(task, binary_base64(task, item.bytes));
    }
    if (has_type(field, PROTO_NULL_VALUE)) {
        return doc_new(task, DOC_NULL, "null");
    }
    const char *text = proto_numeric_text(task, field, item.bits);
    bool is_quoted = !isdigit((uint8_t)text[*text == '-']) || type == PROTO_INT64 ||
                     type == PROTO_UINT64 || type == PROTO_SINT64 || type == PROTO_FIXED64 ||
                     type == PROTO_SFIXED64;
    return doc_new(task,
                   type == PROTO_BOOL ? DOC_BOOLEAN
                   : is_quoted        ? DOC_STRING
                                      : DOC_NUMBER,
                   text);
}

static struct vector *items_of(struct task *task, struct dict *by_field,
                               const struct proto_decl *decl)
{
    return dict_of_pair(task, by_field, decl, NULL, sizeof(struct vector));
}

/* Returns the fields that occur, possibly twice. A member of a oneof clears the previous one. */
static struct vector collect(struct task *task, const struct proto_decl *message, struct view data,
                             struct dict *by_field)
{
    struct vector fields = {0};
    assert(message->kind == DECL_MESSAGE);
    for (struct proto_item item; proto_next(task, &data, &item);) {
        const struct proto_decl *field = proto_by_number(message, item.number);
        if (field == NULL) {
            continue;
        }
        struct vector *items = items_of(task, by_field, field);
        if (items->count == 0 && field->oneof != NULL) {
            struct vector *chosen = items_of(task, by_field, field->oneof);
            vector_truncate(chosen->count > 0 ? chosen->items[chosen->count - 1] : items, 0);
            vector_add(task, chosen, items);
        }
        if (items->count == 0) {
            vector_add(task, &fields, field);
        }
        proto_collect(task, field, item, items);
    }
    return fields;
}

static const struct doc *decode_single(struct task *task, const struct proto_decl *field,
                                       struct dict *by_field, bool has_defaults)
{
    struct vector items = *items_of(task, by_field, field);
    struct proto_item item =
        items.count > 0 ? *(struct proto_item *)items.items[items.count - 1] : proto_item_of(field);
    item.bytes = is_message(field) ? proto_merge(task, items) : item.bytes;
    return decode_item(task, field, item, has_defaults);
}

static const struct doc *decode_repeated(struct task *task, const struct proto_decl *field,
                                         struct vector items, bool has_defaults)
{
    const struct proto_decl *entry = field->value.target;
    bool is_map = proto_is_map(field) && !is_message(proto_by_number(entry, 1));
    struct doc *doc = is_map ? doc_object(task) : doc_array(task);
    EACH_IN(const struct proto_item, item, items) {
        if (is_map) {
            struct dict parts = {0};
            collect(task, entry, item->bytes, &parts);
            const char *key =
                decode_single(task, proto_by_number(entry, 1), &parts, has_defaults)->text;
            doc_set(task, doc, key,
                    decode_single(task, proto_by_number(entry, 2), &parts, has_defaults));
        } else {
            doc_push(task, doc, decode_item(task, field, *item, has_defaults));
        }
    }
    return doc;
}

static const struct doc *decode_field(struct task *task, const struct proto_decl *field,
                                      struct dict *by_field, bool has_defaults)
{
    return field->label == PROTO_REPEATED
               ? decode_repeated(task, field, *items_of(task, by_field, field), has_defaults)
               : decode_single(task, field, by_field, has_defaults);
}

const struct doc *proto_decode(struct task *task, const struct proto_decl *message,
                               struct view data, bool has_defaults)
{
    struct doc *doc = doc_object(task);
    struct dict by_field = {0};
    task_enter(task);
    struct vector present = collect(task, message, data, &by_field);
    bool fills = has_defaults &&
                 !view_starts_with(view_text(message->full), VIEW_LITERAL("google.protobuf."));
    EACH_IN(const struct proto_decl, field, fills ? message->by_number : present) {
        struct vector *items = items_of(task, &by_field, field);
        if (items->count > 0 || (fills && !has_presence(field))) {
            doc_set(task, doc, json_name_of(task, field),
                    decode_field(task, field, &by_field, has_defaults));
            vector_truncate(items, 0);
        }
    }
    const struct proto_decl *sole = proto_sole_field(message);
    const struct doc *result = sole == NULL ? proto_fold(task, message, doc)
                               : doc->items.count > 0
                                   ? doc_get(task, doc, json_name_of(task, sole))
                                   : decode_field(task, sole, &by_field, has_defaults);
    task_leave(task);
    assert(result != NULL);
    return result;
}

/* Encoding ------------------------------------------------------------------------------------ */

static void encode_fields(struct sink *out, const struct proto_decl *message,
                          const struct doc *value);

static void encode_item(struct sink *out, const struct proto_decl *field, const struct doc *value)
{
    struct task *task = out->task;
    struct proto_item item = proto_item_of(field);
    value = is_message(field) ? proto_unfold(task, field->value.target, value)
            : value->kind == DOC_NULL && has_type(field, PROTO_NULL_VALUE) ? doc_integer(task, 0)
                                                                           : value;
    if (is_message(field) && value->kind == DOC_OBJECT) {
        struct sink inner = {task};
        encode_fields(&inner, field->value.target, value);
        item.bytes = sink_view(&inner);
    } else if (proto_is_numeric(field) && value->text != NULL) {
        if (field->type <= PROTO_FLOAT &&
            binary_real_overflows(value->text, field->type == PROTO_FLOAT)) {
            task_reject(task, "%.100s is out of range for '%.200s'", value->text, field->full);
        }
        item.bits = proto_numeric_bits(task, field, value->text, 10);
    } else if (field->type == PROTO_STRING && value->kind == DOC_STRING) {
        item.bytes = doc_text_bytes(task, value->text);
    } else if (field->type != PROTO_BYTES || value->kind != DOC_STRING ||
               !base64_decode(&task->arena, view_text(value->text), &item.bytes)) {
        task_reject(task, "'%.200s' is not a valid %.200s", field->full, field->value.name);
    }
    proto_put(out, item);
}

static void encode_field(struct sink *out, const struct proto_decl *field, const struct doc *value)
{
    if (field->label != PROTO_REPEATED) {
        encode_item(out, field, value);
        return;
    }
    if (value->kind != (proto_is_map(field) ? DOC_OBJECT : DOC_ARRAY)) {
        task_reject(out->task, "'%.200s' must be an %s", field->full,
                    proto_is_map(field) ? "object" : "array");
    }
    EACH_IN(const struct doc, item, doc_items(value, DOC_ARRAY)) {
        encode_item(out, field, item);
    }
    EACH_IN(const struct doc_member, member, doc_items(value, DOC_OBJECT)) {
        struct sink entry = {out->task};
        encode_item(&entry, proto_by_number(field->value.target, 1),
                    doc_string(out->task, member->name));
        encode_item(&entry, proto_by_number(field->value.target, 2), member->value);
        proto_put_bytes(out, field->number, sink_view(&entry));
    }
}

static void encode_fields(struct sink *out, const struct proto_decl *message,
                          const struct doc *value)
{
    struct task *task = out->task;
    struct dict used = {0};
    struct dict oneofs = {0};
    assert(message->kind == DECL_MESSAGE);
    if (value->kind != DOC_OBJECT) {
        task_reject(task, "%.200s must be an object", message->full);
    }
    task_enter(task);
    EACH_IN(const struct proto_decl, field, message->by_number) {
        const char *name =
            doc_get(task, value, field->name) != NULL ? field->name : json_name_of(task, field);
        const struct doc *member = doc_get(task, value, name);
        bool is_set = member != NULL && dict_add(task, &used, name, member) &&
                      (member->kind != DOC_NULL || takes_null(field));
        if (!is_set && field->label == PROTO_REQUIRED) {
            task_reject(task, "The required field '%.200s' is missing", field->full);
        } else if (is_set && field->oneof != NULL &&
                   !dict_add(task, &oneofs, field->oneof->name, field)) {
            task_reject(task, "Only one field of '%.200s' may be set", field->oneof->full);
        } else if (is_set) {
            encode_field(out, field, member);
        }
    }
    EACH_IN(const struct doc_member, member, value->items) {
        if (dict_get(task, &used, member->name) == NULL) {
            task_reject(task, "%.200s has no field '%.200s'", message->full, member->name);
        }
    }
    task_leave(task);
}

void proto_encode(struct sink *out, const struct proto_decl *message, const struct doc *value)
{
    encode_fields(out, message, proto_unfold(out->task, message, value));
}
