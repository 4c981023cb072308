/* Reading and deleting below /subjects. */

#include <assert.h>

#include "features/registry/contracts.h"
#include "features/registry/imports.h"
#include "features/registry/resolve.h"
#include "features/registry/routes.h"
#include "features/registry/settings.h"

const struct doc *subjects_list(struct query *query)
{
    struct vector names = {0};
    EACH_IN(const struct subject, subject, query_subjects(query, NAME_ALL_CONTEXTS)) {
        if (subject->versions.count > 0 &&
            query_selects(query, catalog_version(subject, VERSION_LATEST, false) == NULL)) {
            vector_add(query->task, &names, doc_string(query->task, subject->name));
        }
    }
    return query_list(query, names);
}

const struct doc *subjects_versions(struct query *query)
{
    struct vector numbers = {0};
    EACH_IN(const struct version, version,
            query_subject(query, query_selects(query, true))->versions) {
        if (query_selects(query, version->is_deleted)) {
            vector_add(query->task, &numbers, doc_integer(query->task, version->number));
        }
    }
    return query_list(query, numbers);
}

const struct doc *subjects_version(struct query *query)
{
    bool includes_deleted = query_flag(query, "deleted");
    int32_t number = query_version_number(query);
    EACH_IN(const struct subject, other, query_namesakes(query)) {
        if (catalog_version(other, number, includes_deleted) != NULL) {
            query->subject = other->name;
            break;
        }
    }
    imports_authorize(query, query->subject, query_find_version(query, includes_deleted));
    return render_version(query, query_version(query, includes_deleted), true);
}

const struct doc *subjects_text(struct query *query)
{
    return doc_get(query->task, subjects_version(query), "schema");
}

static int order_by_id(const void *a, const void *b)
{
    return ((const struct entry *)a)->id - ((const struct entry *)b)->id;
}

const struct doc *subjects_referrers(struct query *query)
{
    struct task *task = query->task;
    struct vector entries = catalog_referrers(task, query->catalog, query_version(query, true),
                                              query_flag(query, "deleted"));
    struct vector ids = {0};
    EACH_IN(const struct entry, entry, vector_sorted(task, entries, order_by_id)) {
        vector_add(task, &ids, doc_integer(task, entry->id));
    }
    return query_list(query, ids);
}

const struct doc *subjects_by_metadata(struct query *query)
{
    struct vector versions = query_subject(query, query_flag(query, "deleted"))->versions;
    struct vector keys = query_values(query, "key");
    struct vector values = query_values(query, "value");
    for (int i = versions.count; i-- > 0;) {
        const struct version *version = versions.items[i];
        const struct content content = catalog_content(query->task, version->entry);
        bool matches = content.metadata != NULL && query_selects(query, version->is_deleted);
        for (int k = 0; matches && k < keys.count && k < values.count; k++) {
            matches = same_text(contracts_property(query->task, &content, keys.items[k]),
                                values.items[k]);
        }
        if (matches) {
            return render_version(query, version, true);
        }
    }
    task_fail(query->task, REGISTRY_NO_SCHEMA, "Schema not found");
}

static void require_unreferenced(const struct query *query, const struct version *version)
{
    EACH_IN(const struct entry, entry,
            catalog_referrers(query->task, query->catalog, version, false)) {
        task_fail(query->task, REGISTRY_REFERENCED,
                  "The schema with id %d references version %d of subject '%s'.", entry->id,
                  version->number, query->subject);
    }
}

static void remove_settings(struct query *query, const struct subject *subject)
{
    assert(query->changes.records.count == subject->versions.count);
    for (int setting = 0; setting < SETTING_COUNT; setting++) {
        if (subject->settings[setting] != NULL) {
            records_set(&query->changes, subject->name, setting, NULL);
        }
    }
}

const struct doc *subjects_delete(struct query *query)
{
    struct task *task = query->task;
    const struct subject *subject = query_subject(query, true);
    bool is_permanent = query_flag(query, "permanent");
    bool is_live = catalog_version(subject, VERSION_LATEST, false) != NULL;
    struct doc *numbers = doc_array(task);
    if (!is_live && !is_permanent) {
        task_fail(task, REGISTRY_SUBJECT_DELETED,
                  "Subject '%s' was soft deleted. Use permanent=true to remove it.", subject->name);
    }
    settings_require_writable(query);
    EACH_IN(const struct version, version, subject->versions) {
        require_unreferenced(query, version);
        if (is_permanent && is_live) {
            task_fail(task, REGISTRY_SUBJECT_LIVE,
                      "Subject '%s' was not deleted first; permanent=true needs that.",
                      subject->name);
        } else if (is_permanent) {
            records_remove_version(&query->changes, version);
        }
        if (version->is_deleted == is_permanent) {
            doc_push(task, numbers, doc_integer(task, version->number));
        }
    }
    if (is_permanent) {
        remove_settings(query, subject);
    } else {
        records_delete_subject(&query->changes, subject->name,
                               catalog_version(subject, VERSION_LATEST, true)->number);
    }
    assert(numbers->items.count > 0);
    return numbers;
}

const struct doc *subjects_delete_version(struct query *query)
{
    struct task *task = query->task;
    bool is_permanent = query_flag(query, "permanent");
    const struct version *version =
        query_version(query, is_permanent || query_version_number(query) != VERSION_LATEST);
    if (version->is_deleted && !is_permanent) {
        task_fail(task, REGISTRY_VERSION_DELETED,
                  "Subject '%s' Version %d was soft deleted. Use permanent=true to remove it.",
                  query->subject, version->number);
    }
    settings_require_writable(query);
    require_unreferenced(query, version);
    if (!is_permanent) {
        const struct entry *entry = version->entry;
        records_put_version(&query->changes, query->subject,
                            &(struct version_record){version->number, entry->id, entry->guid,
                                                     catalog_content(task, entry), true});
    } else if (!version->is_deleted) {
        task_fail(task, REGISTRY_VERSION_LIVE,
                  "Subject '%s' Version %d was not deleted first; permanent=true needs that.",
                  query->subject, version->number);
    } else {
        records_remove_version(&query->changes, version);
        if (version->subject->versions.count == 1) {
            remove_settings(query, version->subject);
        }
    }
    return doc_integer(task, version->number);
}
