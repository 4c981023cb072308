/* The entries of one subject are its versions, in the order of the files. */
#include "client/provision/manifest_schemas.h"

#include <string.h>

#include "base/sorted.h"

enum { MAX_REFERENCE_DEPTH = 100 };

static int compare_schemas(const void *left, const void *right)
{
    const struct manifest_schema *a = left;
    const struct manifest_schema *b = right;
    int order = strcmp(a->subject, b->subject);
    return order != 0 ? order : a->position - b->position;
}

/* The subject's last entry, or null. */
static struct manifest_schema *last_of(const struct manifest *manifest, const char *subject)
{
    struct manifest_schema *all = manifest->schemas.items;
    int32_t low = LOWER_BOUND(i, manifest->schemas.count, strcmp(all[i].subject, subject) <= 0);
    return low > 0 && strcmp(all[low - 1].subject, subject) == 0 ? &all[low - 1] : NULL;
}

static void order_through(struct manifest *manifest, struct manifest_schema *last, int depth)
{
    struct manifest_schema *first = last;
    while (first->version > 1 && first[-1].order != SCHEMA_ORDERED) {
        first--;
    }
    for (struct manifest_schema *at = first; at <= last && at->order != SCHEMA_ORDERED; at++) {
        if (manifest->error != NULL || at->order == SCHEMA_ORDERING ||
            depth > MAX_REFERENCE_DEPTH) {
            manifest_fail(manifest, at->place,
                          "the references of %s form a cycle, or a chain of more than %d",
                          at->subject, MAX_REFERENCE_DEPTH);
            return;
        }
        at->order = SCHEMA_ORDERING;
        EACH(reference, at->references) {
            struct manifest_schema *latest = last_of(manifest, reference->subject);
            if (latest != NULL && reference->version <= latest->version) {
                reference->target = reference->version < 0
                                        ? latest
                                        : latest - (latest->version - reference->version);
                order_through(manifest, reference->target, depth + 1);
            }
        }
        at->order = SCHEMA_ORDERED;
        ints_add(manifest->arena, &manifest->schema_order, (int32_t)(at - manifest->schemas.items));
    }
}

/* A numbered version is the registry's, whose history may differ from the file's. */
static bool add_imports(struct task *task, const struct manifest_schema *schema, struct dict *seen,
                        struct vector *imports)
{
    bool is_known = true;
    task_enter(task);
    EACH(reference, schema->references) {
        is_known = is_known && reference->target != NULL && reference->version < 0;
        if (is_known && dict_add(task, seen, reference->name, reference)) {
            is_known = add_imports(task, reference->target, seen, imports);
            *VECTOR_NEW(task, imports, struct schema_import) =
                (struct schema_import){reference->name, reference->target->text};
        }
    }
    task_leave(task);
    return is_known;
}

const struct schema *manifest_parse_schema(struct task *task, const struct manifest_schema *schema)
{
    struct schema_source source = {schema->text};
    struct dict seen = {0};
    return add_imports(task, schema, &seen, &source.imports)
               ? schema_parse(task, schema->type, &source)
               : NULL;
}

static void parse(struct task *task, void *schema)
{
    manifest_parse_schema(task, schema);
}

/* The first entry of a subject gets its compatibility level. */
static void number_versions(struct manifest *manifest)
{
    struct manifest_schema *first = manifest->schemas.items;
    EACH(schema, manifest->schemas) {
        first = strcmp(first->subject, schema->subject) == 0 ? first : schema;
        schema->version = (int32_t)(schema - first) + 1;
        if (first->compatibility == NULL) {
            first->compatibility = schema->compatibility;
        } else if (schema->compatibility != NULL && schema->compatibility != first->compatibility) {
            manifest_fail(manifest, schema->place, "%s already has the compatibility %s",
                          schema->subject, first->compatibility);
        }
    }
}

void manifest_check_schemas(struct manifest *manifest)
{
    /* The order of the files decides the ids on a new cluster, so it is kept where it can be. */
    int32_t *by_position = ARRAY_NEW(manifest->arena, manifest->schemas.count, int32_t);
    ARRAY_SORT(manifest->schemas, compare_schemas);
    number_versions(manifest);
    EACH(schema, manifest->schemas) {
        by_position[schema->position] = (int32_t)(schema - manifest->schemas.items);
    }
    for (int32_t i = 0; i < manifest->schemas.count && manifest->error == NULL; i++) {
        order_through(manifest, &manifest->schemas.items[by_position[i]], 0);
    }
    for (int32_t i = 0; i < manifest->schema_order.count && manifest->error == NULL; i++) {
        struct manifest_schema *schema = &manifest->schemas.items[manifest->schema_order.items[i]];
        struct task task;
        task_init(&task);
        if (!task_try(&task, parse, schema)) {
            manifest_fail(manifest, schema->place, "the schema is invalid for the \"type\" %s: %s",
                          schema_type_names[schema->type], task.message);
        }
        task_free(&task);
    }
}
