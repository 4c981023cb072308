/* A read-only view of the registry of confluent.schema.registry.url, for the console. The broker's
 * login there may see more than the caller, so the ACLs apply as to the own registry. */
#include <assert.h>

#include "io/clock.h"
#include "features/registry/routes.h"

struct lookup {
    struct remote_registry remote;
    const char *path;
    const struct doc *response;
};

static void call_remote(struct task *task, void *context)
{
    struct lookup *lookup = context;
    lookup->response = remote_call(task, &lookup->remote, "GET", lookup->path, NULL);
}

/* Only "not found" is passed on: a status 401 concerns the broker's login, not the caller's. */
static const struct doc *fetch(const struct query *query, const char *path)
{
    struct task *task = query->task;
    struct lookup lookup = {query->settings->remote, path};
    if (lookup.remote.urls.count == 0) {
        task_fail(task, REMOTE_NOT_FOUND, "confluent.schema.registry.url is not set");
    }
    lookup.remote.end_ms = clock_monotonic_ms() + REGISTRY_REMOTE_MS;
    if (!task_try(task, call_remote, &lookup)) {
        task_fail(task, task->code == REMOTE_NOT_FOUND ? REMOTE_NOT_FOUND : REMOTE_UNREACHABLE,
                  "%s", task_format(task, "confluent.schema.registry.url: %s", task->message));
    }
    assert(lookup.response != NULL);
    return lookup.response;
}

static const struct doc *fetch_of_subject(const struct query *query, const char *before,
                                          const char *after)
{
    assert(query->subject != NULL);
    return fetch(query, task_format(query->task, "/%s/%s%s", before,
                                    remote_quote(query->task, query->subject), after));
}

const struct doc *external_subjects(struct query *query)
{
    const struct doc *all = fetch(query, "/subjects");
    struct vector visible = {0};
    EACH_IN(const struct doc, name, doc_items(all, DOC_ARRAY)) {
        if (name->kind == DOC_STRING && query_may_see(query, name->text)) {
            vector_add(query->task, &visible, name);
        }
    }
    return query_list(query, visible);
}

const struct doc *external_versions(struct query *query)
{
    return fetch_of_subject(query, "subjects", "/versions");
}

const struct doc *external_version(struct query *query)
{
    int32_t number = query_version_number(query);
    const struct doc *version = fetch_of_subject(
        query, "subjects",
        number > 0 ? task_format(query->task, "/versions/%d", number) : "/versions/latest");
    query_authorize(query, ACL_DESCRIBE,
                    remote_member(query->task, version, "subject")); /* an alias */
    return version;
}

const struct doc *external_config(struct query *query)
{
    return fetch_of_subject(query, "config", "?defaultToGlobal=true");
}
