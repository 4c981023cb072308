/* The schemas of a manifest, and the compatibility levels of their subjects. */
#include <stdlib.h>

#include "client/provision/apply.h"
#include "client/provision/manifest_schemas.h"
#include "client/schemas/remote_registry.h"

struct step {
    struct apply *apply;
    const struct manifest_schema *schema;
    int32_t *versions;   /* in the registry, for each entry that was handled; 0: not registered */
    const char *subject; /* quoted */
};

static const struct doc *call(struct task *task, const struct step *step, const char *method,
                              const char *path, const struct doc *body)
{
    return step->apply->registry.call(task, step->apply->registry.context, method, path, body);
}

static int32_t *version_of(const struct step *step, const struct manifest_schema *schema)
{
    return &step->versions[schema - step->apply->manifest->schemas.items];
}

/* 0 for a null response. */
static int32_t version_in(struct task *task, const struct doc *response)
{
    int64_t version = 0;
    doc_to_integer(doc_get(task, response, "version"), 1, INT32_MAX, &version);
    return (int32_t)version;
}

static int32_t find_version(struct task *task, const struct step *step, const char *subject,
                            int32_t version)
{
    const char *path = task_format(task, "/subjects/%s/versions/%s", remote_quote(task, subject),
                                   version < 0 ? "latest" : task_format(task, "%d", version));
    return version_in(task, registry_find(task, step->apply->registry, path, NULL));
}

/* Null if it refers to an entry that is not registered. */
static const struct doc *body_of(struct task *task, const struct step *step)
{
    struct doc *body = doc_object(task);
    struct doc *references = doc_array(task);
    EACH(reference, step->schema->references) {
        int32_t version = reference->target != NULL && reference->version < 0
                              ? *version_of(step, reference->target)
                              : find_version(task, step, reference->subject, reference->version);
        if (version == 0 && reference->target != NULL) {
            return NULL;
        }
        if (version == 0) {
            task_reject(task, "Neither the file nor the registry has the referenced version of %s.",
                        reference->subject);
        }
        struct doc *item = doc_object(task);
        doc_set_text(task, item, "name", reference->name);
        doc_set_text(task, item, "subject", reference->subject);
        doc_set_integer(task, item, "version", version);
        doc_push(task, references, item);
    }
    doc_set_text(task, body, "schema", step->schema->text);
    doc_set_text(task, body, "schemaType", schema_type_names[step->schema->type]);
    doc_set(task, body, "references", references);
    return body;
}

static const char *level_of(struct task *task, const struct step *step, const char *query)
{
    const char *path = task_format(task, "/config/%s%s", step->subject, query);
    return doc_get_text(task, registry_find(task, step->apply->registry, path, NULL),
                        "compatibilityLevel");
}

static void apply_level(struct task *task, const struct step *step, bool has_versions)
{
    const struct manifest_schema *schema = step->schema;
    const char *level = level_of(task, step, "");
    if (same_text(level, schema->compatibility)) {
        return;
    }
    if (step->apply->only_creates && (has_versions || level != NULL)) {
        apply_report(step->apply, APPLY_DIFFERENCE, schema->place,
                     "subject %s is declared with compatibility=%s instead of %s", schema->subject,
                     schema->compatibility, level != NULL ? level : "the default");
        return;
    }
    if (!step->apply->is_check) {
        struct doc *body = doc_object(task);
        doc_set_text(task, body, "compatibility", schema->compatibility);
        call(task, step, "PUT", task_format(task, "/config/%s", step->subject), body);
    }
    apply_report(step->apply, APPLY_CHANGE, schema->place, "give subject %s the compatibility %s",
                 schema->subject, schema->compatibility);
}

static void check_against_previous(struct task *task, const struct manifest_schema *schema,
                                   const char *level)
{
    const struct schema *old = manifest_parse_schema(task, schema - 1);
    const struct schema *next = manifest_parse_schema(task, schema);
    struct comparison checks[] = {{task, "new", "old"}, {task, "old", "new"}};
    if (old == NULL || next == NULL || level == NULL || same_text(level, "NONE")) {
        return;
    }
    if (!text_starts_with(level, "FORWARD")) {
        schema_compare(&checks[0], next, old);
    }
    if (!text_starts_with(level, "BACKWARD")) {
        schema_compare(&checks[1], old, next);
    }
    EACH_OF(check, checks, 2) {
        EACH_IN(const struct finding, finding, check->findings) {
            task_reject(task, "It is not %s compatible with %s: %s", level, schema[-1].place,
                        finding->description);
        }
    }
}

/* The registry can judge a schema only by the versions and the level that it has now. */
static void check_compatibility(struct task *task, const struct step *step, const struct doc *body)
{
    const struct manifest_schema *schema = step->schema;
    const char *declared = schema[1 - schema->version].compatibility;
    const char *level = level_of(task, step, "?defaultToGlobal=true");
    bool follows_new = schema->version > 1 && *version_of(step, schema - 1) == 0;
    if (body == NULL || follows_new || (declared != NULL && !same_text(declared, level))) {
        if (schema->version > 1) {
            check_against_previous(task, schema, declared != NULL ? declared : level);
        }
        return;
    }
    const struct doc *result = registry_find(
        task, step->apply->registry,
        task_format(task, "/compatibility/subjects/%s/versions?verbose=true", step->subject), body);
    if (result == NULL || doc_is_true(doc_get(task, result, "is_compatible"))) {
        return;
    }
    /* Another node that applies the file may have registered it meanwhile, and later versions. */
    const char *path = task_format(task, "/subjects/%s", step->subject);
    if (registry_find(task, step->apply->registry, path, body) == NULL) {
        struct vector messages = doc_items(doc_get(task, result, "messages"), DOC_ARRAY);
        const struct doc *first = messages.count > 0 ? messages.items[0] : NULL;
        task_reject(task, "The registry finds it incompatible. %s",
                    doc_is(first, DOC_STRING) ? first->text : "");
    }
}

/* At a start, a version is missing only if it continues the registry's history. The latest version
 * is read first, so that another node's registration is not taken for a difference. */
static void apply_schema(struct task *task, void *context)
{
    struct step *step = context;
    struct apply *apply = step->apply;
    const struct manifest_schema *schema = step->schema;
    int32_t *version = version_of(step, schema);
    int32_t latest = find_version(task, step, schema->subject, -1);
    step->subject = remote_quote(task, schema->subject);
    if (schema->version == 1 && schema->compatibility != NULL) {
        apply_level(task, step, latest > 0);
    }
    const char *path = task_format(task, "/subjects/%s", step->subject);
    const struct doc *body = body_of(task, step);
    *version =
        body != NULL ? version_in(task, registry_find(task, apply->registry, path, body)) : 0;
    if (*version > 0) {
        return;
    }
    bool continues = latest == (schema->version > 1 ? *version_of(step, schema - 1) : 0);
    if (apply->only_creates && (!continues || (body == NULL && !apply->is_check))) {
        apply_report(apply, APPLY_DIFFERENCE, schema->place,
                     "subject %s, or one that it refers to, has another schema", schema->subject);
        return;
    }
    if (apply->is_check) {
        check_compatibility(task, step, body);
    } else if (body == NULL) {
        task_reject(task, "A schema that it refers to is not registered.");
    } else {
        call(task, step, "POST", task_format(task, "%s/versions", path), body);
        *version = version_in(task, call(task, step, "POST", path, body));
    }
    apply_report(apply, APPLY_CHANGE, schema->place, "register a schema for %s", schema->subject);
}

/* It ends at the first failure, because later entries may build on that one. */
void apply_schemas(struct apply *apply)
{
    const struct manifest *manifest = apply->manifest;
    struct step step = {apply,
                        .versions = ARRAY_NEW(apply->arena, manifest->schemas.count, int32_t)};
    bool is_done = !apply->is_cut_off;
    for (int32_t i = 0; i < manifest->schema_order.count && is_done; i++) {
        struct task task;
        task_init(&task);
        step.schema = &manifest->schemas.items[manifest->schema_order.items[i]];
        is_done = task_try(&task, apply_schema, &step);
        if (!is_done) {
            failure_set(client_last_failure(apply->client),
                        task.code == REMOTE_UNREACHABLE ? KAFKA_NETWORK_EXCEPTION
                                                        : FAILURE_ARGUMENT,
                        "%s", task.message);
            apply_outcome(apply, false, step.schema->place, "register a schema for %s",
                          step.schema->subject);
        }
        task_free(&task);
    }
}
