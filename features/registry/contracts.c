/* Merging: properties and tags by key, rules by name, and sensitive names as a set. */
#include "features/registry/contracts.h"

#include <assert.h>

#include "features/registry/query.h"

void contracts_check_rules(struct task *task, const struct doc *rule_set)
{
    const char *const *lists = content_rule_lists;
    static const char *const migrations[] = {"UPGRADE", "DOWNGRADE", "UPDOWN", NULL};
    static const char *const accesses[] = {"WRITE", "READ", "WRITEREAD", NULL};
    for (int i = 0; lists[i] != NULL; i++) {
        const char *const *modes = i == 0 ? migrations : accesses;
        struct dict names = {0};
        EACH_IN(const struct doc, rule, doc_items(doc_get(task, rule_set, lists[i]), DOC_ARRAY)) {
            const char *name = doc_get_text(task, rule, "name");
            const char *mode = doc_get_text(task, rule, "mode");
            if (name == NULL || *name == 0 || !dict_add(task, &names, name, rule)) {
                task_fail(task, REGISTRY_INVALID_RULES, "Each rule in %s needs a name of its own",
                          lists[i]);
            }
            if (mode != NULL && word_index(modes, mode) < 0) {
                task_fail(task, REGISTRY_INVALID_RULES,
                          "The rule '%s' in %s needs the mode %s, %s or %s", name, lists[i],
                          modes[0], modes[1], modes[2]);
            }
        }
    }
}

static const char *key_of(struct task *task, const struct doc *item)
{
    const char *name = doc_get_text(task, item, "name");
    return name != NULL ? name : doc_print(task, item, 0);
}

static void merge_lists(struct task *task, const struct doc *below, const struct doc *above,
                        struct doc *merged)
{
    struct dict replaced = {0};
    assert(below->kind == DOC_ARRAY && above->kind == DOC_ARRAY);
    EACH_IN(const struct doc, item, above->items) {
        dict_add(task, &replaced, key_of(task, item), item);
    }
    EACH_IN(const struct doc, item, below->items) {
        if (dict_get(task, &replaced, key_of(task, item)) == NULL) {
            doc_push(task, merged, item);
        }
    }
    EACH_IN(const struct doc, item, above->items) {
        doc_push(task, merged, item);
    }
}

static const struct doc *merge(struct task *task, const struct doc *below, const struct doc *above,
                               int levels)
{
    if (above == NULL || above->kind == DOC_NULL) {
        return below;
    }
    if (levels == 0 || above->text != NULL || !doc_is(below, above->kind)) {
        return above;
    }
    struct doc *merged = doc_new(task, above->kind, NULL);
    if (above->kind == DOC_ARRAY) {
        merge_lists(task, below, above, merged);
    }
    for (int i = 0; i < 2; i++) {
        EACH_IN(const struct doc_member, member, doc_items(i == 0 ? below : above, DOC_OBJECT)) {
            doc_set(task, merged, member->name,
                    merge(task, doc_get(task, merged, member->name), member->value, levels - 1));
        }
    }
    return merged;
}

void contracts_inherit(struct task *task, struct content *content, const struct content *previous,
                       const struct doc *config)
{
    const struct doc *metadata = content->metadata != NULL ? content->metadata : previous->metadata;
    const struct doc *rules = content->rule_set != NULL ? content->rule_set : previous->rule_set;
    metadata = merge(task, doc_get(task, config, "defaultMetadata"), metadata, 2);
    rules = merge(task, doc_get(task, config, "defaultRuleSet"), rules, 2);
    content->metadata = merge(task, metadata, doc_get(task, config, "overrideMetadata"), 2);
    content->rule_set = merge(task, rules, doc_get(task, config, "overrideRuleSet"), 2);
}

const char *contracts_property(struct task *task, const struct content *content, const char *name)
{
    const struct doc *value =
        doc_get_present(task, doc_get(task, content->metadata, "properties"), name);
    return value != NULL ? value->text : NULL;
}

const struct doc *contracts_edit_rules(struct task *task, const struct doc *rule_set,
                                       const struct doc *merged, const struct doc *removed)
{
    struct doc *result = doc_object(task);
    struct dict names = {0};
    EACH_IN(const struct doc, name, doc_items(removed, DOC_ARRAY)) {
        dict_add(task, &names, name->text != NULL ? name->text : "", name);
    }
    EACH_IN(const struct doc_member, member,
            doc_items(merge(task, rule_set, merged, 2), DOC_OBJECT)) {
        struct doc *kept = doc_array(task);
        EACH_IN(const struct doc, rule, doc_items(member->value, DOC_ARRAY)) {
            if (dict_get(task, &names, key_of(task, rule)) == NULL) {
                doc_push(task, kept, rule);
            }
        }
        doc_set(task, result, member->name,
                member->value->kind == DOC_ARRAY ? kept : member->value);
    }
    return rule_set != NULL || result->items.count > 0 ? result : NULL;
}

void contracts_set_version(struct task *task, struct content *content, int32_t version)
{
    struct doc *metadata = doc_without(task, content->metadata, "properties");
    struct doc *properties =
        doc_without(task, doc_get(task, content->metadata, "properties"), CONTRACT_VERSION);
    assert(version >= 0);
    doc_set_text(task, properties, CONTRACT_VERSION,
                 version > 0 ? task_format(task, "%d", version) : NULL);
    doc_set(task, metadata, "properties", properties);
    content->metadata = metadata;
}

static struct vector reserved_names(struct task *task, const struct content *content)
{
    const char *at = contracts_property(task, content, "confluent:reserved");
    struct vector names = {0};
    for (; at != NULL && *(at += strspn(at, ", ")) != 0; at += strcspn(at, ", ")) {
        vector_add(task, &names, task_copy(task, at, strcspn(at, ", ")));
    }
    return names;
}

void contracts_check_reserved(struct task *task, const struct content *content,
                              const struct schema *schema, const struct content *previous,
                              struct doc *messages)
{
    struct dict reserved = {0};
    assert(content->type == schema->type);
    EACH_IN(const char, name, reserved_names(task, content)) {
        if (dict_add(task, &reserved, name, name) && schema_has_field(task, schema, name)) {
            doc_push(
                task, messages,
                doc_string(task, task_format(task, "A field conflicts with the reserved field %s.",
                                             name)));
        }
    }
    EACH_IN(const char, name, reserved_names(task, previous)) {
        if (dict_add(task, &reserved, name, name)) {
            doc_push(task, messages,
                     doc_string(task,
                                task_format(task, "The metadata has the reserved field %s removed.",
                                            name)));
        }
    }
}
