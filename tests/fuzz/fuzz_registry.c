/* The registry without its topic. Each line is a request, "METHOD path?query body", or a record of
 * another registry, "R key value". The records of a request must replay without an error. */

#include <assert.h>

#include "security/openssl.h"
#include "features/registry/routes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct run {
    struct catalog catalog;
    char *line;
    bool is_replaying;
};

static bool allow(const struct http_api_call *call, const char *route, enum acl_operation operation,
                  enum acl_resource resource, struct view name)
{
    (void)call;
    (void)route;
    (void)operation;
    (void)resource;
    return !view_is(name, "x");
}

static void run_line(struct task *task, void *context)
{
    struct run *run = context;
    const char *method = strsep(&run->line, " ");
    char *target = strsep(&run->line, " ");
    if (same_text(method, "R") || target == NULL) {
        records_replay(task, &run->catalog,
                       &(struct record){.key = view_text(target), .value = view_text(run->line)},
                       true);
        return;
    }
    const char *path = strsep(&target, "?");
    const struct http_api_call call = {method,
                                       path,
                                       target != NULL ? target : "",
                                       view_text(run->line),
                                       "",
                                       .authorize = allow,
                                       .max_memory_bytes = TASK_MAX_BYTES};
    struct query query = {task, &call, &registry_defaults, &run->catalog, "", .changes = {task}};
    const struct doc *result = registry_route(&query)->handle(&query);
    if (result != NULL) {
        static struct buffer response; /* a failed task would leak a local one */
        response.length = 0;
        query_print(&query, result, &response);
    }
    if (query.changes.records.count > 0) {
        records_add_marker(&query.changes, &run->catalog, "");
    }
    run->is_replaying = true;
    EACH_IN(const struct topic_record, record, query.changes.records) {
        records_replay(
            task, &run->catalog,
            &(struct record){.key = view_text(record->key), .value = view_text(record->value)},
            false);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct security_failure failure;
    struct run run = {0};
    struct task task;
    char *text = view_copy_text((struct view){data, size});
    bool is_loaded = openssl_load(&failure);
    assert(is_loaded);
    task_init(&task);
    for (char *rest = text; (run.line = strsep(&rest, "\n")) != NULL;) {
        run.is_replaying = false;
        bool is_done = task_try(&task, run_line, &run);
        assert(is_done || !run.is_replaying);
        task_free(&task);
    }
    catalog_clear(&run.catalog);
    free(text);
    return 0;
}
