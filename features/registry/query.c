/* Parameters, paging, printing and ACL checks. */
#include "features/registry/query.h"

#include <assert.h>
#include <strings.h>

const char *query_text(const struct query *query, const char *name)
{
    task_step(query->task, (size_t)query->parameters.count / 4);
    EACH_IN(const struct doc_member, parameter, query->parameters) {
        if (same_text(parameter->name, name)) {
            return parameter->value->text;
        }
    }
    return NULL;
}

struct vector query_values(const struct query *query, const char *name)
{
    struct vector values = {0};
    EACH_IN(const struct doc_member, parameter, query->parameters) {
        if (same_text(parameter->name, name)) {
            vector_add(query->task, &values, parameter->value->text);
        }
    }
    return values;
}

bool query_flag(const struct query *query, const char *name)
{
    const char *text = query_text(query, name);
    return text != NULL && strcasecmp(text, "true") == 0;
}

static int32_t number_of(const struct query *query, const char *name)
{
    const char *text = query_text(query, name);
    int32_t number = 0;
    if (text != NULL && *text != 0 && !text_to_int32(text, &number)) {
        task_fail(query->task, HTTP_BADREQUEST, "The parameter '%s' must be an integer", name);
    }
    return number;
}

struct vector query_page(const struct query *query, struct vector items, int32_t max)
{
    int32_t offset = number_of(query, "offset");
    int32_t limit = number_of(query, "limit");
    struct vector page = {0};
    assert(max > 0);
    limit = limit > 0 && limit < max ? limit : max;
    for (int i = offset > 0 ? offset : 0; i < items.count && page.count < limit; i++) {
        vector_add(query->task, &page, items.items[i]);
    }
    return page;
}

const struct doc *query_list(const struct query *query, struct vector docs)
{
    struct doc *list = doc_array(query->task);
    list->items = query_page(query, docs, INT32_MAX);
    return list;
}

struct printing {
    struct query query;
    const void *item;
    struct buffer *out;
};

static void append_text(struct task *task, const char *text, struct buffer *out)
{
    task_charge(task, strlen(text));
    buffer_append(out, text, strlen(text));
}

static void print_item(struct task *scope, void *context)
{
    struct printing *printing = context;
    struct query *query = &printing->query;
    size_t max_bytes = query->call->max_memory_bytes;
    query->task = scope;
    const char *text = doc_print(
        scope, query->render != NULL ? query->render(query, printing->item) : printing->item, 0);
    if (printing->out->length + strlen(text) + sizeof "]" > max_bytes) {
        task_fail(scope, TASK_LIMIT,
                  "The list is larger than %zu MiB. Read it in pages with 'offset' and 'limit', or "
                  "raise ottla.memory.bytes.",
                  max_bytes >> 20);
    }
    append_text(scope, text, printing->out);
}

void query_print(const struct query *query, const struct doc *result, struct buffer *out)
{
    struct task *task = query->task;
    if (result->kind != DOC_ARRAY) {
        append_text(task, result->kind == DOC_STRING ? result->text : doc_print(task, result, 0),
                    out);
        return;
    }
    append_text(task, "[", out);
    for (int i = 0; i < result->items.count; i++) {
        append_text(task, i > 0 ? "," : "", out);
        size_t before = out->length;
        task_scoped(task, print_item, &(struct printing){*query, result->items.items[i], out});
        task_charge(task, out->length - before); /* the text outlives the scope */
    }
    append_text(task, "]", out);
}

bool query_selects(const struct query *query, bool is_deleted)
{
    return query_flag(query, "deletedOnly") ? is_deleted
                                            : !is_deleted || query_flag(query, "deleted");
}

struct vector query_subjects(const struct query *query, const char *default_prefix)
{
    const char *prefix = query_text(query, "subjectPrefix");
    struct vector subjects = {0};
    prefix = prefix != NULL ? prefix : default_prefix;
    if (text_starts_with(query->call->path, "/contexts/") &&
        text_starts_with(prefix, NAME_ALL_CONTEXTS)) {
        prefix += strlen(NAME_ALL_CONTEXTS);
    }
    prefix = name_qualify(query->task, query->context, prefix);
    EACH_HASHED(const struct subject, subject, query->catalog->subjects) {
        if (name_matches(subject->name, prefix) && query_may_see(query, subject->name)) {
            vector_add(query->task, &subjects, subject);
        }
    }
    return vector_sorted(query->task, subjects, order_by_name);
}

struct vector query_namesakes(const struct query *query)
{
    struct vector subjects = {0};
    if (name_local(query->subject) != query->subject ||
        catalog_versions(catalog_subject(query->catalog, query->subject)).count > 0) {
        return subjects;
    }
    EACH_HASHED(const struct context, context, query->catalog->contexts) {
        const struct subject *subject = catalog_subject(
            query->catalog, name_qualify(query->task, context->prefix, query->subject));
        if (subject != NULL && *context->prefix != 0) {
            assert(view_equal(name_topic(subject->name), name_topic(query->subject)));
            vector_add(query->task, &subjects, subject);
        }
    }
    return vector_sorted(query->task, subjects, order_by_name);
}

const struct subject *query_subject(const struct query *query, bool includes_deleted)
{
    const struct subject *subject = catalog_subject(query->catalog, query->subject);
    if (catalog_version(subject, VERSION_LATEST, includes_deleted) == NULL) {
        task_fail(query->task, REGISTRY_NO_SUBJECT, "Subject '%s' not found.", query->subject);
    }
    return subject;
}

int32_t query_version_number(const struct query *query)
{
    int32_t number = VERSION_LATEST;
    assert(query->argument != NULL);
    if (strcasecmp(query->argument, "latest") != 0 &&
        (!text_to_int32(query->argument, &number) || number == 0 || number < VERSION_LATEST)) {
        task_fail(query->task, REGISTRY_INVALID_VERSION,
                  "The specified version '%s' is not a valid version id. Use 1 to 2147483647, or "
                  "\"latest\".",
                  query->argument);
    }
    return number;
}

const struct version *query_find_version(const struct query *query, bool includes_deleted)
{
    int32_t number = query_version_number(query);
    const struct subject *subject = catalog_subject(query->catalog, query->subject);
    const struct version *version = catalog_version(subject, number, false);
    return version != NULL ? version : catalog_version(subject, number, includes_deleted);
}

const struct version *query_version(const struct query *query, bool includes_deleted)
{
    const struct version *version = query_find_version(query, includes_deleted);
    if (version == NULL) {
        query_subject(query, includes_deleted);
        task_fail(query->task, REGISTRY_NO_VERSION, "Version %d not found.",
                  query_version_number(query));
    }
    return version;
}

bool query_may_see(const struct query *query, const char *subject)
{
    return query->call->authorize(query->call, NULL, ACL_DESCRIBE, ACL_TOPIC, name_topic(subject));
}

void query_authorize(const struct query *query, enum acl_operation operation, const char *subject)
{
    bool is_context = *name_local(subject) == 0;
    enum acl_resource resource = is_context && operation != ACL_DESCRIBE ? ACL_CLUSTER : ACL_TOPIC;
    struct view name = resource == ACL_CLUSTER ? ACL_CLUSTER_NAME
                       : is_context            ? VIEW_NULL
                                               : name_topic(subject);
    assert(query->route != NULL);
    if (!query->call->authorize(query->call, query->route, operation, resource, name)) {
        task_fail(query->task, REGISTRY_DENIED, "User:%.*s needs %s on %s '%.*s'.",
                  VIEW_PRINT(query->call->principal.user), acl_operation_name(operation),
                  acl_resource_name(resource),
                  VIEW_PRINT(name.data != NULL ? name : VIEW_LITERAL("*")));
    }
}
