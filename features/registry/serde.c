/* One task keeps the parsed schemas, and another the current record. Both start with a small memory
 * limit, which grows with the request's reservation. */
#include "features/registry/serde.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/memory.h"
#include "io/clock.h"
#include "schema/payload.h"
#include "features/registry/resolve.h"
#include "features/registry/routes.h"
#include "features/registry/settings.h"
#include "features/registry/store.h"

enum { FIRST_LIMIT_BYTES = 256 * 1024, GROWTH = 4, MEMORY_PART = 4, SYNC_MS = 2000 };

struct known {
    const struct schema *schema; /* null: the result says why */
    struct serde_result result;
};

struct serde {
    struct store_access access;
    bool (*hold)(void *context, size_t bytes);
    void *context;
    struct remote_registry remote; /* without URLs: the catalog */
    bool has_synced;
    bool is_current;
    struct task schemas;
    struct dict by_key;
    struct task record;

    /* The current conversion. */
    bool encodes;
    const char *subject;
    const char *message;
    struct payload payload;
    const char *id;
    const char *key;
    struct known *known;
    struct view output;
    char digits[24];
};

struct serde *serde_new(struct http_api_call *call, bool (*hold)(void *context, size_t bytes),
                        void *context)
{
    struct serde *serde = memory_new(sizeof *serde);
    *serde = (struct serde){{registry_store(call->service), call}, hold, context};
    serde->remote = serde->access.store->settings.remote;
    serde->has_synced = serde->is_current = serde->remote.urls.count > 0;
    task_init(&serde->schemas);
    task_init(&serde->record);
    serde->schemas.arena.limit_bytes = FIRST_LIMIT_BYTES;
    serde->record.arena.limit_bytes = FIRST_LIMIT_BYTES;
    return serde;
}

void serde_free(struct serde *serde)
{
    if (serde != NULL) {
        task_free(&serde->schemas);
        task_free(&serde->record);
        free(serde);
    }
}

static bool grow(struct serde *serde, struct task *task)
{
    size_t old = task->arena.limit_bytes;
    size_t limit = old * GROWTH;
    if (task->code != TASK_LIMIT || limit > TASK_MAX_BYTES ||
        limit > serde->access.call->max_memory_bytes / MEMORY_PART ||
        !serde->hold(serde->context, limit - old)) {
        return false;
    }
    task->arena.limit_bytes = limit;
    return true;
}

static struct serde_result failure_in(const struct task *task)
{
    assert(task->code != 0);
    return (struct serde_result){.error = task->message,
                                 .status = task->code >= REGISTRY_DENIED    ? task->code / 100
                                           : task->code == REMOTE_NOT_FOUND ? HTTP_NOTFOUND
                                           : task->code > TASK_LIMIT        ? HTTP_SERVUNAVAIL
                                                                            : HTTP_BADREQUEST};
}

/* The broker's login may see more than the caller, so the ACLs apply as to the own registry. */
static void fetch_schema(struct serde *serde, const struct query *query)
{
    struct task *task = query->task;
    struct remote_registry *remote = &serde->remote;
    const struct doc *response;
    assert(remote->urls.count > 0);
    remote->end_ms = clock_monotonic_ms() + REGISTRY_REMOTE_MS;
    if (serde->encodes) {
        query_authorize(query, ACL_DESCRIBE, serde->subject);
        response = remote_version(task, remote, serde->subject, "latest");
        query_authorize(query, ACL_DESCRIBE,
                        remote_member(task, response, "subject")); /* an alias */
    } else {
        bool is_visible = false;
        EACH_IN(const char, subject,
                remote_subjects(task, remote, &serde->payload, serde->subject, true)) {
            is_visible = is_visible || query_may_see(query, subject);
        }
        if (!is_visible) {
            task_fail(task, REGISTRY_DENIED,
                      "Schema %s needs Describe on the topic of one of its subjects.", serde->id);
        }
        response = remote_call(task, remote, "GET",
                               remote_path(task, &serde->payload, serde->subject), NULL);
    }
    int32_t id = member_number(task, response, "id",
                               serde->encodes || serde->payload.has_guid ? -1 : serde->payload.id);
    if (serde->encodes && id < 0) {
        task_fail(task, REMOTE_UNREACHABLE, "The Schema Registry's response has no id");
    }
    const struct schema *schema = remote_parse(task, remote, serde->subject, response);
    *serde->known = (struct known){schema, {.type = schema_type_names[schema->type], .id = id}};
}

static void parse_schema(struct task *task, void *context)
{
    struct serde *serde = context;
    const struct store *store = serde->access.store;
    struct query query = {task,
                          serde->access.call,
                          &store->settings,
                          &store->image.catalog,
                          .route = "/topics/{topic}/records",
                          .context = "",
                          .argument = serde->id};
    if (serde->remote.urls.count > 0) {
        fetch_schema(serde, &query);
        return;
    }
    *VECTOR_NEW(task, &query.parameters, struct doc_member) =
        (struct doc_member){"subject", doc_string(task, serde->subject)};
    if (serde->encodes) {
        query.subject = settings_resolve_alias(&query, name_qualify(task, "", serde->subject));
        query_authorize(&query, ACL_DESCRIBE, query.subject);
    }
    const struct entry *entry = serde->encodes ? query_version(&query, false)->entry
                                               : schemas_find(&query, serde->payload.has_guid);
    *serde->known =
        (struct known){resolve_entry(task, query.catalog, entry),
                       {.type = schema_type_names[entry->identity.type], .id = entry->id}};
}

static void remember(struct task *task, void *context)
{
    struct serde *serde = context;
    serde->known = TASK_NEW(task, struct known);
    if (!task_try(task, parse_schema, serde) && task->code != REGISTRY_NO_SCHEMA &&
        (serde->encodes || task->code != REMOTE_NOT_FOUND)) {
        serde->known->result = failure_in(task);
        serde->known->result.error = task_format(task, "%s", task->message);
        if (task->code == TASK_LIMIT) {
            task_fail(task, TASK_LIMIT, "%s", serde->known->result.error);
        }
    }
    dict_add(task, &serde->by_key, task_format(task, "%s", serde->key), serde->known);
}

static bool try_remember(struct serde *serde)
{
    if (serde->remote.urls.count > 0) {
        return task_try(&serde->schemas, remember, serde);
    }
    pthread_rwlock_rdlock(&serde->access.store->image_lock);
    bool is_done = task_try(&serde->schemas, remember, serde);
    pthread_rwlock_unlock(&serde->access.store->image_lock);
    return is_done;
}

/* A full cache is emptied. */
static bool load(struct serde *serde)
{
    for (;;) {
        bool was_empty = serde->by_key.count == 0;
        if (try_remember(serde)) {
            return true;
        }
        task_free(&serde->schemas);
        serde->by_key = (struct dict){0};
        if (!grow(serde, &serde->schemas) && was_empty) {
            return false;
        }
    }
}

static void find_known(struct task *task, void *context)
{
    struct serde *serde = context;
    serde->id = serde->encodes            ? "latest"
                : serde->payload.has_guid ? guid_text(task, serde->payload.guid)
                                          : task_format(task, "%d", serde->payload.id);
    serde->key = task_format(task, "%s %s", serde->id, serde->subject);
    serde->known = dict_get(task, &serde->by_key, serde->key);
}

static void convert(struct task *task, void *context)
{
    struct serde *serde = context;
    const struct known *known = serde->known;
    assert(known->schema != NULL);
    serde->output =
        serde->encodes
            ? payload_encode(task, known->schema, known->result.id, serde->message,
                             doc_parse(task, serde->payload.data, 0), false)
            : view_text(doc_print(task, payload_decode(task, known->schema, serde->payload), 0));
}

static struct serde_result run(struct serde *serde)
{
    const struct serde_result unavailable = {.error = "The Schema Registry cannot read its topic",
                                             .status = HTTP_SERVUNAVAIL};
    if (!serde->has_synced) {
        serde->access.deadline_ms = clock_monotonic_ms() + SYNC_MS;
        serde->is_current = store_sync(&serde->access, clock_monotonic_ns());
        serde->has_synced = true;
    }
    task_free(&serde->record);
    if (!task_try(&serde->record, find_known, serde)) {
        return failure_in(&serde->record);
    }
    if (serde->known == NULL && !load(serde)) {
        return failure_in(&serde->schemas);
    }
    struct serde_result result = serde->known->result;
    if (serde->known->schema == NULL || (serde->encodes && !serde->is_current)) {
        return serde->is_current ? result : unavailable;
    }
    while (!task_try(&serde->record, convert, serde)) {
        task_free(&serde->record);
        if (!grow(serde, &serde->record)) {
            return failure_in(&serde->record);
        }
    }
    result.output = serde->output;
    return result;
}

struct serde_result serde_decode(struct serde *serde, const char *subject, struct view header,
                                 struct view data)
{
    serde->encodes = false;
    serde->subject = subject;
    bool has_id = payload_split(header, data, &serde->payload);
    struct serde_result result = has_id ? run(serde) : (struct serde_result){0};
    int64_t number;
    if (result.output.data == NULL && result.error == NULL && payload_integer(data, &number)) {
        snprintf(serde->digits, sizeof serde->digits, "%" PRId64, number);
        result = (struct serde_result){view_text(serde->digits),
                                       data.length == 4 ? "INT32" : "INT64", -1};
    }
    result.has_id = has_id;
    return result;
}

struct serde_result serde_encode(struct serde *serde, const char *subject, const char *message,
                                 struct view json)
{
    assert(json.data != NULL);
    serde->encodes = true;
    serde->subject = subject;
    serde->message = message;
    serde->payload = (struct payload){.data = json};
    return run(serde);
}
