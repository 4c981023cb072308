/* An entity's key is a letter for its type, and its path without a leading dot. */
#include "features/registry/tagging.h"

#include <assert.h>
#include <strings.h>

struct edit {
    struct task *task;
    struct dict entities;
    struct dict touched;
    struct vector changed;
};

static bool has_tag(struct task *task, struct vector tags, const char *tag)
{
    task_step(task, (size_t)tags.count);
    return tags.count > 0 && word_index((const char *const *)tags.items, tag) >= 0;
}

const struct doc *tagging_find(struct task *task, const struct schema *schema, struct vector wanted)
{
    struct doc *list = doc_array(task);
    assert(wanted.count > 0);
    EACH_IN(const struct schema_entity, entity, schema_entities(task, schema)) {
        struct doc *tags = doc_array(task);
        bool is_wanted = false;
        EACH_IN(const char, tag, entity->tags) {
            is_wanted |= has_tag(task, wanted, "*") || has_tag(task, wanted, tag);
            doc_push(task, tags, doc_string(task, tag));
        }
        if (is_wanted) {
            struct doc *item = vector_add(task, &list->items, doc_object(task));
            struct doc *place = doc_object(task);
            doc_set_text(task, place, "entityPath", entity->path);
            doc_set_text(task, place, "entityType", entity->is_field ? "sr_field" : "sr_record");
            doc_set(task, item, "schemaEntity", place);
            doc_set(task, item, "tags", tags);
        }
    }
    return list;
}

static const char *key_of(struct task *task, bool is_field, const char *path)
{
    return task_format(task, "%c%s", is_field ? 'f' : 'r', path + (*path == '.'));
}

/* False if the schema has no such entity. */
static bool change(struct edit *edit, const char *key, const char *tag, bool adds)
{
    struct task *task = edit->task;
    struct schema_entity *entity = dict_get(task, &edit->entities, key);
    struct vector tags = {0};
    assert(tag != NULL);
    if (entity == NULL || has_tag(task, entity->tags, tag) == adds) {
        return entity != NULL;
    }
    EACH_IN(const char, other, entity->tags) {
        if (!same_text(other, tag)) {
            vector_add(task, &tags, other);
        }
    }
    if (adds) {
        vector_add(task, &tags, tag);
    }
    entity->tags = tags;
    if (dict_add(task, &edit->touched, key, entity)) {
        vector_add(task, &edit->changed, entity);
    }
    return true;
}

static void change_listed(struct edit *edit, struct vector items, bool adds)
{
    struct task *task = edit->task;
    EACH_IN(const struct doc, item, items) {
        const struct doc *place = doc_get(task, item, "schemaEntity");
        const struct doc *tags = doc_get(task, item, "tags");
        const char *path = doc_get_text(task, place, "entityPath");
        const char *type = doc_get_text(task, place, "entityType");
        if (path == NULL || type == NULL || !doc_is(tags, DOC_ARRAY)) {
            task_reject(task,
                        "A change of tags needs an entityPath, an entityType and a list of tags");
        }
        EACH_IN(const struct doc, tag, tags->items) {
            if (tag->kind != DOC_STRING) {
                task_reject(task, "A tag must be a string");
            }
            if (!change(edit, key_of(task, strcasecmp(type, "sr_field") == 0, path), tag->text,
                        adds)) {
                task_reject(task, "The schema has no %.20s at the path '%.200s'", type, path);
            }
        }
    }
}

const char *tagging_apply(struct task *task, const struct schema *schema,
                          const struct schema *previous, const struct doc *request)
{
    struct vector added = doc_items(doc_get(task, request, "schemaTagsToAdd"), DOC_ARRAY);
    struct vector removed = doc_items(doc_get(task, request, "schemaTagsToRemove"), DOC_ARRAY);
    struct edit edit = {task};
    if (previous == NULL && added.count + removed.count == 0) {
        return NULL;
    }
    EACH_IN(const struct schema_entity, entity, schema_entities(task, schema)) {
        dict_add(task, &edit.entities, key_of(task, entity->is_field, entity->path), entity);
    }
    EACH_IN(const struct schema_entity, old,
            previous != NULL ? schema_entities(task, previous) : (struct vector){0}) {
        EACH_IN(const char, tag, old->tags) {
            change(&edit, key_of(task, old->is_field, old->path), tag, true);
        }
    }
    change_listed(&edit, added, true);
    change_listed(&edit, removed, false);
    EACH_IN(const struct schema_entity, entity, edit.changed) {
        schema_store_tags(task, schema, entity);
    }
    return schema_text(task, schema, SCHEMA_CANONICAL);
}
