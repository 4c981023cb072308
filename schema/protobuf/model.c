/* Declarations and Protobuf's scoping rules. */
#include "schema/protobuf/model.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/sorted.h"

const char *const proto_label_names[] = {"", "optional", "required", "repeated", NULL};
const char *const proto_type_names[] = {"",         "double",   "float",   "int64",  "uint64",
                                        "int32",    "fixed64",  "fixed32", "bool",   "string",
                                        "",         "",         "bytes",   "uint32", "",
                                        "sfixed32", "sfixed64", "sint32",  "sint64", NULL};

struct proto_file *proto_file_new(struct task *task)
{
    struct proto_file *file = TASK_NEW(task, struct proto_file);
    file->root = VECTOR_NEW(task, &file->all, struct proto_decl);
    *file->root = (struct proto_decl){"", .kind = DECL_PACKAGE, .file = file};
    return file;
}

struct proto_decl *proto_declare(struct task *task, struct proto_file *file,
                                 struct proto_decl *parent, enum proto_kind kind)
{
    struct proto_decl *decl = VECTOR_NEW(task, &file->all, struct proto_decl);
    struct vector *list = kind == DECL_MESSAGE   ? &parent->messages
                          : kind == DECL_ENUM    ? &parent->enums
                          : kind == DECL_SERVICE ? &parent->services
                          : kind == DECL_ONEOF   ? &parent->oneofs
                                                 : &parent->members;
    assert(kind != DECL_PACKAGE && parent->file == file);
    *decl = (struct proto_decl){"", .kind = kind, .parent = parent, .file = file,
                                .number = list->count};
    return vector_add(task, list, decl);
}

void proto_make_extension(struct task *task, struct proto_decl *parent, const char *extended)
{
    assert(parent->members.count > 0 && extended != NULL);
    struct proto_decl *field = parent->members.items[parent->members.count - 1];
    field->input.name = extended;
    vector_truncate(&parent->members, parent->members.count - 1);
    vector_add(task, &parent->extensions, field);
}

const struct proto_decl *proto_lookup(struct task *task, const struct proto_decl *scope,
                                      const char *name, bool is_type)
{
    size_t prefix = *name == '.' ? 0 : strlen(scope->full) + 1;
    name += *name == '.';
    size_t size = strlen(name) + 1;
    char *full = task_format(task, "%s.%s", scope->full, name);
    for (;;) {
        memcpy(full + prefix, name, size);
        EACH_IN(const struct proto_file, file, scope->file->visible) {
            const struct proto_decl *found = dict_get(task, &file->symbols, full);
            if (found != NULL &&
                (is_type ? found->kind == DECL_MESSAGE || found->kind == DECL_ENUM
                         : found->kind == DECL_FIELD && found->input.name != NULL)) {
                return found;
            }
        }
        if (prefix == 0) {
            return NULL;
        }
        const char *dot = memrchr(full, '.', prefix - 1);
        prefix = dot != NULL ? (size_t)(dot - full) + 1 : 0;
    }
}

const struct proto_decl *proto_by_number(const struct proto_decl *scope, int64_t number)
{
    assert(scope->by_number.count == scope->members.count);
    const struct vector all = scope->by_number;
    int at = LOWER_BOUND(i, all.count, ((const struct proto_decl *)all.items[i])->number < number);
    const struct proto_decl *found = at < all.count ? all.items[at] : NULL;
    return found != NULL && found->number == number ? found : NULL;
}

const struct proto_decl *proto_by_name(struct task *task, const struct proto_decl *scope,
                                       const char *name)
{
    const struct proto_decl *found =
        dict_get(task, &scope->file->symbols, task_format(task, "%s.%s", scope->full, name));
    return found != NULL && found->parent == scope && found->input.name == NULL &&
                   (found->kind == DECL_FIELD || found->kind == DECL_CONSTANT)
               ? found
               : NULL;
}

int proto_order_by_number(const void *a, const void *b)
{
    int64_t difference =
        ((const struct proto_decl *)a)->number - ((const struct proto_decl *)b)->number;
    return (difference > 0) - (difference < 0);
}

const char *proto_option(const struct proto_decl *decl, const char *name)
{
    EACH_IN(const struct doc_member, option, decl->options) {
        if (same_text(option->name, name)) {
            return option->value->text;
        }
    }
    return NULL;
}

bool proto_is_map(const struct proto_decl *field)
{
    assert(field->kind == DECL_FIELD);
    const struct proto_decl *entry = field->value.target;
    return field->label == PROTO_REPEATED && entry != NULL && entry->is_map_entry;
}

bool proto_is_name(const char *text, bool has_dots)
{
    bool is_first = true;
    for (const uint8_t *at = (const uint8_t *)text; *at != 0; at++) {
        if (!isalpha(*at) && *at != '_' &&
            (is_first || !(isdigit(*at) || (has_dots && *at == '.')))) {
            return false;
        }
        is_first = *at == '.';
    }
    return !is_first;
}

const char *proto_camel_case(struct task *task, const char *name, bool starts_upper)
{
    char *text = task_take(task, strlen(name) + 1, 1);
    bool is_upper = starts_upper;
    for (char *to = text; *name != 0; is_upper = *name++ == '_') {
        if (*name != '_') {
            *to++ = (char)(is_upper ? toupper((uint8_t)*name) : *name);
        }
    }
    return text;
}
