/* Writes the FileDescriptorProto that protoc would. */
#include "schema/protobuf/descriptor.h"

#include <assert.h>

#include "schema/protobuf/options.h"
#include "schema/protobuf/wire.h"

const struct descriptor_tags descriptor_tags[] = {
    [DECL_PACKAGE] = {.options = 8, .messages = 4, .enums = 5, .services = 6, .extensions = 7},
    [DECL_MESSAGE] = {.options = 7,
                      .members = 2,
                      .messages = 3,
                      .enums = 4,
                      .oneofs = 8,
                      .extensions = 6,
                      .extension_ranges = 5,
                      .reserved_ranges = 9,
                      .reserved_names = 10,
                      .member_kind = DECL_FIELD},
    [DECL_ENUM] = {.options = 3,
                   .members = 2,
                   .reserved_ranges = 4,
                   .reserved_names = 5,
                   .member_kind = DECL_CONSTANT},
    [DECL_SERVICE] = {.options = 3, .members = 2, .member_kind = DECL_METHOD},
    [DECL_FIELD] = {.options = 8},
    [DECL_ONEOF] = {.options = 2},
    [DECL_CONSTANT] = {.options = 3},
    [DECL_METHOD] = {.options = 4},
};

static void write_parts(struct sink *out, const struct proto_decl *decl);

static void write_link(struct sink *out, int tag, struct proto_link link, int stream_tag)
{
    proto_put_bytes(out, tag,
                    view_text(link.target != NULL ? task_format(out->task, ".%s", link.target->full)
                                                  : link.name));
    if (link.is_stream) {
        assert(stream_tag > 0);
        proto_put_number(out, stream_tag, true);
    }
}

static bool is_proto3_optional(const struct proto_decl *decl)
{
    return decl->label == PROTO_OPTIONAL && decl->oneof == NULL &&
           same_text(decl->file->syntax, "proto3");
}

static void write_field(struct sink *out, const struct proto_decl *field, int *synthetic_oneofs)
{
    write_link(out, TAG_EXTENDEE, field->input, 0);
    proto_put_number(out, TAG_NUMBER, field->number);
    proto_put_number(out, TAG_LABEL,
                     field->label != PROTO_NO_LABEL ? field->label : PROTO_OPTIONAL);
    if (field->type != PROTO_UNRESOLVED) {
        proto_put_number(out, TAG_TYPE, field->type);
    }
    if (*proto_type_names[field->type] == 0) {
        write_link(out, TAG_TYPE_NAME, field->value, 0);
    }
    if (field->default_value != NULL) {
        proto_put_bytes(out, TAG_DEFAULT, proto_default_text(out->task, field));
    }
    if (field->oneof != NULL) {
        proto_put_number(out, TAG_ONEOF_INDEX, field->oneof->number);
    } else if (is_proto3_optional(field) && field->input.name == NULL) {
        proto_put_number(out, TAG_ONEOF_INDEX, field->parent->oneofs.count + (*synthetic_oneofs)++);
    }
    proto_put_bytes(out, TAG_JSON_NAME, view_text(field->json_name));
    if (is_proto3_optional(field)) {
        proto_put_number(out, TAG_PROTO3_OPTIONAL, true);
    }
}

static void write_list(struct sink *parent, int tag, struct vector list)
{
    int synthetic_oneofs = 0;
    for (int i = 0; tag > 0 && i < list.count; i++) {
        const struct proto_decl *decl = list.items[i];
        struct sink out = {parent->task};
        proto_put_bytes(&out, TAG_NAME, view_text(decl->name));
        if (decl->kind == DECL_FIELD) {
            write_field(&out, decl, &synthetic_oneofs);
        } else if (decl->kind == DECL_CONSTANT) {
            proto_put_number(&out, TAG_CONSTANT_NUMBER, decl->number);
        } else if (decl->kind == DECL_METHOD) {
            write_link(&out, TAG_INPUT, decl->input, TAG_INPUT_STREAMS);
            write_link(&out, TAG_OUTPUT, decl->value, TAG_OUTPUT_STREAMS);
        }
        write_parts(&out, decl);
        proto_put_bytes(parent, tag, sink_view(&out));
    }
}

/* The end of a range is exclusive in a message, and inclusive in an enum. */
static void write_ranges(struct sink *parent, int tag, const struct proto_decl *scope,
                         struct vector ranges)
{
    assert(tag > 0 || ranges.count == 0);
    EACH_IN(const struct proto_range, range, ranges) {
        struct sink out = {parent->task};
        if (range->name != NULL) {
            proto_put_bytes(parent, descriptor_tags[scope->kind].reserved_names,
                            view_text(range->name));
            continue;
        }
        proto_put_number(&out, TAG_RANGE_START, range->first);
        proto_put_number(&out, TAG_RANGE_END, range->last + (scope->kind == DECL_MESSAGE));
        proto_put_bytes(parent, tag, sink_view(&out));
    }
}

static void write_synthetic_oneofs(struct sink *parent, const struct proto_decl *message)
{
    struct task *task = parent->task;
    struct dict taken = {0};
    EACH_IN(const struct proto_decl, field, message->members) {
        if (!is_proto3_optional(field)) {
            continue;
        }
        struct sink out = {task};
        const char *name = task_format(task, "_%s", field->name + (*field->name == '_'));
        while (dict_get(task, &message->file->symbols,
                        task_format(task, "%s.%s", message->full, name)) != NULL ||
               !dict_add(task, &taken, name, name)) {
            name = task_format(task, "X%s", name);
        }
        proto_put_bytes(&out, TAG_NAME, view_text(name));
        proto_put_bytes(parent, descriptor_tags[DECL_MESSAGE].oneofs, sink_view(&out));
    }
}

static void write_parts(struct sink *out, const struct proto_decl *decl)
{
    const struct descriptor_tags *tags = &descriptor_tags[decl->kind];
    write_list(out, tags->members, decl->members);
    write_list(out, tags->messages, decl->messages);
    write_list(out, tags->enums, decl->enums);
    write_list(out, tags->services, decl->services);
    write_ranges(out, tags->extension_ranges, decl, decl->extension_ranges);
    write_list(out, tags->extensions, decl->extensions);
    proto_put_bytes(out, tags->options, proto_encode_options(out->task, decl));
    write_list(out, tags->oneofs, decl->oneofs);
    write_synthetic_oneofs(out, decl);
    write_ranges(out, tags->reserved_ranges, decl, decl->reserved);
}

const char *proto_write_descriptor(struct task *task, const struct proto_file *file)
{
    struct sink out = {task};
    proto_put_bytes(&out, TAG_NAME, VIEW_LITERAL("default"));
    proto_put_bytes(&out, TAG_PACKAGE,
                    *file->root->name != 0 ? view_text(file->root->name) : VIEW_NULL);
    for (int i = 0; i < file->imports.count; i++) {
        const struct proto_import *import = file->imports.items[i];
        proto_put_bytes(&out, TAG_IMPORT, view_text(import->path));
        if (import->modifier != NULL) {
            proto_put_number(&out, same_text(import->modifier, "public") ? TAG_PUBLIC : TAG_WEAK,
                             i);
        }
    }
    write_parts(&out, file->root);
    if (file->edition != NULL) {
        proto_put_bytes(&out, TAG_SYNTAX, VIEW_LITERAL("editions"));
        proto_put_number(&out, TAG_EDITION, EDITION_2023);
    } else if (same_text(file->syntax, "proto3")) {
        proto_put_bytes(&out, TAG_SYNTAX, view_text(file->syntax));
    }
    return binary_base64(task, sink_view(&out));
}
