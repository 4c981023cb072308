/* /schemas and /contexts. */

#include <assert.h>

#include "features/registry/imports.h"
#include "features/registry/resolve.h"
#include "features/registry/routes.h"
#include "features/registry/settings.h"

struct rule_search {
    const struct entry *entry;
    const char *type;
    bool is_found;
};

static void search_rules(struct task *scope, void *context)
{
    struct rule_search *search = context;
    const struct content content = catalog_content(scope, search->entry);
    EACH_IN(const struct doc, rule, content_rules(scope, &content)) {
        search->is_found |= same_text(doc_get_text(scope, rule, "type"), search->type);
    }
}

static bool has_rule_type(struct task *task, const struct entry *entry, const char *type)
{
    struct rule_search search = {entry, type};
    task_scoped(task, search_rules, &search);
    return search.is_found;
}

/* Adds the targets of the subjects that are aliases. `aliases` gets an array for each target. */
static struct vector with_targets(const struct query *query, struct vector subjects,
                                  struct dict *aliases)
{
    struct task *task = query->task;
    struct vector all = {0};
    assert(aliases->count == 0);
    EACH_IN(const struct subject, subject, subjects) {
        dict_add(task, aliases, subject->name, doc_array(task));
        vector_add(task, &all, subject);
    }
    EACH_IN(const struct subject, subject, subjects) {
        const struct subject *target =
            catalog_subject(query->catalog, settings_resolve_alias(query, subject->name));
        if (target == NULL || target == subject || !query_may_see(query, target->name)) {
            continue;
        }
        if (dict_add(task, aliases, target->name, doc_array(task))) {
            vector_add(task, &all, target);
        }
        doc_push(task, dict_get(task, aliases, target->name), doc_string(task, subject->name));
    }
    return all;
}

struct listed_version {
    const struct version *version;
    const struct doc *aliases;
};

static const struct doc *render_listed(const struct query *query, const void *item)
{
    const struct listed_version *listed = item;
    struct doc *object = render_version(query, listed->version, true);
    bool has_aliases = doc_items(listed->aliases, DOC_ARRAY).count > 0;
    doc_set(query->task, object, "aliases", has_aliases ? listed->aliases : NULL);
    return object;
}

const struct doc *schemas_list(struct query *query)
{
    struct task *task = query->task;
    struct doc *list = doc_array(task);
    struct vector subjects = query_subjects(query, "");
    struct vector versions = {0};
    struct dict aliases = {0};
    const char *rule = query_text(query, "ruleType");
    bool only_latest = query_flag(query, "latestOnly");
    bool includes_deleted = query_flag(query, "deleted");
    subjects = query_flag(query, "aliases") ? with_targets(query, subjects, &aliases) : subjects;
    EACH_IN(const struct subject, subject, subjects) {
        const struct version *latest = catalog_version(subject, VERSION_LATEST, includes_deleted);
        EACH_IN(const struct version, version, subject->versions) {
            if ((only_latest ? version == latest : includes_deleted || !version->is_deleted) &&
                (rule == NULL || *rule == 0 || has_rule_type(task, version->entry, rule))) {
                vector_add(task, &versions, version);
            }
        }
    }
    EACH_IN(const struct version, version,
            query_page(query, versions, query->settings->search_limit)) {
        *VECTOR_NEW(task, &list->items, struct listed_version) =
            (struct listed_version){version, dict_get(task, &aliases, version->subject->name)};
    }
    query->render = render_listed;
    return list;
}

/* A version of the entry that the caller may see, with that local name if it is set, and live if
 * possible. Null if there is none. */
static const struct version *visible_use(const struct query *query, const struct entry *entry,
                                         const char *local)
{
    const struct version *found = NULL;
    for (struct list_link *at = entry != NULL ? list_first(&entry->versions) : NULL;
         at != NULL && (found == NULL || found->is_deleted); at = list_next(&entry->versions, at)) {
        const struct version *version = container_of(at, struct version, link);
        const char *name = version->subject->name;
        if ((local == NULL || same_text(name_local(name), local)) && query_may_see(query, name)) {
            found = version;
        }
    }
    return found;
}

static bool is_visible(const struct query *query, const struct entry *entry, const char *local)
{
    return visible_use(query, entry, local) != NULL;
}

static bool is_imported(const struct query *query, const struct entry *entry)
{
    EACH_IN(const struct version, version, imports_readable(query)) {
        if (version->entry == entry) {
            return true;
        }
    }
    return false;
}

static const struct entry *require_visible(const struct query *query, const struct entry *entry)
{
    if (entry == NULL) {
        task_fail(query->task, REGISTRY_NO_SCHEMA, "Schema %s not found", query->argument);
    }
    const struct version *first = container_of(list_first(&entry->versions), struct version, link);
    if (!is_visible(query, entry, NULL) && !is_imported(query, entry) &&
        !query->call->authorize(query->call, query->route, ACL_DESCRIBE, ACL_TOPIC,
                                name_topic(first->subject->name))) {
        task_fail(query->task, REGISTRY_DENIED,
                  "Schema %s needs Describe on the topic of one of its subjects.", query->argument);
    }
    return entry;
}

/* With a subject that names no context, the context in which that subject has the id is used. */
static const struct entry *find_by_id(const struct query *query)
{
    const char *given = query_text(query, "subject");
    const char *subject = settings_resolve_alias(
        query, name_qualify(query->task, query->context, given != NULL ? given : ""));
    int32_t id;
    assert(query->argument != NULL);
    if (!text_to_int32(query->argument, &id)) {
        task_fail(query->task, HTTP_NOTFOUND, "HTTP 404 Not Found");
    }
    const struct entry *entry =
        catalog_entry(catalog_context(query->catalog, name_context(query->task, subject)), id);
    if (*subject != 0 && name_local(subject) == subject && !is_visible(query, entry, subject)) {
        EACH_HASHED(const struct context, context, query->catalog->contexts) {
            if (is_visible(query, catalog_entry(context, id), subject)) {
                return catalog_entry(context, id);
            }
        }
    }
    return require_visible(query, entry);
}

const struct doc *schemas_by_id(struct query *query)
{
    const struct entry *entry = find_by_id(query);
    const char *subject = query_text(query, "subject");
    const struct version *version =
        subject != NULL ? visible_use(query, entry, name_local(subject)) : NULL;
    version = version != NULL ? version : visible_use(query, entry, NULL);
    /* It may be readable only as an import. */
    struct doc *result = version != NULL ? render_version(query, version, false)
                                         : render_entry(query, entry, doc_object(query->task));
    assert(entry->id <= entry->context->max_id);
    if (query_flag(query, "fetchMaxId")) {
        doc_set_integer(query->task, result, "maxId", entry->context->max_id);
    }
    return result;
}

const struct doc *schemas_text(struct query *query)
{
    return doc_get(query->task, schemas_by_id(query), "schema");
}

static int order_versions(const void *a, const void *b)
{
    const struct version *first = a;
    const struct version *second = b;
    return first->subject != second->subject ? order_by_name(first->subject, second->subject)
                                             : first->number - second->number;
}

static struct vector visible_uses(const struct query *query)
{
    struct vector versions = {0};
    EACH_IN(const struct version, version,
            catalog_uses(query->task, find_by_id(query), query_flag(query, "deleted"))) {
        if (query_may_see(query, version->subject->name)) {
            vector_add(query->task, &versions, version);
        }
    }
    return vector_sorted(query->task, versions, order_versions);
}

const struct doc *schemas_subjects(struct query *query)
{
    const struct subject *previous = NULL;
    struct vector names = {0};
    EACH_IN(const struct version, version, visible_uses(query)) {
        if (version->subject != previous) {
            vector_add(query->task, &names, doc_string(query->task, version->subject->name));
        }
        previous = version->subject;
    }
    return query_list(query, names);
}

const struct doc *schemas_versions(struct query *query)
{
    struct vector pairs = {0};
    EACH_IN(const struct version, version, visible_uses(query)) {
        struct doc *pair = vector_add(query->task, &pairs, doc_object(query->task));
        doc_set_text(query->task, pair, "subject", version->subject->name);
        doc_set_integer(query->task, pair, "version", version->number);
    }
    return query_list(query, pairs);
}

static struct vector sorted_contexts(const struct query *query)
{
    struct vector contexts = {0};
    EACH_HASHED(const struct context, context, query->catalog->contexts) {
        vector_add(query->task, &contexts, context);
    }
    return vector_sorted(query->task, contexts, order_by_name);
}

/* At least one entry. */
static struct vector find_by_guid(const struct query *query)
{
    const struct entry *hidden = NULL;
    struct vector entries = {0};
    struct uuid guid;
    bool is_valid = guid_parse(query->argument, &guid);
    EACH_IN(const struct context, context, sorted_contexts(query)) {
        const struct entry *entry = is_valid ? catalog_entry_of_guid(context, guid) : NULL;
        if (is_visible(query, entry, NULL)) {
            vector_add(query->task, &entries, entry);
        } else if (entry != NULL) {
            hidden = entry;
        }
    }
    if (entries.count == 0) {
        vector_add(query->task, &entries, require_visible(query, hidden));
    }
    return entries;
}

const struct entry *schemas_find(const struct query *query, bool by_guid)
{
    return by_guid ? find_by_guid(query).items[0] : find_by_id(query);
}

const struct doc *schemas_by_guid(struct query *query)
{
    return render_entry(query, schemas_find(query, true), doc_object(query->task));
}

const struct doc *schemas_ids_of_guid(struct query *query)
{
    struct vector pairs = {0};
    EACH_IN(const struct entry, entry, find_by_guid(query)) {
        struct doc *pair = vector_add(query->task, &pairs, doc_object(query->task));
        doc_set_text(query->task, pair, "context",
                     name_of_context(query->task, entry->context->prefix));
        doc_set_integer(query->task, pair, "id", entry->id);
    }
    return query_list(query, pairs);
}

const struct doc *contexts_list(struct query *query)
{
    struct task *task = query->task;
    struct vector names = {0};
    struct vector docs = {0};
    const char *prefix = query_text(query, "contextPrefix");
    vector_add(task, &names, ".");
    EACH_HASHED(const struct context, context, query->catalog->contexts) {
        if (context->is_listed && *context->prefix != 0) {
            vector_add(task, &names, name_of_context(task, context->prefix));
        }
    }
    EACH_IN(const char, name, vector_sorted(task, names, order_by_text)) {
        if (prefix == NULL || text_starts_with(name, prefix)) {
            vector_add(task, &docs, doc_string(task, name));
        }
    }
    return query_list(query, docs);
}

const struct doc *contexts_delete(struct query *query)
{
    const struct context *context = catalog_context(query->catalog, query->context);
    if (context != NULL && context->entries != NULL) {
        task_fail(query->task, REGISTRY_CONTEXT_NOT_EMPTY, "The context '%s' is not empty.",
                  query->argument);
    }
    if (context != NULL && context->is_listed && *context->prefix != 0) {
        records_set_context(&query->changes, context->prefix, false);
    }
    return NULL;
}
