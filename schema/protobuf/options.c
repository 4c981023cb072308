/* Standard options are the fields of descriptor.proto's messages, and custom options extend those,
 * so one mechanism converts both. */
#include "schema/protobuf/options.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "schema/protobuf/literal.h"
#include "schema/protobuf/model.h"
#include "schema/protobuf/wire.h"

/* The occurrences of one field. */
struct occurrences {
    const struct proto_decl *field;
    struct vector items;
};

static const struct proto_decl *options_type(struct task *task, const struct proto_decl *decl)
{
    static const char *const names[] = {"File",  "Message", "Enum",      "Service",
                                        "Field", "Oneof",   "EnumValue", "Method"};
    const struct proto_decl *type =
        dict_get(task, &decl->file->descriptor->symbols,
                 task_format(task, "google.protobuf.%sOptions", names[decl->kind]));
    assert(type != NULL);
    return type;
}

static bool is_message(const struct proto_decl *field)
{
    return field->type == PROTO_MESSAGE || field->type == PROTO_GROUP;
}

/* By name, because a reference may bring its own descriptor.proto. */
static bool extends(const struct proto_decl *field, const struct proto_decl *message)
{
    return field != NULL && field->kind == DECL_FIELD && field->input.target != NULL &&
           same_text(field->input.target->full, message->full);
}

/* Takes "name", "(extension)" or "[extension]" off the front of the path. */
static const struct proto_decl *take_field(struct task *task, const struct proto_decl *site,
                                           const struct proto_decl *message, const char **path)
{
    bool is_extension = **path == '(' || **path == '[';
    const char *start = *path + is_extension;
    size_t length = strcspn(start, is_extension ? ")]" : ".");
    const char *name = task_copy(task, start, length);
    assert(!is_extension || start[length] != 0);
    *path = start + length + is_extension;
    *path += **path == '.';
    const struct proto_decl *field =
        is_extension ? proto_lookup(task, site, name, false) : proto_by_name(task, message, name);
    return (is_extension ? extends(field, message) : field != NULL) &&
                   field->type != PROTO_UNRESOLVED
               ? field
               : NULL;
}

static bool encode_member(struct sink *out, const struct proto_decl *site,
                          const struct proto_decl *message, struct doc_member member);

/* `rest` has the path below the field. False if some part has no definition. */
static bool encode_field(struct sink *out, const struct proto_decl *site,
                         const struct proto_decl *field, struct doc_member rest)
{
    struct task *task = out->task;
    struct proto_item item = proto_item_of(field);
    struct sink inner = {task};
    bool is_known = true;
    if (is_message(field) && *rest.name != 0) {
        is_known = encode_member(&inner, site, field->value.target, rest);
    } else if (is_message(field) && rest.value->kind == DOC_OBJECT) {
        EACH_IN(const struct doc_member, member, rest.value->items) {
            is_known &= encode_member(&inner, site, field->value.target, *member);
        }
    } else if (is_message(field) || *rest.name != 0 || rest.value->text == NULL) {
        task_reject(task, "The option '%.200s' of '%.200s' must be a %.200s", field->name,
                    site->full, field->value.name);
    } else if (proto_is_numeric(field)) {
        item.bits = proto_numeric_bits(task, field, rest.value->text, 0);
    } else {
        item.bytes = proto_unescape(task, rest.value->text);
    }
    item.bytes = is_message(field) ? sink_view(&inner) : item.bytes;
    proto_put(out, item);
    return is_known;
}

static bool encode_member(struct sink *out, const struct proto_decl *site,
                          const struct proto_decl *message, struct doc_member member)
{
    const struct proto_decl *field = take_field(out->task, site, message, &member.name);
    bool is_known = field != NULL;
    task_enter(out->task);
    if (is_known && *member.name == 0 && member.value->kind == DOC_ARRAY) {
        EACH_IN(const struct doc, item, member.value->items) {
            is_known &= encode_field(out, site, field, (struct doc_member){"", item});
        }
    } else if (is_known) {
        is_known = encode_field(out, site, field, member);
    }
    task_leave(out->task);
    return is_known;
}

struct view proto_encode_options(struct task *task, const struct proto_decl *decl)
{
    struct sink out = {task};
    EACH_IN(const struct doc_member, option, decl->options) {
        encode_member(&out, decl, options_type(task, decl), *option);
    }
    return out.length > 0 ? sink_view(&out) : VIEW_NULL;
}

static const struct proto_decl *find_field(struct task *task, const struct proto_file *from,
                                           const struct proto_decl *message, int64_t number)
{
    const struct proto_decl *field = proto_by_number(message, number);
    for (int i = 0; i < from->visible.count && field == NULL; i++) {
        const struct proto_file *file = from->visible.items[i];
        task_step(task, 1 + (size_t)file->all.count / 8);
        EACH_IN(const struct proto_decl, decl, file->all) {
            field = decl->number == number && extends(decl, message) ? decl : field;
        }
    }
    return field != NULL && field->type != PROTO_UNRESOLVED ? field : NULL;
}

static int order_occurrences(const void *a, const void *b)
{
    return proto_order_by_number(((const struct occurrences *)a)->field,
                                 ((const struct occurrences *)b)->field);
}

static struct vector decode_message(struct task *task, const struct proto_file *file,
                                    const struct proto_decl *message, struct view bytes,
                                    bool is_top);

static const struct doc *decode_value(struct task *task, const struct proto_file *file,
                                      const struct proto_decl *field, struct proto_item item)
{
    static const char *const non_finite[] = {"NaN", "Infinity", "-Infinity", NULL,
                                             "nan", "inf",      "-inf"};
    if (proto_is_numeric(field)) {
        const char *text = proto_numeric_text(task, field, item.bits);
        int special = field->type <= PROTO_FLOAT ? word_index(non_finite, text) : -1;
        return doc_new(task, DOC_NUMBER, special >= 0 ? non_finite[4 + special] : text);
    }
    if (!is_message(field)) {
        return doc_string(task, proto_escape(task, item.bytes, false));
    }
    struct doc *object = doc_object(task);
    task_enter(task);
    EACH_IN(const struct doc_member, member,
            decode_message(task, file, field->value.target, item.bytes, false)) {
        doc_set(task, object, member->name, member->value);
    }
    task_leave(task);
    return object;
}

static struct vector group_by_field(struct task *task, const struct proto_file *file,
                                    const struct proto_decl *message, struct view bytes)
{
    struct dict by_field = {0};
    struct vector fields = {0};
    for (struct proto_item item; proto_next(task, &bytes, &item);) {
        const struct proto_decl *field = find_field(task, file, message, item.number);
        struct occurrences *found = dict_of_pair(task, &by_field, field, NULL, sizeof *found);
        if (field != NULL) {
            proto_collect(task, field, item, &found->items);
        }
        if (found->field == NULL && found->items.count > 0) {
            found->field = field;
            vector_add(task, &fields, found);
        }
    }
    return vector_sorted(task, fields, order_occurrences);
}

/* At the top, a repeated option is one statement for each value. */
static struct vector decode_message(struct task *task, const struct proto_file *file,
                                    const struct proto_decl *message, struct view bytes,
                                    bool is_top)
{
    struct vector members = {0};
    EACH_IN(const struct occurrences, found, group_by_field(task, file, message, bytes)) {
        const struct proto_decl *field = found->field;
        const char *name = field->input.name == NULL
                               ? field->name
                               : task_format(task, is_top ? "(%s)" : "[%s]", field->full);
        bool is_repeated = field->label == PROTO_REPEATED;
        struct doc *list = doc_array(task);
        for (int i = is_repeated ? 0 : found->items.count - 1; i < found->items.count; i++) {
            struct proto_item item = *(struct proto_item *)found->items.items[i];
            item.bytes =
                is_message(field) && !is_repeated ? proto_merge(task, found->items) : item.bytes;
            const struct doc *value = decode_value(task, file, field, item);
            doc_push(task, list, value);
            if (is_top || list->items.count == 1) {
                *VECTOR_NEW(task, &members, struct doc_member) =
                    (struct doc_member){name, is_repeated && !is_top ? list : value};
            }
        }
    }
    return members;
}

void proto_decode_options(struct task *task, struct proto_decl *decl)
{
    assert(decl->options.count == 0);
    decl->options =
        decode_message(task, decl->file, options_type(task, decl), decl->encoded_options, true);
}

struct vector proto_normal_options(struct task *task, const struct proto_decl *decl)
{
    struct sink known = {task};
    struct vector options = {0};
    if (decl->options.count == 0) {
        return options;
    }
    const struct proto_decl *type = options_type(task, decl);
    EACH_IN(const struct doc_member, option, decl->options) {
        struct sink one = {task};
        if (encode_member(&one, decl, type, *option)) {
            sink_bytes(&known, sink_string(&one), one.length);
        } else {
            vector_add(task, &options, option);
        }
    }
    EACH_IN(const struct doc_member, option,
            decode_message(task, decl->file, type, sink_view(&known), true)) {
        vector_add(task, &options, option);
    }
    return options;
}

struct view proto_default_text(struct task *task, const struct proto_decl *field)
{
    const char *text = field->default_value->text;
    assert(text != NULL);
    if (is_message(field)) {
        task_reject(task, "'%.200s' is a message, so it cannot have a default", field->full);
    }
    if (!proto_is_numeric(field)) {
        struct view bytes = proto_unescape(task, text);
        return field->type == PROTO_BYTES ? view_text(proto_escape(task, bytes, true)) : bytes;
    }
    uint64_t bits = proto_numeric_bits(task, field, text, 0);
    if (field->type > PROTO_FLOAT) {
        return view_text(field->type == PROTO_ENUM ? text : proto_numeric_text(task, field, bits));
    }
    bool is_float = field->type == PROTO_FLOAT;
    double number = binary_to_real(bits, is_float);
    text = task_format(task, "%.*g", is_float ? 6 : 15, number);
    return view_text(binary_of_real(strtod(text, NULL), is_float) == bits
                         ? text
                         : task_format(task, "%.*g", is_float ? 9 : 17, number));
}
