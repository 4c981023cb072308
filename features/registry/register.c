/* The routes that take a schema: registration, lookup and the compatibility test. */

#include <assert.h>

#include "io/problems.h"
#include "features/registry/candidate.h"
#include "features/registry/contracts.h"
#include "features/registry/imports.h"
#include "features/registry/resolve.h"
#include "features/registry/routes.h"
#include "features/registry/settings.h"

enum { CONTEXTS_MAX = 1000, CONTEXT_MAX_BYTES = 255 };

static void require_compatible(const struct candidate *candidate)
{
    const struct query *query = candidate->query;
    struct sink details = {query->task};
    EACH_IN(const struct doc, message, candidate_check(candidate, NULL)->items) {
        sink_format(&details, "%s%.2000s", details.length > 0 ? ", " : "", message->text);
    }
    if (details.length > 0) { /* programs match the start of the response */
        problem_note(PROBLEM_CLIENT_SCHEMA, ABOUT(.subject = view_text(query->subject)),
                     "A new schema of subject %.255s is incompatible with an earlier one, and was "
                     "rejected: %.400s.",
                     query->subject, sink_string(&details));
        task_fail(query->task, HTTP_CONFLICT,
                  "Schema being registered is incompatible with an earlier schema for subject "
                  "\"%s\", details: [%s]",
                  query->subject, sink_string(&details));
    }
}

static int32_t choose_version(const struct candidate *candidate, int32_t wanted,
                              int32_t imported_id)
{
    struct task *task = candidate->query->task;
    const struct version *last = catalog_version(candidate->subject, VERSION_LATEST, true);
    int64_t next = last != NULL ? (int64_t)last->number + 1 : 1;
    if (imported_id >= 0 && wanted > 0) {
        const struct version *taken = catalog_version(candidate->subject, wanted, false);
        if (taken != NULL && taken->entry->id != imported_id) {
            task_fail(task, REGISTRY_NOT_PERMITTED, "Version %d already has the schema with id %d",
                      wanted, taken->entry->id);
        }
        return wanted;
    }
    if (next > INT32_MAX || (wanted > 0 && wanted != next)) {
        task_reject(task, "The version is not one more than the previous version, %d",
                    (int)(next - 1));
    }
    return (int32_t)next;
}

/* The id that has this content already, or null. */
static const struct entry *find_entry(const struct candidate *candidate,
                                      const struct context *context, int32_t id)
{
    struct task *task = candidate->query->task;
    const struct identity identity = {content_digest(task, &candidate->content),
                                      candidate->content.type};
    const struct entry *entry =
        id >= 0 ? catalog_entry(context, id) : catalog_entry_like(context, identity);
    if (entry != NULL && (entry->identity.type != identity.type ||
                          !uuid_equal(entry->identity.digest, identity.digest))) {
        task_fail(task, REGISTRY_NOT_PERMITTED,
                  "Overwriting the schema with id %d is not permitted.", id);
    }
    /* MD5 collisions can be made on purpose. */
    return entry != NULL && (id >= 0 || same_text(entry->text, candidate->content.text)) ? entry
                                                                                         : NULL;
}

static void list_context(struct query *query, const char *prefix, const struct context *context)
{
    if (*prefix == 0 || (context != NULL && context->is_listed)) {
        return;
    }
    if (context == NULL && (HASH_COUNT(query->catalog->contexts) >= CONTEXTS_MAX ||
                            strlen(prefix) > CONTEXT_MAX_BYTES)) {
        task_fail(query->task, REGISTRY_NOT_PERMITTED,
                  "A registry has at most %d contexts, with names of up to %d bytes", CONTEXTS_MAX,
                  CONTEXT_MAX_BYTES);
    }
    records_set_context(&query->changes, prefix, true);
}

static const struct doc *add_version(struct query *query, const struct candidate *candidate,
                                     int32_t id, int32_t number)
{
    struct task *task = query->task;
    const struct context *context = catalog_context(query->catalog, candidate->context);
    const struct entry *entry = find_entry(candidate, context, id);
    struct content content = entry != NULL ? catalog_content(task, entry) : candidate->content;
    int32_t max_id = context != NULL ? context->max_id : 0;
    struct doc *result = doc_object(task);
    if (entry == NULL && id < 0 && max_id == INT32_MAX) {
        task_fail(task, REGISTRY_NOT_PERMITTED, "The context has no schema id left");
    }
    id = entry != NULL ? entry->id : id >= 0 ? id : max_id + 1;
    assert(catalog_entry(context, id) == entry);
    list_context(query, candidate->context, context);
    struct uuid guid = entry != NULL ? entry->guid : content_guid(task, &content);
    records_put_version(&query->changes, query->subject,
                        &(struct version_record){number, id, guid, content});
    EACH_IN(const struct version, old, catalog_versions(candidate->subject)) {
        if (old->is_deleted && old->entry == entry && old->number < number) {
            records_remove_version(&query->changes, old);
        }
    }
    doc_set_integer(task, result, "id", id);
    if (settings_is_legacy(query)) {
        return result;
    }
    doc_set_integer(task, result, "version", number);
    doc_set_text(task, result, "guid", guid_text(task, guid));
    if (resolve_form(query) != SCHEMA_CANONICAL) {
        content.text = schema_text(task, candidate->schema, resolve_form(query));
    }
    content_write(task, &content, result);
    return result;
}

const struct doc *register_schema(struct query *query)
{
    struct task *task = query->task;
    int32_t id = member_number(task, query->body, "id", -1);
    int32_t number = member_number(task, query->body, "version", 0);
    settings_check_name(query, false);
    contracts_check_rules(task, doc_get(task, query->body, "ruleSet"));
    struct candidate candidate = candidate_read(query);
    const struct version *latest = catalog_version(candidate.subject, VERSION_LATEST, false);
    int32_t sought = number == VERSION_LATEST && latest != NULL ? latest->number : number;
    const struct version *known = candidate_find(&candidate, false, id, sought);
    if (known == NULL && id <= 0 && candidate_inherit(&candidate)) {
        known = candidate_find(&candidate, false, id, sought);
    }
    if (known != NULL) {
        struct doc *result = doc_object(task);
        doc_set_integer(task, result, "id", known->entry->id);
        if (settings_is_legacy(query)) {
            return result;
        }
        doc_set_integer(task, result, "version", known->number);
        return render_entry(query, known->entry, result);
    }
    bool imports = settings_require_writable(query) != MODE_READWRITE;
    if (imports ? id < 0 : id > 0) {
        task_fail(task, REGISTRY_NOT_PERMITTED,
                  imports ? "Subject %s is not in read-write mode, so a schema needs an id"
                          : "Subject %s is not in import mode, so a schema cannot have an id",
                  query->subject);
    }
    id = imports ? id : -1;
    number = choose_version(&candidate, number, id);
    if (!imports) {
        candidate_validate(&candidate);
        require_compatible(&candidate);
    }
    if (!imports &&
        (sought != 0 || contracts_property(task, &candidate.content, CONTRACT_VERSION) != NULL)) {
        contracts_set_version(task, &candidate.content, number);
    }
    return add_version(query, &candidate, id, number);
}

/* Registers an existing version again, with changed tags, metadata or rules. */
const struct doc *register_tags(struct query *query)
{
    struct task *task = query->task;
    const struct doc *given = query->body;
    const struct content change = content_read(task, given);
    struct content content = catalog_content(task, query_version(query, false)->entry);
    struct doc *body = doc_object(task);
    content.metadata = change.metadata != NULL ? change.metadata : content.metadata;
    content.rule_set = contracts_edit_rules(
        task, change.rule_set != NULL ? change.rule_set : content.rule_set,
        doc_get(task, given, "rulesToMerge"), doc_get(task, given, "rulesToRemove"));
    contracts_set_version(task, &content, 0);
    content_write(task, &content, body);
    doc_set_integer(task, body, "version",
                    member_number(task, given, "newVersion", VERSION_LATEST));
    doc_set(task, body, "schemaTagsToAdd", doc_get(task, given, "tagsToAdd"));
    doc_set(task, body, "schemaTagsToRemove", doc_get(task, given, "tagsToRemove"));
    query->body = body;
    return register_schema(query);
}

static const struct version *look_up(const struct query *query, bool includes_deleted)
{
    if (catalog_version(catalog_subject(query->catalog, query->subject), VERSION_LATEST,
                        includes_deleted) == NULL ||
        !candidate_has_text(query)) {
        return NULL;
    }
    struct candidate candidate = candidate_read(query);
    const struct version *version = candidate_find(&candidate, includes_deleted, 0, 0);
    return version == NULL && candidate_inherit(&candidate)
               ? candidate_find(&candidate, includes_deleted, 0, 0)
               : version;
}

/* Before the body is parsed, whose errors would show that the subject exists. */
static void authorize_lookup(const struct query *query)
{
    if (query_may_see(query, query->subject)) {
        return;
    }
    EACH_IN(const struct version, version, imports_readable(query)) {
        if (same_text(version->subject->name, query->subject)) {
            return;
        }
    }
    query_authorize(query, ACL_DESCRIBE, query->subject);
}

const struct doc *register_lookup(struct query *query)
{
    authorize_lookup(query);
    bool includes_deleted = query_flag(query, "deleted");
    const struct version *version = look_up(query, includes_deleted);
    struct query other = *query;
    EACH_IN(const struct subject, subject, query_namesakes(query)) {
        other.subject = subject->name;
        version = version != NULL ? version : look_up(&other, includes_deleted);
    }
    imports_authorize(query, query->subject, version);
    if (version == NULL) {
        query_subject(query, includes_deleted);
        task_fail(query->task, REGISTRY_NO_SCHEMA, "Schema not found");
    }
    return render_version(query, version, true);
}

struct test {
    const struct query *query;
    const struct doc *messages;
};

static void run_test(struct task *task, void *context)
{
    struct test *test = context;
    const struct query *query = test->query;
    int32_t number = query->argument != NULL ? query_version_number(query) : 0;
    const struct version *only =
        catalog_version(catalog_subject(query->catalog, query->subject), number, false);
    if (only == NULL && number > 0) {
        task_fail(task, REGISTRY_NO_VERSION, "Version %d not found.", number);
    }
    if (!candidate_has_text(query)) {
        task_reject(task, "Empty schema");
    }
    struct candidate candidate = candidate_read(query);
    candidate_validate(&candidate);
    candidate_inherit(&candidate);
    test->messages = candidate_check(&candidate, only);
}

/* With `verbose`, an invalid schema is a finding and not an error. */
const struct doc *register_test(struct query *query)
{
    struct task *task = query->task;
    struct doc *result = doc_object(task);
    struct doc *invalid = doc_array(task);
    struct test test = {query, invalid};
    bool is_verbose = query_flag(query, "verbose");
    if (!task_try(task, run_test, &test)) {
        if (!is_verbose || task->code != TASK_INVALID) {
            task_fail(task, task->code, "%s", task_format(task, "%s", task->message));
        }
        assert(test.messages == invalid);
        doc_push(task, invalid,
                 doc_string(task, task_format(task, "Invalid schema: %s", task->message)));
    }
    doc_set(task, result, "is_compatible", doc_boolean(task, test.messages->items.count == 0));
    doc_set(task, result, "messages", is_verbose ? test.messages : NULL);
    return result;
}
