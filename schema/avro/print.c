/* The text of an Avro schema. Member order is that of Java, because the text is hashed. */
#include "schema/avro/avro.h"

#include <assert.h>

static const char *const type_keys[] = {"doc",       "fields",  "items",   "name",
                                        "namespace", "size",    "symbols", "values",
                                        "type",      "aliases", NULL};
static const char *const field_keys[] = {"default", "doc",     "name", "order",
                                         "type",    "aliases", NULL};

struct printer {
    struct task *task;
    bool sorts;
    bool inlines;
    struct dict defined;
};

static const struct doc *type_doc(struct printer *printer, const struct avro_type *type,
                                  const char *space);

static const char *relative_name(const struct avro_name *name, const char *space)
{
    assert(name->simple != NULL);
    return same_text(name->space, space) && word_index(avro_kind_names, name->simple) < 0
               ? name->simple
               : name->full;
}

static void add_properties(const struct printer *printer, struct doc *out, const struct doc *from,
                           const char *const *reserved)
{
    struct task *task = printer->task;
    struct vector members = doc_items(from, DOC_OBJECT);
    bool is_enum = reserved == type_keys && same_text(doc_get_text(task, from, "type"), "enum");
    EACH_IN(const struct doc_member, member,
            printer->sorts ? vector_sorted(task, members, order_by_name) : members) {
        if (word_index(reserved, member->name) < 0 &&
            !(is_enum && same_text(member->name, "default"))) {
            doc_set(task, out, member->name,
                    printer->sorts
                        ? doc_parse(task, view_text(doc_print(task, member->value, DOC_SORTED)), 0)
                        : member->value);
        }
    }
}

static const struct doc *field_doc(struct printer *printer, const struct avro_field *field,
                                   const char *space)
{
    struct task *task = printer->task;
    struct doc *out = doc_object(task);
    struct doc *aliases = field->aliases.count > 0 ? doc_array(task) : NULL;
    doc_set_text(task, out, "name", field->name);
    doc_set(task, out, "type", type_doc(printer, field->type, space));
    doc_set_text(task, out, "doc", doc_get_text(task, field->doc, "doc"));
    doc_set(task, out, "default", field->default_value);
    doc_set_text(task, out, "order", field->order);
    EACH_IN(const char, alias,
            printer->sorts ? vector_sorted(task, field->aliases, order_by_text) : field->aliases) {
        doc_push(task, aliases, doc_string(task, alias));
    }
    doc_set(task, out, "aliases", aliases);
    add_properties(printer, out, field->doc, field_keys);
    return out;
}

static const struct doc *named_doc(struct printer *printer, const struct avro_type *type,
                                   const char *space)
{
    struct task *task = printer->task;
    if ((type->is_imported && !printer->inlines) ||
        !dict_add(task, &printer->defined, type->name.full, type)) {
        return doc_string(task, relative_name(&type->name, space));
    }
    struct doc *out = doc_object(task);
    struct doc *aliases = type->aliases.count > 0 ? doc_array(task) : NULL;
    doc_set(task, out, "type", doc_get(task, type->doc, "type"));
    doc_set_text(task, out, "name", type->name.simple);
    doc_set_text(task, out, "namespace",
                 same_text(type->name.space, space) ? NULL : type->name.space);
    doc_set_text(task, out, "doc", doc_get_text(task, type->doc, "doc"));
    if (type->kind == AVRO_RECORD) {
        struct doc *fields = doc_array(task);
        EACH_IN(const struct avro_field, field, type->members) {
            doc_push(task, fields, field_doc(printer, field, type->name.space));
        }
        doc_set(task, out, "fields", fields);
    } else if (type->kind == AVRO_ENUM) {
        doc_set(task, out, "symbols", doc_get(task, type->doc, "symbols"));
        doc_set_text(task, out, "default", doc_get_text(task, type->doc, "default"));
    } else {
        doc_set_integer(task, out, "size", type->size);
    }
    add_properties(printer, out, type->doc, type_keys);
    EACH_IN(const struct avro_name, alias,
            printer->sorts ? vector_sorted(task, type->aliases, order_by_name) : type->aliases) {
        bool needs_dot = *alias->space == 0 && *type->name.space != 0;
        doc_push(task, aliases,
                 doc_string(task, needs_dot ? task_format(task, ".%s", alias->simple)
                                            : relative_name(alias, type->name.space)));
    }
    doc_set(task, out, "aliases", aliases);
    return out;
}

static const struct doc *unnamed_doc(struct printer *printer, const struct avro_type *type,
                                     const char *space)
{
    struct task *task = printer->task;
    struct doc *out = type->kind == AVRO_UNION ? doc_array(task) : doc_object(task);
    if (type->kind == AVRO_UNION) {
        EACH_IN(const struct avro_type, branch, type->members) {
            doc_push(task, out, type_doc(printer, branch, space));
        }
        return out;
    }
    assert((type->element == NULL) == (type->kind <= AVRO_STRING));
    doc_set_text(task, out, "type", type->name.full);
    if (type->element != NULL) {
        doc_set(task, out, type->kind == AVRO_MAP ? "values" : "items",
                type_doc(printer, type->element, space));
    }
    add_properties(printer, out, type->doc, type_keys);
    return out->items.count > 1 ? out : doc_get(task, out, "type");
}

static const struct doc *type_doc(struct printer *printer, const struct avro_type *type,
                                  const char *space)
{
    task_enter(printer->task);
    const struct doc *doc =
        (type->name.simple != NULL ? named_doc : unnamed_doc)(printer, type, space);
    task_leave(printer->task);
    return doc;
}

const char *avro_print(struct task *task, const struct avro_type *type, bool sorts, bool inlines)
{
    struct printer printer = {task, sorts, inlines};
    return doc_print(task, type_doc(&printer, type, ""), DOC_JAVA_NUMBERS);
}
