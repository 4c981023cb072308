/* Prints a file in Confluent's layout. A block consists of sections, each of which starts with a
 * line break if it is not empty. */
#include "schema/protobuf/model.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "schema/protobuf/literal.h"
#include "schema/protobuf/options.h"

struct printer {
    struct task *task;
    struct sink out;
    bool normalizes;
    bool has_extensions;
    bool starts_section;
    int depth;
    struct dict *features;  /* the options and keywords to print; null: all */
    bool collects_features; /* it adds those that occur */
};

static void print_block(struct printer *printer, const struct proto_decl *scope);

/* Confluent's releases may drop these parts of a descriptor, and its custom options. */
static bool prints_feature(const struct printer *printer, const char *name)
{
    static const char *const droppable[] = {
        "extend", "extensions", "lazy", "unverified_lazy", "weak", "php_generic_services", NULL};
    if (printer->features == NULL || (*name != '(' && word_index(droppable, name) < 0)) {
        return true;
    }
    if (printer->collects_features) {
        dict_add(printer->task, printer->features, name, name);
    }
    return dict_get(printer->task, printer->features, name) != NULL;
}

/* Releases that predate proto3's `optional` print the oneof that stands for it in a descriptor. */
static bool prints_as_optional(const struct printer *printer, const struct proto_decl *oneof)
{
    return printer->features != NULL && oneof != NULL && oneof->members.count == 1 &&
           *oneof->name == '_' &&
           same_text(oneof->name + 1, ((const struct proto_decl *)oneof->members.items[0])->name);
}

static void start_line(struct printer *printer)
{
    size_t width = 2 * (size_t)printer->depth;
    sink_text(&printer->out, printer->starts_section ? "\n" : "");
    printer->starts_section = false;
    memset(sink_extend(&printer->out, width), ' ', width);
}

static void open_bracket(struct printer *printer, const char *bracket)
{
    sink_text(&printer->out, bracket);
    printer->depth++;
    printer->starts_section = true;
}

static void close_bracket(struct printer *printer, const char *bracket)
{
    assert(printer->depth > 0);
    printer->depth--;
    printer->starts_section = false;
    if (printer->out.data[printer->out.length - 1] == '\n') {
        start_line(printer);
    }
    sink_text(&printer->out, bracket);
}

static struct vector in_order(const struct printer *printer, struct vector items,
                              int (*compare)(const void *a, const void *b))
{
    return printer->normalizes ? vector_sorted(printer->task, items, compare) : items;
}

static const char *type_of(const struct printer *printer, struct proto_link link)
{
    assert(link.name != NULL);
    return printer->normalizes && link.target != NULL
               ? task_format(printer->task, ".%s", link.target->full)
               : link.name;
}

/* Options ------------------------------------------------------------------------------------- */

static void print_value(struct printer *printer, const struct doc *value);

static void print_member(struct printer *printer, const struct doc_member *member,
                         const char *separator)
{
    sink_format(&printer->out, "%s%s", member->name, separator);
    print_value(printer, member->value);
}

/* One a line: members with the separator, or plain values without one. */
static void print_lines(struct printer *printer, struct vector items, const char *separator)
{
    for (int i = 0; i < items.count; i++) {
        start_line(printer);
        if (separator != NULL) {
            print_member(printer, items.items[i], separator);
        } else {
            print_value(printer, items.items[i]);
        }
        sink_text(&printer->out, i + 1 < items.count ? ",\n" : "\n");
    }
}

static void print_value(struct printer *printer, const struct doc *value)
{
    bool is_list = value->kind == DOC_ARRAY;
    if (value->text != NULL) {
        sink_format(&printer->out, value->kind == DOC_STRING ? "\"%s\"" : "%s", value->text);
        return;
    }
    open_bracket(printer, is_list ? "[" : "{");
    print_lines(printer, is_list ? value->items : in_order(printer, value->items, order_by_name),
                is_list ? NULL : ": ");
    close_bracket(printer, is_list ? "]" : "}");
}

static int order_options(const void *a, const void *b)
{
    const char *first = ((const struct doc_member *)a)->name;
    const char *second = ((const struct doc_member *)b)->name;
    return strcmp(first + (*first == '('), second + (*second == '('));
}

static struct vector options_of(const struct printer *printer, const struct proto_decl *decl)
{
    struct task *task = printer->task;
    struct vector options = {0};
    const struct doc *value = decl->default_value;
    EACH_IN(const struct doc_member, option,
            printer->normalizes ? proto_normal_options(task, decl) : decl->options) {
        if (((printer->has_extensions || *option->name != '(') &&
             prints_feature(printer, option->name)) ||
            strstr(option->name, "(confluent.") != NULL) {
            vector_add(task, &options, option);
        }
    }
    if (value != NULL) {
        if (printer->normalizes && value->kind == DOC_NUMBER) {
            value = doc_new(task, DOC_NUMBER, (const char *)proto_default_text(task, decl).data);
        }
        *VECTOR_NEW(task, &options, struct doc_member) = (struct doc_member){"default", value};
    }
    if (decl->json_name != NULL &&
        !(printer->normalizes &&
          same_text(decl->json_name, proto_camel_case(task, decl->name, false)))) {
        value = doc_string(task, proto_escape(task, view_text(decl->json_name), false));
        *VECTOR_NEW(task, &options, struct doc_member) = (struct doc_member){"json_name", value};
    }
    return in_order(printer, options, order_options);
}

static void print_option_statements(struct printer *printer, const struct proto_decl *scope)
{
    printer->starts_section = true;
    EACH_IN(const struct doc_member, option, options_of(printer, scope)) {
        start_line(printer);
        sink_text(&printer->out, "option ");
        print_member(printer, option, " = ");
        sink_text(&printer->out, ";\n");
    }
}

static void print_numbered(struct printer *printer, const struct proto_decl *member,
                           const char *name)
{
    struct vector options = options_of(printer, member);
    sink_format(&printer->out, "%s = %" PRId64, name, member->number);
    if (options.count == 1) {
        sink_text(&printer->out, " [");
        print_member(printer, options.items[0], " = ");
        sink_text(&printer->out, "]");
    } else if (options.count > 1) {
        open_bracket(printer, " [");
        print_lines(printer, options, " = ");
        close_bracket(printer, "]");
    }
}

/* Members ------------------------------------------------------------------------------------- */

/* Whether "map<>" would declare the entry message of this field. */
static bool prints_as_map(const struct printer *printer, const struct proto_decl *field)
{
    const struct proto_decl *entry = field->value.target;
    return proto_is_map(field) && field->type == PROTO_MESSAGE && entry->parent == field->parent &&
           field->input.name == NULL && (entry->is_inline || printer->normalizes) &&
           same_text(entry->name, task_format(printer->task, "%sEntry",
                                              proto_camel_case(printer->task, field->name, true)));
}

static void print_field(struct printer *printer, const struct proto_decl *field)
{
    const struct proto_decl *target = field->value.target;
    bool is_group = field->type == PROTO_GROUP;
    start_line(printer);
    if (prints_as_map(printer, field)) {
        sink_format(&printer->out, "map<%s, %s> ",
                    type_of(printer, proto_by_number(target, 1)->value),
                    type_of(printer, proto_by_number(target, 2)->value));
    } else {
        enum proto_label label =
            prints_as_optional(printer, field->oneof) ? PROTO_OPTIONAL : field->label;
        sink_format(&printer->out, "%s%s%s ", proto_label_names[label],
                    label != PROTO_NO_LABEL ? " " : "",
                    is_group ? "group" : type_of(printer, field->value));
    }
    print_numbered(printer, field, is_group ? target->name : field->name);
    if (is_group) {
        print_block(printer, target);
    } else {
        sink_text(&printer->out, ";\n");
    }
}

static void print_method(struct printer *printer, const struct proto_decl *method)
{
    start_line(printer);
    sink_format(&printer->out, "rpc %s (%s%s) returns (%s%s)", method->name,
                method->input.is_stream ? "stream " : "", type_of(printer, method->input),
                method->value.is_stream ? "stream " : "", type_of(printer, method->value));
    if (options_of(printer, method).count > 0) {
        open_bracket(printer, " {");
        print_option_statements(printer, method);
        close_bracket(printer, "}");
    }
    sink_text(&printer->out, ";\n");
}

static void print_members(struct printer *printer, const struct proto_decl *scope)
{
    printer->starts_section |= scope->kind != DECL_ENUM;
    EACH_IN(const struct proto_decl, member,
            printer->normalizes ? scope->by_number : scope->members) {
        if (member->kind == DECL_METHOD) {
            print_method(printer, member);
        } else if (member->kind == DECL_CONSTANT) {
            start_line(printer);
            print_numbered(printer, member, member->name);
            sink_text(&printer->out, ";\n");
        } else if (member->oneof == NULL || member->oneof == scope ||
                   prints_as_optional(printer, member->oneof)) {
            print_field(printer, member);
        }
    }
}

static int order_ranges(const void *a, const void *b)
{
    const struct proto_range *first = a;
    const struct proto_range *second = b;
    if (first->name != NULL && second->name != NULL) {
        return strcmp(first->name, second->name);
    }
    return first->name != NULL    ? 1
           : second->name != NULL ? -1
                                  : (first->first > second->first) - (first->first < second->first);
}

static void print_ranges(struct printer *printer, const struct proto_decl *scope,
                         const char *keyword, struct vector ranges)
{
    struct sink *out = &printer->out;
    printer->starts_section = true;
    ranges = in_order(printer, ranges, order_ranges);
    for (int i = 0; i < ranges.count; i++) {
        const struct proto_range *range = ranges.items[i];
        const struct proto_range *next = ranges.items[i + 1];
        assert(range != NULL);
        if (!range->continues || printer->normalizes) {
            start_line(printer);
            sink_format(out, "%s ", keyword);
        }
        if (range->name != NULL) {
            sink_format(
                out,
                scope->file->edition != NULL && proto_is_name(range->name, false) ? "%s" : "\"%s\"",
                range->name);
        } else if (range->last == range->first) {
            sink_format(out, "%" PRId64, range->first);
        } else if (range->last == (scope->kind == DECL_ENUM ? INT32_MAX : PROTO_MAX_NUMBER)) {
            sink_format(out, "%" PRId64 " to max", range->first);
        } else {
            sink_format(out, "%" PRId64 " to %" PRId64, range->first, range->last);
        }
        sink_text(out, next != NULL && next->continues && !printer->normalizes ? ", " : ";\n");
    }
}

/* Scopes -------------------------------------------------------------------------------------- */

static void print_scopes(struct printer *printer, const char *keyword, struct vector scopes)
{
    EACH_IN(const struct proto_decl, scope, scopes) {
        if (scope->kind == DECL_ONEOF && prints_as_optional(printer, scope)) {
            continue;
        }
        start_line(printer);
        sink_format(&printer->out, "%s %s", keyword, scope->name);
        print_block(printer, scope);
    }
}

/* The messages that no field declares in place. */
static struct vector listed_messages(const struct printer *printer, const struct proto_decl *scope)
{
    struct vector listed = {0};
    bool *is_map = task_take(printer->task, (size_t)scope->messages.count, sizeof *is_map);
    EACH_IN(const struct proto_decl, field, scope->members) {
        if (scope->kind == DECL_MESSAGE && prints_as_map(printer, field)) {
            assert(field->value.target->number < scope->messages.count);
            is_map[field->value.target->number] = true;
        }
    }
    EACH_IN(const struct proto_decl, message, scope->messages) {
        if (!message->is_inline && !is_map[message->number]) {
            vector_add(printer->task, &listed, message);
        }
    }
    return listed;
}

static void print_extensions(struct printer *printer, struct vector fields)
{
    bool is_open = false;
    printer->starts_section = true;
    for (int i = 0; i < fields.count; i++) {
        const struct proto_decl *field = fields.items[i];
        const struct proto_decl *next = fields.items[i + 1];
        assert(field != NULL);
        if (!is_open) {
            start_line(printer);
            open_bracket(printer,
                         task_format(printer->task, "extend %s {", type_of(printer, field->input)));
        }
        print_field(printer, field);
        is_open = next != NULL &&
                  same_text(type_of(printer, next->input), type_of(printer, field->input));
        if (!is_open) {
            close_bracket(printer, "}\n");
        }
    }
}

static int order_oneofs(const void *a, const void *b)
{
    struct vector first = ((const struct proto_decl *)a)->by_number;
    struct vector second = ((const struct proto_decl *)b)->by_number;
    return first.count > 0 && second.count > 0
               ? proto_order_by_number(first.items[0], second.items[0])
               : first.count - second.count;
}

static void print_sections(struct printer *printer, const struct proto_decl *scope)
{
    print_ranges(printer, scope, "reserved", scope->reserved);
    print_option_statements(printer, scope);
    print_members(printer, scope);
    printer->starts_section = true;
    print_scopes(printer, "oneof", in_order(printer, scope->oneofs, order_oneofs));
    if (printer->has_extensions && scope->extension_ranges.count > 0 &&
        prints_feature(printer, "extensions")) {
        print_ranges(printer, scope, "extensions", scope->extension_ranges);
    }
    printer->starts_section = true;
    print_scopes(printer, "message", listed_messages(printer, scope));
    print_scopes(printer, "enum", scope->enums);
    if (printer->has_extensions && scope->extensions.count > 0 &&
        prints_feature(printer, "extend")) {
        print_extensions(printer, in_order(printer, scope->extensions, proto_order_by_number));
    }
    printer->starts_section = true;
    print_scopes(printer, "service", scope->services);
}

static void print_block(struct printer *printer, const struct proto_decl *scope)
{
    open_bracket(printer, " {");
    print_sections(printer, scope);
    close_bracket(printer, "}\n");
}

static void print_imports(struct printer *printer, struct vector imports, const char *modifier)
{
    EACH_IN(const struct proto_import, import, in_order(printer, imports, order_by_name)) {
        if (same_text(import->modifier, modifier)) {
            start_line(printer);
            sink_format(&printer->out, "import %s%s\"%s\";\n", modifier != NULL ? modifier : "",
                        modifier != NULL ? " " : "",
                        proto_escape(printer->task, view_text(import->path), false));
        }
    }
}

static const char *print_file(struct printer printer, const struct proto_file *file)
{
    if (file->edition != NULL) {
        sink_format(&printer.out, "edition = \"%s\";\n", file->edition);
    } else if (file->syntax != NULL || printer.normalizes) {
        sink_format(&printer.out, "syntax = \"%s\";\n",
                    file->syntax != NULL ? file->syntax : "proto2");
    }
    if (*file->root->name != 0) {
        sink_format(&printer.out, "package %s;\n", file->root->name);
    }
    print_imports(&printer, file->imports, NULL);
    print_imports(&printer, file->imports, "public");
    print_imports(&printer, file->imports, "weak");
    print_sections(&printer, file->root);
    assert(printer.depth == 0);
    return sink_string(&printer.out);
}

const char *proto_print(struct task *task, const struct proto_file *file, bool normalizes,
                        bool has_extensions)
{
    return print_file((struct printer){task, {task}, normalizes, has_extensions, true}, file);
}

bool proto_is_abridged(struct task *task, const struct proto_file *original,
                       const struct proto_file *stored)
{
    struct dict features = {0};
    struct printer printer = {
        task, {task}, true, true, true, .features = &features, .collects_features = true};
    const char *text = print_file(printer, stored);
    printer.collects_features = false;
    return same_text(text, print_file(printer, original));
}
