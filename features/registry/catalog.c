/* Hash tables of subjects, contexts and ids. */
#include "features/registry/catalog.h"

#include <assert.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "base/sorted.h"
#include "features/registry/names.h"

_Static_assert(sizeof(struct identity) == 20, "a hash key has no padding");

struct subject *catalog_subject(const struct catalog *catalog, const char *name)
{
    struct subject *subject;
    HASH_FIND_STR(catalog->subjects, name, subject);
    return subject;
}

struct context *catalog_context(const struct catalog *catalog, const char *prefix)
{
    struct context *context;
    HASH_FIND_STR(catalog->contexts, prefix, context);
    return context;
}

struct vector catalog_versions(const struct subject *subject)
{
    return subject != NULL ? subject->versions : (struct vector){0};
}

/* The count of versions up to the number. */
static int rank_of(struct vector versions, int32_t number)
{
    return LOWER_BOUND(i, versions.count,
                       ((const struct version *)versions.items[i])->number <= number);
}

struct version *catalog_version(const struct subject *subject, int32_t number,
                                bool includes_deleted)
{
    struct vector versions = catalog_versions(subject);
    for (int i = number == VERSION_LATEST ? versions.count : rank_of(versions, number); i-- > 0;) {
        assert(versions.items != NULL);
        struct version *version = versions.items[i];
        if (includes_deleted || !version->is_deleted) {
            return number == VERSION_LATEST || number == version->number ? version : NULL;
        }
    }
    return NULL;
}

struct entry *catalog_entry(const struct context *context, int32_t id)
{
    struct entry *entry = NULL;
    if (context != NULL) {
        HASH_FIND(hh, context->entries, &id, sizeof id, entry);
    }
    return entry;
}

struct entry *catalog_entry_like(const struct context *context, struct identity identity)
{
    struct entry *entry = NULL;
    if (context != NULL) {
        HASH_FIND(by_identity, context->identities, &identity, sizeof identity, entry);
    }
    return entry;
}

struct entry *catalog_entry_of_guid(const struct context *context, struct uuid guid)
{
    struct entry *entry = NULL;
    if (context != NULL) {
        HASH_FIND(by_guid, context->guids, &guid, sizeof guid, entry);
    }
    return entry;
}

struct vector catalog_uses(struct task *task, const struct entry *entry, bool includes_deleted)
{
    struct vector versions = {0};
    assert(!list_is_empty(&entry->versions));
    LIST_EACH(const struct version, version, &entry->versions, link) {
        if (includes_deleted || !version->is_deleted) {
            vector_add(task, &versions, version);
        }
    }
    return versions;
}

struct content catalog_content(struct task *task, const struct entry *entry)
{
    struct content content = content_read(
        task, entry->extras != NULL ? doc_parse(task, view_text(entry->extras), 0) : NULL);
    assert(doc_items(content.references, DOC_ARRAY).count == entry->reference_count);
    content.type = entry->identity.type;
    content.text = entry->text;
    return content;
}

struct vector catalog_referrers(struct task *task, const struct catalog *catalog,
                                const struct version *version, bool includes_deleted)
{
    struct vector entries = {0};
    EACH_HASHED(const struct context, context, catalog->contexts) {
        EACH_HASHED(const struct entry, entry, context->entries) {
            bool refers = false;
            for (int i = 0; i < entry->reference_count; i++) {
                refers |= entry->references[i].version == version->number &&
                          same_text(entry->references[i].subject, version->subject->name);
            }
            if (refers && catalog_uses(task, entry, includes_deleted).count > 0) {
                vector_add(task, &entries, entry);
            }
        }
    }
    return entries;
}

struct context *catalog_add_context(struct catalog *catalog, const char *prefix)
{
    struct context *context = catalog_context(catalog, prefix);
    assert(*name_local(prefix) == 0);
    if (context == NULL) {
        context = memory_new_zero(1, sizeof *context);
        context->prefix = memory_copy_text(prefix);
        HASH_ADD_KEYPTR(hh, catalog->contexts, context->prefix, strlen(prefix), context);
    }
    return context;
}

struct entry *catalog_add_entry(struct task *task, struct context *context, int32_t id,
                                const struct content *content, const struct uuid *guid)
{
    struct vector listed = doc_items(content->references, DOC_ARRAY);
    struct reference *references = task_take(task, (size_t)listed.count, sizeof *references);
    struct identity identity = {content_digest(task, content), content->type};
    struct uuid chosen = guid != NULL                    ? *guid
                         : content_has_contract(content) ? content_guid(task, content)
                                                         : identity.digest;
    struct doc *object = doc_object(task);
    assert(catalog_entry(context, id) == NULL);
    doc_set(task, object, "references", content->references);
    doc_set(task, object, "metadata", content->metadata);
    doc_set(task, object, "ruleSet", content->rule_set);
    const char *extras = object->items.count > 0 ? doc_print(task, object, 0) : NULL;
    for (int i = 0; i < listed.count; i++) {
        references[i].subject = task_format(
            task, "%s",
            name_qualify(task, context->prefix, doc_get_text(task, listed.items[i], "subject")));
        references[i].version = member_number(task, listed.items[i], "version", 0);
    }
    /* The task cannot fail from here on. */
    struct entry *entry = memory_new(sizeof *entry + (size_t)listed.count * sizeof *references);
    *entry = (struct entry){id,
                            identity,
                            chosen,
                            memory_copy_text(content->text),
                            extras != NULL ? memory_copy_text(extras) : NULL,
                            (struct reference *)(entry + 1),
                            listed.count,
                            context};
    for (int i = 0; i < listed.count; i++) {
        entry->references[i] =
            (struct reference){memory_copy_text(references[i].subject), references[i].version};
    }
    list_init(&entry->versions);
    HASH_ADD(hh, context->entries, id, sizeof id, entry);
    HASH_ADD(by_identity, context->identities, identity, sizeof identity, entry);
    HASH_ADD(by_guid, context->guids, guid, sizeof entry->guid, entry);
    return entry;
}

static void drop_entry_if_unused(struct entry *entry)
{
    if (entry == NULL || !list_is_empty(&entry->versions)) {
        return;
    }
    struct context *context = entry->context;
    assert(context->entries != NULL && context->identities != NULL && context->guids != NULL);
    HASH_DELETE(hh, context->entries, entry);
    HASH_DELETE(by_identity, context->identities, entry);
    HASH_DELETE(by_guid, context->guids, entry);
    for (int i = 0; i < entry->reference_count; i++) {
        free(entry->references[i].subject);
    }
    free(entry->text);
    free(entry->extras);
    free(entry);
}

static struct subject *add_subject(struct catalog *catalog, const char *name)
{
    struct subject *subject = catalog_subject(catalog, name);
    if (subject == NULL) {
        subject = memory_new_zero(1, sizeof *subject);
        subject->name = memory_copy_text(name);
        HASH_ADD_KEYPTR(hh, catalog->subjects, subject->name, strlen(name), subject);
    }
    return subject;
}

static void free_version(struct version *version)
{
    list_remove(&version->link);
    drop_entry_if_unused(version->entry);
    free(version);
}

static void free_subject(struct subject *subject)
{
    EACH_IN(struct version, version, subject->versions) {
        free_version(version);
    }
    free(subject->settings[SETTING_CONFIG]);
    free(subject->settings[SETTING_MODE]);
    free(subject->versions.items);
    free(subject->name);
    free(subject);
}

static void drop_subject_if_unused(struct catalog *catalog, struct subject *subject)
{
    assert(catalog->subjects != NULL);
    if (subject->versions.count == 0 && subject->settings[SETTING_CONFIG] == NULL &&
        subject->settings[SETTING_MODE] == NULL) {
        HASH_DELETE(hh, catalog->subjects, subject);
        free_subject(subject);
    }
}

struct version *catalog_put_version(struct catalog *catalog, const char *name, int32_t number,
                                    struct entry *entry, bool is_deleted)
{
    assert(number > 0);
    struct subject *subject = add_subject(catalog, name);
    struct vector *versions = &subject->versions;
    struct version *replaced = catalog_version(subject, number, true);
    struct version *version = memory_new(sizeof *version);
    int rank = rank_of(*versions, number);
    *version = (struct version){{0}, number, is_deleted, subject, entry};
    list_push_back(&entry->versions, &version->link);
    if (replaced != NULL) {
        assert(rank > 0 && versions->items[rank - 1] == replaced);
        versions->items[rank - 1] = version;
        free_version(replaced);
        return version;
    }
    versions->items = memory_resize(versions->items, (size_t)versions->count + 2, sizeof(void *));
    memmove(&versions->items[rank + 1], &versions->items[rank],
            (size_t)(versions->count - rank) * sizeof(void *));
    versions->items[rank] = version;
    versions->items[++versions->count] = NULL;
    return version;
}

void catalog_remove_version(struct catalog *catalog, struct version *version)
{
    struct subject *subject = version->subject;
    struct vector *versions = &subject->versions;
    int at = rank_of(*versions, version->number) - 1;
    assert(at >= 0 && versions->items[at] == version);
    memmove(&versions->items[at], &versions->items[at + 1],
            (size_t)(versions->count-- - at) * sizeof(void *));
    free_version(version);
    drop_subject_if_unused(catalog, subject);
}

void catalog_set(struct catalog *catalog, const char *name, enum setting setting, const char *text)
{
    struct subject *subject = add_subject(catalog, name);
    assert(setting < SETTING_COUNT);
    free(subject->settings[setting]);
    subject->settings[setting] = text != NULL ? memory_copy_text(text) : NULL;
    drop_subject_if_unused(catalog, subject);
}

void catalog_clear(struct catalog *catalog)
{
    struct subject *subject = catalog->subjects;
    struct context *context = catalog->contexts;
    HASH_CLEAR(hh, catalog->subjects);
    HASH_CLEAR(hh, catalog->contexts);
    for (struct subject *next; subject != NULL; subject = next) {
        next = subject->hh.next;
        free_subject(subject);
    }
    for (struct context *next; context != NULL; context = next) {
        next = context->hh.next;
        assert(context->entries == NULL);
        free(context->prefix);
        free(context);
    }
}
