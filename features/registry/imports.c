/* Only a caller without a right on the subject itself pays for the search through the catalog. */
#include "features/registry/imports.h"

static bool may_see_entry(const struct query *query, const struct entry *entry)
{
    for (struct list_link *at = list_first(&entry->versions); at != NULL;
         at = list_next(&entry->versions, at)) {
        task_step(query->task, 1);
        if (query_may_see(query, container_of(at, struct version, link)->subject->name)) {
            return true;
        }
    }
    return false;
}

static void add_references(const struct query *query, const struct entry *entry, struct dict *seen,
                           struct vector *versions)
{
    for (int i = 0; i < entry->reference_count; i++) {
        const struct reference *reference = &entry->references[i];
        const struct version *version = catalog_version(
            catalog_subject(query->catalog, reference->subject), reference->version, true);
        bool *is_seen = dict_of_pair(query->task, seen, version, NULL, sizeof *is_seen);
        if (version != NULL && !*is_seen) {
            *is_seen = true;
            vector_add(query->task, versions, version);
        }
    }
}

struct vector imports_readable(const struct query *query)
{
    struct vector versions = {0};
    struct dict seen = {0};
    if (query->imports != NULL && query->imports->is_known) {
        return query->imports->versions;
    }
    EACH_HASHED(const struct context, context, query->catalog->contexts) {
        task_step(query->task, HASH_COUNT(context->entries));
        EACH_HASHED(const struct entry, entry, context->entries) {
            if (entry->reference_count > 0 && may_see_entry(query, entry)) {
                add_references(query, entry, &seen, &versions);
            }
        }
    }
    for (int i = 0; i < versions.count; i++) {
        add_references(query, ((const struct version *)versions.items[i])->entry, &seen, &versions);
    }
    if (query->imports != NULL) {
        *query->imports = (struct readable_imports){true, versions};
    }
    return versions;
}

void imports_authorize(const struct query *query, const char *subject,
                       const struct version *version)
{
    if (version != NULL && !query_may_see(query, subject)) {
        EACH_IN(const struct version, readable, imports_readable(query)) {
            if (readable == version) {
                return;
            }
        }
    }
    query_authorize(query, ACL_DESCRIBE, subject);
}
