/* Stored versions are parsed one at a time in a scope, so memory does not grow with their count. */
#include "features/registry/candidate.h"

#include <assert.h>
#include <stdio.h>

#include "schema/respelling.h"
#include "features/registry/contracts.h"
#include "features/registry/imports.h"
#include "features/registry/resolve.h"
#include "features/registry/settings.h"
#include "features/registry/tagging.h"

/* The work on one stored version. */
struct probe {
    const struct candidate *candidate;
    const struct version *version;
    enum schema_form form;
    struct uuid digest; /* of the candidate in that form, without CONTRACT_VERSION */
    bool is_hit;
    bool is_respelled; /* no hit, but another registry may have stored the candidate as this */
};

static int order_references(const void *a, const void *b)
{
    const struct doc_member *first = ((const struct doc *)a)->items.items[0];
    const struct doc_member *second = ((const struct doc *)b)->items.items[0];
    assert(same_text(first->name, "name"));
    return strcmp(first->value->text, second->value->text);
}

static const struct doc *reference_doc(struct task *task, const struct doc *given, int32_t version)
{
    struct doc *reference = doc_object(task);
    doc_set(task, reference, "name", doc_get(task, given, "name"));
    doc_set(task, reference, "subject", doc_get(task, given, "subject"));
    doc_set_integer(task, reference, "version", version);
    return reference;
}

static const struct doc *normal_references(struct task *task, const struct doc *given)
{
    struct doc *list = doc_array(task);
    struct dict seen = {0};
    EACH_IN(const struct doc, item, doc_items(given, DOC_ARRAY)) {
        if (dict_add(task, &seen, doc_get_text(task, item, "name"), item)) {
            doc_push(task, list,
                     reference_doc(task, item, member_number(task, item, "version", 0)));
        }
    }
    list->items = vector_sorted(task, list->items, order_references);
    return given != NULL ? list : NULL;
}

/* Replaces version -1 with the latest. */
static const struct doc *pin_references(const struct candidate *candidate)
{
    const struct query *query = candidate->query;
    struct task *task = query->task;
    struct doc *list = doc_array(task);
    EACH_IN(const struct doc, item, doc_items(candidate->content.references, DOC_ARRAY)) {
        const char *subject =
            name_qualify(task, candidate->context, doc_get_text(task, item, "subject"));
        int32_t number = member_number(task, item, "version", 0);
        const struct version *version = catalog_version(catalog_subject(query->catalog, subject),
                                                        number, number != VERSION_LATEST);
        imports_authorize(query, subject, version);
        if (version == NULL) {
            task_reject(task, "The reference to version %d of subject '%s' is not found", number,
                        subject);
        }
        doc_push(task, list, reference_doc(task, item, version->number));
    }
    return list->items.count > 0 ? list : NULL;
}

static struct content in_form(struct task *task, struct content content,
                              const struct schema *schema, enum schema_form form)
{
    assert(form != SCHEMA_SERIALIZED && content.type == schema->type);
    content.text = schema_text(task, schema, form);
    content.references = form == SCHEMA_NORMALIZED ? normal_references(task, content.references)
                         : form == SCHEMA_RESOLVED ? NULL
                                                   : content.references;
    return content;
}

static struct content latest_content(const struct candidate *candidate)
{
    const struct version *latest = catalog_version(candidate->subject, VERSION_LATEST, false);
    return latest != NULL ? catalog_content(candidate->query->task, latest->entry)
                          : (struct content){0};
}

static void apply_tags(struct candidate *candidate)
{
    const struct query *query = candidate->query;
    struct task *task = query->task;
    const struct version *latest = catalog_version(candidate->subject, VERSION_LATEST, false);
    bool propagates =
        latest != NULL && doc_is_true(doc_get(task, query->body, "propagateSchemaTags"));
    const char *text = tagging_apply(
        task, candidate->schema,
        propagates ? resolve_entry(task, query->catalog, latest->entry) : NULL, query->body);
    if (text != NULL) {
        candidate->content.text = text;
        candidate->schema = resolve_content(task, query->catalog, candidate->context,
                                            &candidate->content, CHECK_NOTHING);
    }
}

bool candidate_has_text(const struct query *query)
{
    const char *text = content_read(query->task, query->body).text;
    return text[strspn(text, " \t\r\n")] != 0;
}

struct candidate candidate_read(const struct query *query)
{
    struct task *task = query->task;
    struct candidate candidate = {query, catalog_subject(query->catalog, query->subject),
                                  settings_config(query), name_context(task, query->subject),
                                  content_read(task, query->body)};
    struct content *content = &candidate.content;
    if (!candidate_has_text(query)) {
        struct content latest = latest_content(&candidate);
        if (latest.text == NULL) {
            task_reject(task, "Empty schema");
        }
        *content = (struct content){latest.type, latest.text, latest.references, content->metadata,
                                    content->rule_set};
    }
    candidate.normalizes =
        query_flag(query, "normalize") || doc_is_true(doc_get(task, candidate.config, "normalize"));
    content->references = pin_references(&candidate);
    candidate.schema =
        resolve_content(task, query->catalog, candidate.context, content, CHECK_NOTHING);
    apply_tags(&candidate);
    *content = in_form(task, *content, candidate.schema,
                       candidate.normalizes ? SCHEMA_NORMALIZED : SCHEMA_CANONICAL);
    return candidate;
}

/* The default is that of Confluent's registry up to 8.1. */
static enum strictness strictness_of(struct task *task, const struct candidate *candidate)
{
    const struct doc *setting = doc_get(task, candidate->config, "validateNewSchemas");
    enum strictness strictness = candidate->query->settings->strictness;
    if (setting != NULL) {
        return doc_is_true(setting) ? CHECK_STRICTLY : CHECK_NOTHING;
    }
    return strictness != CHECK_NOTHING && candidate->normalizes &&
                   candidate->content.type == SCHEMA_AVRO
               ? CHECK_STRICTLY
               : strictness;
}

/* It parses the text that will be stored, so that no version is unreadable later. */
static void parse_checked(struct task *task, void *context)
{
    const struct candidate *candidate = ((const struct probe *)context)->candidate;
    resolve_content(task, candidate->query->catalog, candidate->context, &candidate->content,
                    strictness_of(task, candidate));
}

static void validate(struct task *task, void *context)
{
    const struct candidate *candidate = ((const struct probe *)context)->candidate;
    const struct query *query = candidate->query;
    bool checks = strictness_of(task, candidate) != CHECK_NOTHING;
    if (!task_try(task, parse_checked, context)) {
        task_fail(task, task->code, "%s%s", task_format(task, "%s", task->message),
                  checks && task->code == TASK_INVALID
                      ? ". The config validateNewSchemas=false turns this check off"
                      : "");
    }
    EACH_IN(const struct doc, item, doc_items(candidate->content.references, DOC_ARRAY)) {
        const char *subject =
            name_qualify(task, candidate->context, doc_get_text(task, item, "subject"));
        int32_t number = member_number(task, item, "version", 0);
        if (catalog_version(catalog_subject(query->catalog, subject), number, false) == NULL) {
            task_reject(task, "The referenced version %d of subject '%s' is deleted", number,
                        subject);
        }
    }
}

void candidate_validate(const struct candidate *candidate)
{
    task_scoped(candidate->query->task, validate, &(struct probe){candidate});
}

bool candidate_inherit(struct candidate *candidate)
{
    const struct content latest = latest_content(candidate);
    contracts_inherit(candidate->query->task, &candidate->content, &latest, candidate->config);
    return content_has_contract(&candidate->content);
}

static struct uuid digest_of_extras(struct task *task, struct content content)
{
    content.text = "";
    content.references = normal_references(task, content.references);
    contracts_set_version(task, &content, 0);
    return content_digest(task, &content);
}

static bool is_respelled(struct task *task, const struct candidate *candidate,
                         const struct entry *entry, const struct schema *stored)
{
    return entry->is_foreign &&
           uuid_equal(digest_of_extras(task, candidate->content),
                      digest_of_extras(task, catalog_content(task, entry))) &&
           schema_is_respelled(task, candidate->schema, stored);
}

static void match_parsed(struct task *task, void *context)
{
    struct probe *probe = context;
    const struct entry *entry = probe->version->entry;
    const struct schema *schema = resolve_entry(task, probe->candidate->query->catalog, entry);
    struct content content = in_form(task, catalog_content(task, entry), schema, probe->form);
    const char *wanted = contracts_property(task, &probe->candidate->content, CONTRACT_VERSION);
    contracts_set_version(task, &content, 0);
    if (wanted == NULL || same_text(wanted, task_format(task, "%d", probe->version->number))) {
        probe->is_hit = uuid_equal(content_digest(task, &content), probe->digest);
        size_t steps = task->steps;
        probe->is_respelled = !probe->is_hit && is_respelled(task, probe->candidate, entry, schema);
        task->steps = steps; /* the search for an equal version keeps its whole budget */
    }
}

/* Text from another registry, or from a descriptor, can differ for an equal schema. The search has
 * its own budget of steps, and a version that cannot be parsed is no match. */
static const struct version *find_parsed(const struct candidate *candidate, struct vector versions)
{
    struct task *task = candidate->query->task;
    struct probe probe = {candidate};
    const struct version *respelled = NULL;
    struct task scope;
    probe.form = candidate->normalizes || candidate->schema->is_serialized ? SCHEMA_NORMALIZED
                 : candidate->content.type == SCHEMA_AVRO && candidate->content.references == NULL
                     ? SCHEMA_RESOLVED
                     : SCHEMA_CANONICAL;
    struct content content = in_form(task, candidate->content, candidate->schema, probe.form);
    contracts_set_version(task, &content, 0);
    probe.digest = content_digest(task, &content);
    task_init(&scope);
    for (int i = 0; i < versions.count && !probe.is_hit && scope.steps < TASK_MAX_STEPS / 4; i++) {
        probe.version = versions.items[i];
        probe.is_hit = task_try(&scope, match_parsed, &probe) && probe.is_hit;
        respelled = respelled == NULL && probe.is_respelled ? probe.version : respelled;
        arena_free(&scope.arena);
    }
    return probe.is_hit ? probe.version : respelled;
}

const struct version *candidate_find(const struct candidate *candidate, bool includes_deleted,
                                     int32_t id, int32_t number)
{
    struct task *task = candidate->query->task;
    struct uuid digest = content_digest(task, &candidate->content);
    struct vector versions = catalog_versions(candidate->subject);
    struct vector others = {0};
    for (int i = versions.count; i-- > 0;) {
        const struct version *version = versions.items[i];
        if ((version->is_deleted && !includes_deleted) ||
            version->entry->identity.type != candidate->content.type ||
            (id > 0 && version->entry->id != id) || (number > 0 && version->number != number)) {
            continue;
        }
        if (uuid_equal(version->entry->identity.digest, digest)) {
            return version;
        }
        vector_add(task, &others, version);
    }
    return others.count > 0 ? find_parsed(candidate, others) : NULL;
}

static struct vector compare_with(struct task *task, const struct probe *probe)
{
    const struct candidate *candidate = probe->candidate;
    const char *level = doc_get_text(task, candidate->config, "compatibilityLevel");
    const struct schema *old =
        resolve_entry(task, candidate->query->catalog, probe->version->entry);
    bool is_lenient =
        same_text(doc_get_text(task, candidate->config, "compatibilityPolicy"), "LENIENT");
    struct comparison backward = {task, "new", "old", is_lenient};
    struct comparison forward = {task, "old", "new", is_lenient};
    assert(!same_text(level, "NONE"));
    if (!text_starts_with(level, "FORWARD")) {
        schema_compare(&backward, candidate->schema, old);
    }
    if (!text_starts_with(level, "BACKWARD")) {
        schema_compare(&forward, old, candidate->schema);
    }
    EACH_IN(const struct finding, finding, forward.findings) {
        vector_add(task, &backward.findings, finding);
    }
    return backward.findings;
}

static void detect_conflict(struct task *task, void *context)
{
    struct probe *probe = context;
    probe->is_hit = compare_with(task, probe).count > 0;
}

static void explain(struct task *task, const struct probe *probe, struct doc *messages)
{
    bool is_avro = probe->candidate->content.type == SCHEMA_AVRO;
    EACH_IN(const struct finding, finding, compare_with(task, probe)) {
        doc_push(
            task, messages,
            doc_string(task,
                       task_format(task,
                                   is_avro ? "{errorType:'%s', description:'%s (path '%s')'}"
                                           : "{errorType:\"%s\", description:\"%s (path '#%s')\"}",
                                   finding->type, finding->description, finding->path)));
    }
    assert(messages->items.count > 0);
    doc_push(task, messages,
             doc_string(task, task_format(task, "{oldSchemaVersion: %d}", probe->version->number)));
    doc_push(task, messages,
             doc_string(task, task_format(task, "{oldSchema: '%s'}", probe->version->entry->text)));
}

static bool is_in_group(const struct candidate *candidate, const struct version *version)
{
    struct task *task = candidate->query->task;
    const char *group = doc_get_text(task, candidate->config, "compatibilityGroup");
    if (group == NULL) {
        return true;
    }
    const struct content content = catalog_content(task, version->entry);
    return same_text(contracts_property(task, &content, group),
                     contracts_property(task, &candidate->content, group));
}

const struct doc *candidate_check(const struct candidate *candidate, const struct version *only)
{
    struct task *task = candidate->query->task;
    const char *level = doc_get_text(task, candidate->config, "compatibilityLevel");
    struct vector versions = catalog_versions(candidate->subject);
    struct doc *messages = doc_array(task);
    const struct doc *setting = doc_get(task, candidate->config, "validateFields");
    bool validates =
        setting != NULL ? doc_is_true(setting) : candidate->query->settings->validates_fields;
    if (validates) {
        const struct content previous =
            only != NULL ? catalog_content(task, only->entry) : latest_content(candidate);
        contracts_check_reserved(task, &candidate->content, candidate->schema, &previous, messages);
    }
    for (int i = same_text(level, "NONE") ? 0 : versions.count; i-- > 0;) {
        struct probe probe = {candidate, versions.items[i]};
        if (probe.version->is_deleted || (only != NULL && probe.version != only) ||
            !is_in_group(candidate, probe.version)) {
            continue;
        }
        task_scoped(task, detect_conflict, &probe);
        if (probe.is_hit) {
            explain(task, &probe, messages);
        }
        if (probe.is_hit || strstr(level, "TRANSITIVE") == NULL) {
            break;
        }
    }
    if (messages->items.count > 0) {
        doc_push(task, messages,
                 doc_string(task, task_format(task, "{validateFields: '%s', compatibility: '%s'}",
                                              validates ? "true" : "false", level)));
    }
    return messages;
}
