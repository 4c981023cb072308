/* Reads a FileDescriptorProto into the declarations that its text would give. */
#include "schema/protobuf/descriptor.h"

#include <assert.h>
#include <string.h>

#include "schema/protobuf/literal.h"
#include "schema/protobuf/model.h"
#include "schema/protobuf/wire.h"

enum { TAG_COUNT = TAG_PROTO3_OPTIONAL + 1 };

/* One message of the descriptor. */
struct parts {
    struct task *task;
    struct vector by_tag[TAG_COUNT];
};

static void read_parts(struct proto_file *file, struct proto_decl *decl, const struct parts *parts,
                       int nesting);

static struct parts split(struct task *task, struct view bytes)
{
    struct parts parts = {task};
    for (struct proto_item item; proto_next(task, &bytes, &item);) {
        if (item.number < TAG_COUNT) {
            *VECTOR_NEW(task, &parts.by_tag[item.number], struct proto_item) = item;
        }
    }
    assert(parts.by_tag[0].count == 0);
    return parts;
}

static struct proto_item last_of(const struct parts *parts, int tag)
{
    assert(tag > 0 && tag < TAG_COUNT);
    struct vector items = parts->by_tag[tag];
    return items.count > 0 ? *(struct proto_item *)items.items[items.count - 1]
                           : (struct proto_item){.bytes = VIEW_EMPTY};
}

static int32_t number_of(const struct parts *parts, int tag)
{
    return (int32_t)last_of(parts, tag).bits;
}

static const char *string_of(const struct parts *parts, int tag)
{
    struct view bytes = last_of(parts, tag).bytes;
    return task_copy(parts->task, bytes.data, bytes.length);
}

static const char *type_name_of(const struct parts *parts, int tag)
{
    const char *name = string_of(parts, tag);
    if (!proto_is_name(name + (*name == '.'), true)) {
        task_reject(parts->task, "The descriptor has the invalid type name '%.200s'", name);
    }
    return name;
}

static const struct doc *read_default(const struct parts *parts, int type)
{
    struct task *task = parts->task;
    const char *text = string_of(parts, TAG_DEFAULT);
    struct view bytes =
        type == PROTO_BYTES ? proto_unescape(task, text) : last_of(parts, TAG_DEFAULT).bytes;
    bool is_word =
        type != PROTO_BYTES && type != PROTO_STRING && *text != 0 &&
        (proto_is_name(text + (*text == '-'), false) || text[strspn(text, "0123456789+-.eE")] == 0);
    return is_word ? doc_new(task, DOC_NUMBER, text)
                   : doc_string(task, proto_escape(task, bytes, false));
}

static void read_field(struct proto_decl *field, const struct parts *parts)
{
    struct task *task = parts->task;
    int type = number_of(parts, TAG_TYPE);
    int label = number_of(parts, TAG_LABEL);
    int oneof = number_of(parts, TAG_ONEOF_INDEX);
    bool is_optional = number_of(parts, TAG_PROTO3_OPTIONAL) != 0;
    bool is_in_oneof = parts->by_tag[TAG_ONEOF_INDEX].count > 0 && !is_optional;
    if (type < 0 || type > PROTO_SINT64 || label < 0 || label > PROTO_REPEATED ||
        (is_in_oneof &&
         (oneof < 0 || oneof >= field->parent->oneofs.count || field->input.name != NULL))) {
        task_reject(task, "The descriptor of field '%.200s' has an invalid type, label or oneof",
                    field->name);
    }
    field->number = number_of(parts, TAG_NUMBER);
    field->type = type;
    field->value.name =
        *proto_type_names[type] != 0 ? proto_type_names[type] : type_name_of(parts, TAG_TYPE_NAME);
    is_optional |= same_text(field->file->syntax, "proto2") && !is_in_oneof;
    field->label = label > PROTO_OPTIONAL ? label : is_optional ? PROTO_OPTIONAL : PROTO_NO_LABEL;
    if (is_in_oneof) {
        struct proto_decl *owner = field->parent->oneofs.items[oneof];
        field->oneof = owner;
        vector_add(task, &owner->members, field);
    }
    field->default_value = parts->by_tag[TAG_DEFAULT].count > 0 ? read_default(parts, type) : NULL;
    const char *json_name = string_of(parts, TAG_JSON_NAME);
    field->json_name =
        *json_name == 0 || same_text(json_name, proto_camel_case(task, field->name, false))
            ? NULL
            : json_name;
}

static void read_list(struct proto_file *file, struct proto_decl *parent,
                      const struct parts *of_parent, int tag, enum proto_kind kind, int nesting)
{
    struct task *task = of_parent->task;
    EACH_IN(const struct proto_item, item, of_parent->by_tag[tag]) {
        const struct parts parts = split(task, item->bytes);
        struct proto_decl *decl = proto_declare(task, file, parent, kind);
        decl->name = string_of(&parts, TAG_NAME);
        if (tag == descriptor_tags[parent->kind].extensions) {
            proto_make_extension(task, parent, type_name_of(&parts, TAG_EXTENDEE));
        }
        if (kind == DECL_FIELD) {
            read_field(decl, &parts);
        } else if (kind == DECL_CONSTANT) {
            decl->number = number_of(&parts, TAG_CONSTANT_NUMBER);
        } else if (kind == DECL_METHOD) {
            decl->input = (struct proto_link){type_name_of(&parts, TAG_INPUT), NULL,
                                              number_of(&parts, TAG_INPUT_STREAMS) != 0};
            decl->value = (struct proto_link){type_name_of(&parts, TAG_OUTPUT), NULL,
                                              number_of(&parts, TAG_OUTPUT_STREAMS) != 0};
        }
        read_parts(file, decl, &parts, nesting + 1);
    }
}

static void read_ranges(struct task *task, const struct proto_decl *scope, struct vector items,
                        struct vector *ranges)
{
    EACH_IN(const struct proto_item, item, items) {
        const struct parts parts = split(task, item->bytes);
        *VECTOR_NEW(task, ranges, struct proto_range) = (struct proto_range){
            NULL, number_of(&parts, TAG_RANGE_START),
            (int64_t)number_of(&parts, TAG_RANGE_END) - (scope->kind == DECL_MESSAGE)};
    }
}

/* The oneofs of proto3's optional fields have got no member. */
static struct vector without_empty_oneofs(struct task *task, struct vector decls)
{
    struct vector kept = {0};
    EACH_IN(const struct proto_decl, decl, decls) {
        if (decl->kind != DECL_ONEOF || decl->members.count > 0) {
            vector_add(task, &kept, decl);
        }
    }
    return kept;
}

static void read_parts(struct proto_file *file, struct proto_decl *decl, const struct parts *parts,
                       int nesting)
{
    const struct descriptor_tags *tags = &descriptor_tags[decl->kind];
    struct task *task = parts->task;
    if (nesting > SCHEMA_MAX_NESTING) {
        task_fail(task, TASK_LIMIT, "The descriptor is nested more than %d levels deep",
                  SCHEMA_MAX_NESTING);
    }
    decl->encoded_options = proto_merge(task, parts->by_tag[tags->options]);
    read_list(file, decl, parts, tags->oneofs, DECL_ONEOF, nesting);
    read_list(file, decl, parts, tags->members, tags->member_kind, nesting);
    read_list(file, decl, parts, tags->messages, DECL_MESSAGE, nesting);
    read_list(file, decl, parts, tags->enums, DECL_ENUM, nesting);
    read_list(file, decl, parts, tags->services, DECL_SERVICE, nesting);
    read_list(file, decl, parts, tags->extensions, DECL_FIELD, nesting);
    read_ranges(task, decl, parts->by_tag[tags->extension_ranges], &decl->extension_ranges);
    read_ranges(task, decl, parts->by_tag[tags->reserved_ranges], &decl->reserved);
    EACH_IN(const struct proto_item, item, parts->by_tag[tags->reserved_names]) {
        VECTOR_NEW(task, &decl->reserved, struct proto_range)->name =
            proto_escape(task, item->bytes, false);
    }
    decl->oneofs = without_empty_oneofs(task, decl->oneofs);
    for (int i = 0; i < decl->oneofs.count; i++) {
        ((struct proto_decl *)decl->oneofs.items[i])->number = i;
    }
}

static void read_imports(struct proto_file *file, const struct parts *parts)
{
    struct task *task = parts->task;
    EACH_IN(const struct proto_item, item, parts->by_tag[TAG_IMPORT]) {
        VECTOR_NEW(task, &file->imports, struct proto_import)->path =
            task_copy(task, item->bytes.data, item->bytes.length);
    }
    for (int tag = TAG_PUBLIC; tag <= TAG_WEAK; tag++) {
        EACH_IN(const struct proto_item, item, parts->by_tag[tag]) {
            if (item->wire != WIRE_VARINT || item->bits >= (uint64_t)file->imports.count) {
                task_reject(task, "The descriptor marks an import that it does not have");
            }
            ((struct proto_import *)file->imports.items[item->bits])->modifier =
                tag == TAG_PUBLIC ? "public" : "weak";
        }
    }
}

struct proto_file *proto_read_descriptor(struct task *task, struct view bytes)
{
    struct proto_file *file = proto_file_new(task);
    const struct parts parts = split(task, bytes);
    const char *syntax = string_of(&parts, TAG_SYNTAX);
    file->is_serialized = true;
    file->root->name = string_of(&parts, TAG_PACKAGE);
    if (same_text(syntax, "editions")) {
        file->edition = number_of(&parts, TAG_EDITION) == EDITION_2023 ? "2023" : "unknown";
    } else {
        file->syntax = *syntax != 0 ? syntax : "proto2";
    }
    read_imports(file, &parts);
    read_parts(file, file->root, &parts, 0);
    if (file->all.count == 1 && *string_of(&parts, TAG_NAME) == 0) {
        task_reject(task, "The text is neither a .proto file nor a descriptor");
    }
    file->all = without_empty_oneofs(task, file->all);
    return file;
}
