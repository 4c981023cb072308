/* Lookups, for which "not found" is a result. */
#include "client/provision/registry_access.h"

#include "client/schemas/remote_registry.h"

struct lookup {
    struct registry_access registry;
    const char *path;
    const struct doc *body;
    const struct doc *response;
};

static const struct doc *call_remote(struct task *task, void *remote, const char *method,
                                     const char *path, const struct doc *body)
{
    return remote_call(task, remote, method, path, body);
}

struct registry_access registry_access_of(struct remote_registry *remote)
{
    return (struct registry_access){remote->urls.count > 0 ? call_remote : NULL, remote};
}

static void look_up(struct task *task, void *context)
{
    struct lookup *lookup = context;
    lookup->response =
        lookup->registry.call(task, lookup->registry.context, lookup->body != NULL ? "POST" : "GET",
                              lookup->path, lookup->body);
}

const struct doc *registry_find(struct task *task, struct registry_access registry,
                                const char *path, const struct doc *body)
{
    struct lookup lookup = {registry, path, body};
    if (!task_try(task, look_up, &lookup) && task->code != REMOTE_NOT_FOUND) {
        task_fail(task, task->code, "%s", task_format(task, "%s", task->message));
    }
    return lookup.response;
}
