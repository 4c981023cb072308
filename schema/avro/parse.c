/* The Avro schema parser. A name may be used before its definition, so undefined names and field
 * defaults are checked at the end. */
#include "schema/avro/avro.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

const char *const avro_kind_names[] = {"null",   "boolean", "int",    "long",   "float",
                                       "double", "bytes",   "string", "record", "enum",
                                       "fixed",  "array",   "map",    "union",  NULL};

struct parser {
    struct task *task;
    bool is_strict;
    bool is_import;
    struct dict by_name;
    struct vector named; /* a type without `doc` is not defined yet */
};

static const struct avro_type *parse_type(struct parser *parser, const struct doc *doc,
                                          const char *space);

static _Noreturn void reject_at(const struct parser *parser, const struct doc *doc,
                                const char *problem)
{
    task_reject(parser->task, "%s: %.200s", problem, doc_print(parser->task, doc, 0));
}

/* Java accepts the letters of all scripts; here any character beyond ASCII is a letter. */
static void check_name(const struct parser *parser, const char *name, bool has_dots)
{
    bool is_first = true;
    bool is_valid = true;
    for (const uint8_t *at = (const uint8_t *)name; *at != 0; at++) {
        is_valid &= isalpha(*at) || *at == '_' || *at >= 0x80 ||
                    (!is_first && (isdigit(*at) || (has_dots && *at == '.')));
        is_first = *at == '.';
    }
    if (parser->is_strict && (!is_valid || is_first)) {
        task_reject(parser->task,
                    "The name '%.200s' must start with a letter or '_', and have only letters, "
                    "digits and '_'",
                    name);
    }
}

static struct avro_name qualify(struct task *task, const char *name, const char *space)
{
    const char *dot = strrchr(name, '.');
    assert(space != NULL);
    if (dot != NULL) {
        space = task_copy(task, name, (size_t)(dot - name));
        name = dot + 1;
    }
    return (struct avro_name){*space != 0 ? task_format(task, "%s.%s", space, name) : name, name,
                              space};
}

static const struct doc *require(const struct parser *parser, const struct doc *doc,
                                 const char *key)
{
    const struct doc *value = doc_get(parser->task, doc, key);
    if (value == NULL) {
        reject_at(parser, doc, task_format(parser->task, "\"%s\" is missing", key));
    }
    return value;
}

static const char *require_text(const struct parser *parser, const struct doc *doc, const char *key)
{
    const struct doc *value = require(parser, doc, key);
    if (value->kind != DOC_STRING) {
        reject_at(parser, doc, task_format(parser->task, "\"%s\" must be a string", key));
    }
    return value->text;
}

/* The distinct strings of an optional array. */
static struct vector parse_names(const struct parser *parser, const struct doc *list)
{
    struct vector names = {0};
    struct dict seen = {0};
    if (list != NULL && list->kind != DOC_ARRAY) {
        reject_at(parser, list, "Aliases and symbols must be an array");
    }
    EACH_IN(const struct doc, item, doc_items(list, DOC_ARRAY)) {
        if (item->kind != DOC_STRING) {
            reject_at(parser, list, "Aliases and symbols must be strings");
        }
        if (dict_add(parser->task, &seen, item->text, item)) {
            vector_add(parser->task, &names, item->text);
        }
    }
    return names;
}

static struct avro_type *declare(struct parser *parser, struct avro_name name)
{
    struct avro_type *type = dict_get(parser->task, &parser->by_name, name.full);
    if (type == NULL) {
        type = VECTOR_NEW(parser->task, &parser->named, struct avro_type);
        type->name = name;
        dict_add(parser->task, &parser->by_name, name.full, type);
    }
    return type;
}

static const struct avro_type *refer(struct parser *parser, const char *text, const char *space)
{
    struct avro_name name = qualify(parser->task, text, space);
    const struct avro_type *type = dict_get(parser->task, &parser->by_name, name.full);
    type = type != NULL ? type : dict_get(parser->task, &parser->by_name, text);
    return type != NULL ? type : declare(parser, name);
}

static void add_member(const struct parser *parser, struct avro_type *type, const char *name,
                       const void *member)
{
    assert(type->kind == AVRO_RECORD || type->kind == AVRO_ENUM || type->kind == AVRO_UNION);
    if (!dict_add(parser->task, &type->by_name, name, member)) {
        task_reject(parser->task, "Duplicate '%.200s' in %.200s", name, type->name.full);
    }
    vector_add(parser->task, &type->members, member);
}

static void parse_field(struct parser *parser, struct avro_type *record, const struct doc *doc)
{
    struct task *task = parser->task;
    struct avro_field *field = TASK_NEW(task, struct avro_field);
    field->doc = doc;
    field->name = require_text(parser, doc, "name");
    check_name(parser, field->name, false);
    field->type = parse_type(parser, require(parser, doc, "type"), record->name.space);
    field->aliases = parse_names(parser, doc_get(task, doc, "aliases"));
    field->default_value = doc_get(task, doc, "default");
    if (doc_is(field->default_value, DOC_STRING) &&
        (field->type->kind == AVRO_FLOAT || field->type->kind == AVRO_DOUBLE)) {
        char *end;
        double number = strtod(field->default_value->text, &end);
        if (*end == 0 && end != field->default_value->text) {
            field->default_value = doc_real(task, number, false);
        }
    }
    if (doc_get(task, doc, "order") != NULL) {
        const char *order = require_text(parser, doc, "order");
        field->order = strcasecmp(order, "descending") == 0 ? "descending"
                       : strcasecmp(order, "ignore") == 0   ? "ignore"
                                                            : NULL;
        if (field->order == NULL && strcasecmp(order, "ascending") != 0) {
            reject_at(parser, doc, "\"order\" must be ascending, descending or ignore");
        }
    }
    add_member(parser, record, field->name, field);
}

static void parse_symbols(const struct parser *parser, struct avro_type *type)
{
    const struct doc *symbols = require(parser, type->doc, "symbols");
    const char *fallback = doc_get_text(parser->task, type->doc, "default");
    parse_names(parser, symbols);
    EACH_IN(const struct doc, symbol, symbols->items) {
        check_name(parser, symbol->text, false);
        add_member(parser, type, symbol->text, symbol->text);
    }
    if (fallback != NULL && dict_get(parser->task, &type->by_name, fallback) == NULL) {
        task_reject(parser->task, "The default '%.200s' is not a symbol of %.200s", fallback,
                    type->name.full);
    }
}

static void parse_definition(struct parser *parser, struct avro_type *type)
{
    struct dict seen = {0};
    EACH_IN(const char, text, parse_names(parser, doc_get(parser->task, type->doc, "aliases"))) {
        struct avro_name alias = qualify(parser->task, text, type->name.space);
        if (dict_add(parser->task, &seen, alias.full, text)) {
            *VECTOR_NEW(parser->task, &type->aliases, struct avro_name) = alias;
        }
    }
    if (type->kind == AVRO_ENUM) {
        parse_symbols(parser, type);
    } else if (type->kind == AVRO_FIXED) {
        if (!doc_to_integer(require(parser, type->doc, "size"), 0, INT32_MAX, &type->size)) {
            reject_at(parser, type->doc, "\"size\" must be a non-negative integer");
        }
    } else {
        const struct doc *fields = require(parser, type->doc, "fields");
        assert(type->kind == AVRO_RECORD);
        if (fields->kind != DOC_ARRAY) {
            reject_at(parser, type->doc, "\"fields\" must be an array");
        }
        EACH_IN(const struct doc, field, fields->items) {
            parse_field(parser, type, field);
        }
    }
}

static const struct avro_type *define(struct parser *parser, const struct doc *doc,
                                      enum avro_kind kind, const char *space)
{
    struct task *task = parser->task;
    const char *own_space = doc_get_text(task, doc, "namespace");
    struct avro_name name =
        qualify(task, require_text(parser, doc, "name"), own_space != NULL ? own_space : space);
    int primitive = word_index(avro_kind_names, name.full);
    check_name(parser, name.full, true);
    if (primitive >= 0 && primitive <= AVRO_STRING) {
        reject_at(parser, doc, "A type cannot have the name of a primitive");
    }
    struct avro_type *known = declare(parser, name);
    if (known->doc != NULL && !known->is_imported) {
        if (!same_text(doc_print(task, doc, DOC_SORTED), doc_print(task, known->doc, DOC_SORTED))) {
            task_reject(task, "The type %.200s is defined twice, and differently", name.full);
        }
        return known;
    }
    /* Two references may both contain a type, if they agree. */
    struct avro_type *type = known->doc == NULL ? known : TASK_NEW(task, struct avro_type);
    *type = (struct avro_type){name, kind, doc, parser->is_import};
    parse_definition(parser, type);
    if (type != known &&
        !same_text(avro_print(task, type, true, true), avro_print(task, known, true, true))) {
        task_reject(task, "The type %.200s differs from its definition in a reference", name.full);
    }
    return known;
}

static const struct avro_type *parse_type(struct parser *parser, const struct doc *doc,
                                          const char *space)
{
    int kind = AVRO_UNION;
    if (doc->kind < DOC_STRING) {
        reject_at(parser, doc, "A type must be a string, an object or an array");
    }
    if (doc->kind != DOC_ARRAY) {
        const char *name = doc->kind == DOC_STRING ? doc->text : require_text(parser, doc, "type");
        kind = same_text(name, "error") ? AVRO_RECORD : word_index(avro_kind_names, name);
        if (kind < 0 || kind > (doc->kind == DOC_STRING ? AVRO_STRING : AVRO_MAP)) {
            return refer(parser, name, space);
        }
    }
    if (kind >= AVRO_RECORD && kind <= AVRO_FIXED) {
        return define(parser, doc, kind, space);
    }
    struct avro_type *type = TASK_NEW(parser->task, struct avro_type);
    *type = (struct avro_type){{avro_kind_names[kind]}, kind, doc};
    if (kind == AVRO_ARRAY || kind == AVRO_MAP) {
        type->element =
            parse_type(parser, require(parser, doc, kind == AVRO_MAP ? "values" : "items"), space);
    }
    EACH_IN(const struct doc, item, doc_items(doc, DOC_ARRAY)) {
        const struct avro_type *branch = parse_type(parser, item, space);
        if (branch->kind == AVRO_UNION) {
            reject_at(parser, doc, "A union cannot contain a union");
        }
        add_member(parser, type, branch->name.full, branch);
    }
    return type;
}

static bool is_complex_default_of(struct task *task, const struct avro_type *type,
                                  const struct doc *value)
{
    bool fits = value->kind == (type->kind == AVRO_ARRAY ? DOC_ARRAY : DOC_OBJECT);
    task_enter(task);
    task_step(task, (size_t)type->members.count + (size_t)value->items.count);
    if (type->kind == AVRO_UNION) {
        fits = false;
        EACH_IN(const struct avro_type, branch, type->members) {
            fits = fits || avro_is_default_of(task, branch, value);
        }
    } else if (type->kind == AVRO_RECORD) {
        EACH_IN(const struct avro_field, field, type->members) {
            const struct doc *member = doc_get(task, value, field->name);
            member = member != NULL ? member : field->default_value;
            fits = fits && member != NULL && avro_is_default_of(task, field->type, member);
        }
    } else {
        assert(type->element != NULL);
        EACH_IN(const struct doc, item, doc_items(value, DOC_ARRAY)) {
            fits = fits && avro_is_default_of(task, type->element, item);
        }
        EACH_IN(const struct doc_member, member, doc_items(value, DOC_OBJECT)) {
            fits = fits && avro_is_default_of(task, type->element, member->value);
        }
    }
    task_leave(task);
    return fits;
}

bool avro_is_default_of(struct task *task, const struct avro_type *type, const struct doc *value)
{
    static const char *const non_finite[] = {"NaN", "Infinity", "-Infinity", NULL};
    int64_t number;
    switch (type->kind) {
    case AVRO_NULL:
        return value->kind == DOC_NULL;
    case AVRO_BOOLEAN:
        return value->kind == DOC_BOOLEAN;
    case AVRO_INT:
        return doc_to_integer(value, INT32_MIN, INT32_MAX, &number);
    case AVRO_LONG:
        return doc_to_integer(value, INT64_MIN, INT64_MAX, &number);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return value->kind == DOC_NUMBER || word_index(non_finite, value->text) >= 0;
    case AVRO_BYTES:
    case AVRO_STRING:
    case AVRO_ENUM:
    case AVRO_FIXED:
        return value->kind == DOC_STRING;
    default:
        return is_complex_default_of(task, type, value);
    }
}

static void check_defaults(struct task *task, const struct avro_type *record)
{
    EACH_IN(const struct avro_field, field, record->members) {
        if (field->default_value != NULL &&
            !avro_is_default_of(task, field->type, field->default_value)) {
            task_reject(
                task, "Invalid default for field '%.200s' of %.200s: %.200s is not of type %.200s",
                field->name, record->name.full, doc_print(task, field->default_value, 0),
                field->type->name.full);
        }
    }
}

const struct avro_type *avro_parse(struct task *task, const struct schema_source *source)
{
    struct parser parser = {task, .is_import = true};
    EACH_IN(const struct schema_import, import, source->imports) {
        parse_type(&parser, doc_parse(task, view_text(import->text), DOC_COMMENTS), "");
    }
    parser.is_import = false;
    parser.is_strict = source->is_strict && !source->is_lenient;
    const struct avro_type *root =
        parse_type(&parser, doc_parse(task, view_text(source->text), DOC_COMMENTS), "");
    EACH_IN(const struct avro_type, type, parser.named) {
        if (type->doc == NULL) {
            task_reject(task, "The type '%.200s' is not defined in the schema or its references",
                        type->name.full);
        }
    }
    EACH_IN(const struct avro_type, type, parser.named) {
        if ((parser.is_strict || source->checks_defaults) && type->kind == AVRO_RECORD &&
            !type->is_imported) {
            check_defaults(task, type);
        }
    }
    return root;
}
