/* The parser of .proto text. As in protoc, a map or group field also declares its message. */
#include "schema/protobuf/model.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "schema/protobuf/literal.h"

struct parser {
    struct scanner *in;
    struct task *task;
    struct proto_file *file;
};

static void parse_body(const struct parser *parser, struct proto_decl *scope);

static bool is_word_character(char character)
{
    return isalnum((uint8_t)character) || character == '_' || character == '.';
}

static bool take_keyword(struct scanner *in, const char *keyword)
{
    size_t length = strlen(keyword);
    bool is_next = scanner_peek(in) == *keyword && strncmp(in->at, keyword, length) == 0 &&
                   !is_word_character(in->at[length]);
    in->at += is_next ? length : 0;
    return is_next;
}

/* An identifier with dots, or a number. It may be empty. */
static const char *read_word(struct scanner *in)
{
    const char *sign = scanner_take(in, '-') ? "-" : "";
    bool is_number = isdigit((uint8_t)scanner_peek(in)) || *in->at == '.';
    const char *start = in->at;
    while (is_word_character(*in->at) || (is_number && (*in->at == '-' || *in->at == '+') &&
                                          tolower((uint8_t)in->at[-1]) == 'e')) {
        in->at++;
    }
    return task_format(in->task, "%s%.*s", sign, (int)(in->at - start), start);
}

static const char *read_name(struct scanner *in, bool has_dots)
{
    const char *name = read_word(in);
    while (has_dots && *name != 0 &&
           (name[strlen(name) - 1] == '.' ? is_word_character(scanner_peek(in))
                                          : scanner_peek(in) == '.')) {
        name = task_format(in->task, "%s%s", name, read_word(in)); /* wrapped at a dot */
    }
    if (!proto_is_name(name + (has_dots && *name == '.'), has_dots)) {
        in->at -= strlen(name);
        scanner_expected(in, "a name");
    }
    return name;
}

static int64_t read_number(struct scanner *in)
{
    uint64_t bits;
    if (!proto_parse_integer(read_word(in), 0, INT32_MIN, INT32_MAX, &bits)) {
        scanner_expected(in, "a 32-bit integer");
    }
    return (int64_t)bits;
}

static bool is_at_string(struct scanner *in)
{
    return scanner_peek(in) == '"' || *in->at == '\'';
}

static const char *read_escaped(struct scanner *in)
{
    return proto_escape(in->task, proto_read_string(in), false);
}

/* Options ------------------------------------------------------------------------------------- */

static const struct doc *read_value(struct scanner *in);

/* A key that is repeated collects its values in a list. */
static void read_entry(struct scanner *in, struct doc *message, struct dict *lists)
{
    struct task *task = in->task;
    bool is_extension = scanner_take(in, '[');
    const char *key = read_name(in, is_extension);
    if (is_extension) {
        key = scanner_take(in, '/') ? task_format(task, "[%s/%s]", key, read_name(in, true))
                                    : task_format(task, "[%s]", key);
        scanner_expect(in, ']');
    }
    scanner_take(in, ':');
    const struct doc *value = read_value(in);
    bool is_first = dict_add(task, lists, key, doc_array(task));
    struct doc *list = dict_get(task, lists, key);
    EACH_IN(const struct doc, item, doc_items(value, DOC_ARRAY)) {
        doc_push(task, list, item);
    }
    if (value->kind != DOC_ARRAY) {
        doc_push(task, list, value);
    }
    doc_set(task, message, key, is_first ? value : list);
}

static const struct doc *read_value(struct scanner *in)
{
    static const char brackets[] = "{<[}>]";
    const char *bracket = memchr(brackets, scanner_peek(in), 3);
    if (is_at_string(in)) {
        return doc_string(in->task, read_escaped(in));
    }
    if (bracket == NULL) {
        scanner_take(in, '+');
        const char *word = read_word(in);
        if (word[*word == '-'] == 0) {
            scanner_expected(in, "a value");
        }
        return doc_new(in->task, DOC_NUMBER, word);
    }
    struct doc *value = *bracket == '[' ? doc_array(in->task) : doc_object(in->task);
    struct dict lists = {0};
    scanner_open(in, *bracket);
    while (!scanner_close(in, bracket[3])) {
        if (*bracket == '[') {
            doc_push(in->task, value, read_value(in));
        } else {
            read_entry(in, value, &lists);
        }
        if (!scanner_take(in, ',')) {
            scanner_take(in, ';');
        }
    }
    return value;
}

static const char *read_option_name(struct scanner *in)
{
    struct sink name = {in->task};
    do {
        sink_text(&name, name.length > 0 ? "." : "");
        if (scanner_take(in, '(')) {
            sink_format(&name, "(%s)", read_name(in, true));
            scanner_expect(in, ')');
        } else if (!isalpha((uint8_t)*in->at) && *in->at != '_') {
            scanner_expected(in, "the name of an option");
        } else {
            while (is_word_character(*in->at) && *in->at != '.') {
                sink_bytes(&name, in->at++, 1);
            }
        }
    } while (scanner_take(in, '.'));
    return sink_string(&name);
}

static void parse_option(struct scanner *in, struct proto_decl *decl)
{
    const char *name = read_option_name(in);
    scanner_expect(in, '=');
    const struct doc *value = read_value(in);
    if (decl->kind == DECL_FIELD && same_text(name, "default") && value->text != NULL) {
        decl->default_value = value;
    } else if (decl->kind == DECL_FIELD && same_text(name, "json_name") &&
               value->kind == DOC_STRING) {
        decl->json_name = (const char *)proto_unescape(in->task, value->text).data;
    } else {
        *VECTOR_NEW(in->task, &decl->options, struct doc_member) = (struct doc_member){name, value};
    }
}

static void parse_bracketed_options(struct scanner *in, struct proto_decl *decl)
{
    if (scanner_take(in, '[')) {
        do {
            parse_option(in, decl);
        } while (scanner_take(in, ','));
        scanner_expect(in, ']');
    }
}

/* Members ------------------------------------------------------------------------------------- */

static struct proto_decl *declare(const struct parser *parser, struct proto_decl *scope,
                                  enum proto_kind kind, const char *name)
{
    struct proto_decl *decl = proto_declare(parser->task, parser->file, scope, kind);
    decl->name = name;
    return decl;
}

static void parse_ranges(struct scanner *in, struct proto_decl *scope, struct vector *ranges)
{
    int count = ranges->count;
    do {
        struct proto_range *range = VECTOR_NEW(in->task, ranges, struct proto_range);
        range->continues = ranges->count > count + 1;
        if (ranges == &scope->reserved && !isdigit((uint8_t)scanner_peek(in)) && *in->at != '-') {
            range->name = is_at_string(in) ? read_escaped(in) : read_name(in, false);
            continue;
        }
        range->first = read_number(in);
        range->last = !take_keyword(in, "to")    ? range->first
                      : !take_keyword(in, "max") ? read_number(in)
                      : scope->kind == DECL_ENUM ? INT32_MAX
                                                 : PROTO_MAX_NUMBER;
    } while (scanner_take(in, ','));
    parse_bracketed_options(in, &(struct proto_decl){0}); /* these only concern protoc */
    scanner_expect(in, ';');
}

static void parse_number_and_options(struct scanner *in, struct proto_decl *member)
{
    scanner_expect(in, '=');
    member->number = read_number(in);
    parse_bracketed_options(in, member);
}

static void parse_map(const struct parser *parser, struct proto_decl *scope,
                      struct proto_decl *field)
{
    struct proto_decl *entry = declare(parser, scope, DECL_MESSAGE, "");
    for (int number = 1; number <= 2; number++) {
        struct proto_decl *part = declare(parser, entry, DECL_FIELD, number == 1 ? "key" : "value");
        part->number = number;
        part->value.name = read_name(parser->in, true);
        scanner_expect(parser->in, number == 1 ? ',' : '>');
    }
    field->name = read_name(parser->in, false);
    field->label = PROTO_REPEATED;
    entry->name =
        task_format(parser->task, "%sEntry", proto_camel_case(parser->task, field->name, true));
    entry->is_inline = true;
    *VECTOR_NEW(parser->task, &entry->options, struct doc_member) =
        (struct doc_member){"map_entry", doc_new(parser->task, DOC_NUMBER, "true")};
    field->value.name = entry->name;
}

static void parse_group(const struct parser *parser, struct proto_decl *scope,
                        struct proto_decl *field)
{
    struct proto_decl *group = declare(parser, scope, DECL_MESSAGE, field->name);
    char *name = task_format(parser->task, "%s", field->name);
    for (char *at = name; *at != 0; at++) {
        *at = (char)tolower((uint8_t)*at);
    }
    field->name = name;
    field->type = PROTO_GROUP;
    field->value.name = group->name;
    parse_body(parser, group);
}

static struct proto_decl *parse_field(const struct parser *parser, struct proto_decl *scope,
                                      bool may_be_map)
{
    struct scanner *in = parser->in;
    struct proto_decl *field = declare(parser, scope, DECL_FIELD, "");
    for (int label = PROTO_OPTIONAL; label <= PROTO_REPEATED && field->label == PROTO_NO_LABEL;
         label++) {
        field->label = take_keyword(in, proto_label_names[label]) ? label : PROTO_NO_LABEL;
    }
    field->value.name = read_name(in, true);
    if (may_be_map && field->label == PROTO_NO_LABEL && same_text(field->value.name, "map") &&
        scanner_take(in, '<')) {
        parse_map(parser, scope, field);
    } else {
        field->name = read_name(in, false);
    }
    parse_number_and_options(in, field);
    if (same_text(field->value.name, "group") && scanner_peek(in) == '{') {
        parse_group(parser, scope, field);
    } else {
        scanner_expect(in, ';');
    }
    return field;
}

/* The statements that every block has. */
static bool take_common(struct scanner *in, struct proto_decl *scope)
{
    if (scanner_peek(in) == 0) {
        scanner_expected(in, "'}'");
    }
    if (!take_keyword(in, "option")) {
        return scanner_take(in, ';');
    }
    parse_option(in, scope);
    scanner_expect(in, ';');
    return true;
}

static void parse_oneof(const struct parser *parser, struct proto_decl *message)
{
    struct proto_decl *oneof = declare(parser, message, DECL_ONEOF, read_name(parser->in, false));
    assert(message->kind == DECL_MESSAGE);
    scanner_open(parser->in, '{');
    while (!scanner_close(parser->in, '}')) {
        if (!take_common(parser->in, oneof)) {
            struct proto_decl *field = parse_field(parser, message, false);
            field->oneof = oneof;
            vector_add(parser->task, &oneof->members, field);
        }
    }
}

static void parse_extend(const struct parser *parser, struct proto_decl *scope)
{
    const char *extended = read_name(parser->in, true);
    scanner_open(parser->in, '{');
    while (!scanner_close(parser->in, '}')) {
        if (!scanner_take(parser->in, ';')) {
            parse_field(parser, scope, false);
            proto_make_extension(parser->task, scope, extended);
        }
    }
}

static struct proto_link read_argument(struct scanner *in)
{
    scanner_expect(in, '(');
    struct proto_link link = {.is_stream = take_keyword(in, "stream")};
    link.name = read_name(in, true);
    scanner_expect(in, ')');
    return link;
}

static void parse_method(const struct parser *parser, struct proto_decl *service)
{
    struct proto_decl *method = declare(parser, service, DECL_METHOD, read_name(parser->in, false));
    method->input = read_argument(parser->in);
    if (!take_keyword(parser->in, "returns")) {
        scanner_expected(parser->in, "'returns'");
    }
    method->value = read_argument(parser->in);
    if (!scanner_take(parser->in, ';')) {
        parse_body(parser, method);
    }
}

/* The statements that files and messages share. */
static bool take_definition(const struct parser *parser, struct proto_decl *scope)
{
    bool is_message = take_keyword(parser->in, "message");
    assert(scope->kind == DECL_PACKAGE || scope->kind == DECL_MESSAGE);
    if (is_message || take_keyword(parser->in, "enum")) {
        parse_body(parser, declare(parser, scope, is_message ? DECL_MESSAGE : DECL_ENUM,
                                   read_name(parser->in, false)));
    } else if (take_keyword(parser->in, "extend")) {
        parse_extend(parser, scope);
    } else {
        return false;
    }
    return true;
}

static void parse_body(const struct parser *parser, struct proto_decl *scope)
{
    struct scanner *in = parser->in;
    scanner_open(in, '{');
    while (!scanner_close(in, '}')) {
        if (take_common(in, scope)) {
            continue;
        }
        if (scope->kind == DECL_SERVICE && take_keyword(in, "rpc")) {
            parse_method(parser, scope);
        } else if (scope->kind == DECL_SERVICE || scope->kind == DECL_METHOD) {
            scanner_expected(in, "'rpc', 'option' or '}'");
        } else if (take_keyword(in, "reserved")) {
            parse_ranges(in, scope, &scope->reserved);
        } else if (scope->kind == DECL_ENUM) {
            parse_number_and_options(in,
                                     declare(parser, scope, DECL_CONSTANT, read_name(in, false)));
            scanner_expect(in, ';');
        } else if (take_keyword(in, "extensions")) {
            parse_ranges(in, scope, &scope->extension_ranges);
        } else if (take_keyword(in, "oneof")) {
            parse_oneof(parser, scope);
        } else if (!take_definition(parser, scope)) {
            parse_field(parser, scope, true);
        }
    }
}

static void parse_header_statement(struct scanner *in, struct proto_file *file)
{
    bool has_syntax = file->syntax != NULL || file->edition != NULL;
    bool is_edition = !has_syntax && take_keyword(in, "edition");
    if (is_edition || (!has_syntax && take_keyword(in, "syntax"))) {
        scanner_expect(in, '=');
        *(is_edition ? &file->edition : &file->syntax) = read_escaped(in);
    } else if (*file->root->name == 0 && take_keyword(in, "package")) {
        file->root->name = read_name(in, true);
    } else if (take_keyword(in, "import")) {
        struct proto_import *import = VECTOR_NEW(in->task, &file->imports, struct proto_import);
        import->modifier = take_keyword(in, "public") ? "public"
                           : take_keyword(in, "weak") ? "weak"
                                                      : NULL;
        import->path = (const char *)proto_read_string(in).data;
    } else {
        scanner_expected(in, "a top-level statement, such as 'message'");
    }
    scanner_expect(in, ';');
}

struct proto_file *proto_parse_text(struct task *task, const char *text)
{
    struct scanner in = scanner_start(task, view_text(text), true);
    const struct parser parser = {&in, task, proto_file_new(task)};
    struct proto_decl *root = parser.file->root;
    while (scanner_peek(&in) != 0) {
        if (take_keyword(&in, "service")) {
            parse_body(&parser, declare(&parser, root, DECL_SERVICE, read_name(&in, false)));
        } else if (!take_common(&in, root) && !take_definition(&parser, root)) {
            parse_header_statement(&in, parser.file);
        }
    }
    assert(in.nesting == 0 && root->members.count == 0);
    return parser.file;
}
