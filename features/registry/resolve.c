/* The closure of a schema's references, in depth-first order. */
#include "features/registry/resolve.h"

#include <assert.h>
#include <strings.h>

#include "features/registry/settings.h"
#include "features/registry/tagging.h"

struct closure {
    struct task *task;
    const struct catalog *catalog;
    struct dict seen;
    struct vector imports;
};

static void add_references(struct closure *closure, const char *context,
                           const struct content *content)
{
    struct task *task = closure->task;
    EACH_IN(const struct doc, reference, doc_items(content->references, DOC_ARRAY)) {
        const char *name = doc_get_text(task, reference, "name");
        const char *subject = name_qualify(task, context, doc_get_text(task, reference, "subject"));
        int32_t number = member_number(task, reference, "version", 0);
        const struct version *version =
            catalog_version(catalog_subject(closure->catalog, subject), number, true);
        if (version == NULL || version->entry->identity.type != content->type) {
            task_reject(task, "The reference '%s' needs a version %d of subject '%s' with type %s",
                        name, number, subject, schema_type_names[content->type]);
        }
        if (!dict_add(task, &closure->seen, name, version)) {
            continue;
        }
        if (closure->seen.count > SCHEMA_MAX_REFERENCES) {
            task_fail(task, TASK_LIMIT,
                      "The schema has more than %d direct and indirect references",
                      SCHEMA_MAX_REFERENCES);
        }
        const struct content inner = catalog_content(task, version->entry);
        add_references(closure, version->entry->context->prefix, &inner);
        *VECTOR_NEW(task, &closure->imports, struct schema_import) =
            (struct schema_import){name, inner.text};
    }
}

const struct schema *resolve_content(struct task *task, const struct catalog *catalog,
                                     const char *context, const struct content *content,
                                     enum strictness strictness)
{
    struct closure closure = {task, catalog};
    add_references(&closure, context, content);
    assert(closure.imports.count == (int)closure.seen.count);
    return schema_parse(
        task, content->type,
        &(struct schema_source){content->text, closure.imports, strictness != CHECK_NOTHING,
                                strictness != CHECK_STRICTLY, strictness == CHECK_DEFAULTS});
}

const struct schema *resolve_entry(struct task *task, const struct catalog *catalog,
                                   const struct entry *entry)
{
    const struct content content = catalog_content(task, entry);
    return resolve_content(task, catalog, entry->context->prefix, &content, CHECK_NOTHING);
}

enum schema_form resolve_form(const struct query *query)
{
    const char *format = query_text(query, "format");
    return format == NULL                                 ? SCHEMA_CANONICAL
           : strcasecmp(format, "serialized") == 0        ? SCHEMA_SERIALIZED
           : strcasecmp(format, "resolved") == 0          ? SCHEMA_RESOLVED
           : strcasecmp(format, "ignore_extensions") == 0 ? SCHEMA_UNEXTENDED
                                                          : SCHEMA_CANONICAL;
}

struct doc *render_entry(const struct query *query, const struct entry *entry, struct doc *object)
{
    struct task *task = query->task;
    struct content content = catalog_content(task, entry);
    enum schema_form form = resolve_form(query);
    bool is_legacy = settings_is_legacy(query);
    if (form != SCHEMA_CANONICAL &&
        content.type == (form == SCHEMA_RESOLVED ? SCHEMA_AVRO : SCHEMA_PROTOBUF)) {
        content.text = schema_text(task, resolve_entry(task, query->catalog, entry), form);
    }
    const char *style = query_text(query, "referenceFormat");
    for (int i = 0;
         style != NULL && strcasecmp(style, "qualified") == 0 && i < entry->reference_count; i++) {
        doc_set_text(task, content.references->items.items[i], "subject",
                     entry->references[i].subject);
    }
    doc_set_text(task, object, "guid", is_legacy ? NULL : guid_text(task, entry->guid));
    content_write(task, &content, object);
    struct vector tags = query_values(query, "findTags");
    if (tags.count > 0) {
        doc_set(task, object, "schemaTags",
                tagging_find(task, resolve_entry(task, query->catalog, entry), tags));
    }
    return is_legacy && content.type == SCHEMA_AVRO ? doc_without(task, object, "schemaType")
                                                    : object;
}

struct doc *render_version(const struct query *query, const struct version *version, bool has_id)
{
    struct task *task = query->task;
    struct doc *object = doc_object(task);
    doc_set_text(task, object, "subject", version->subject->name);
    doc_set_integer(task, object, "version", version->number);
    doc_set(task, object, "id", has_id ? doc_integer(task, version->entry->id) : NULL);
    if (settings_is_legacy(query)) {
        return render_entry(query, version->entry, has_id ? object : doc_object(task));
    }
    object = render_entry(query, version->entry, object);
    doc_set_integer(task, object, "ts", version->timestamp);
    doc_set(task, object, "deleted", doc_boolean(task, version->is_deleted));
    return object;
}
