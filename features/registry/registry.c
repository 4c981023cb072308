/* The course of a request: catch up with the topic, run the handler, append its records, and run it
 * again if another write came first. */
#include "features/registry/registry.h"

#include <assert.h>
#include <stdio.h>

#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/random.h"
#include "features/registry/imports.h"
#include "features/registry/routes.h"
#include "features/registry/settings.h"
#include "features/registry/statistics.h"
#include "features/registry/store.h"

enum { REQUEST_MAX_MS = 15000, IMMUTABLE_WAIT_MS = 1000, OUTAGE_RETRY_MS = 5000 };
enum { SHORTCUT_MAX_BYTES = 128 * 1024, SHORTCUT_MAX_STEPS = 20000 };
enum { FIRST_RESERVED_BYTES = 128 * 1024, RESERVATION_GROWTH = 4, MEMORY_WAIT_S = 30 };

const struct registry_settings registry_defaults = {
    "_schemas", "schema-registry", "BACKWARD", 3, 1000, true, CHECK_LENIENTLY};

struct registry {
    struct store store;
    pthread_mutex_t write_lock; /* keeps this node's writes from conflicting with each other */
    struct arena strings;       /* of the settings on a broker */
    struct statistics statistics;
};

struct attempt {
    struct store_access access;
    struct task task;
    struct query query;
    const struct registry_route *route;
    struct ticket ticket;
    struct buffer response; /* with a final zero; empty: it has no body */
};

static void find_route(struct task *task, void *context)
{
    struct attempt *attempt = context;
    const struct store *store = attempt->access.store;
    attempt->query = (struct query){task,
                                    attempt->access.call,
                                    &store->settings,
                                    &store->image.catalog,
                                    store->cluster_id,
                                    .changes = {task},
                                    .imports = TASK_NEW(task, struct readable_imports)};
    attempt->route = registry_route(&attempt->query);
}

static void run_handler(struct task *task, void *context)
{
    struct attempt *attempt = context;
    struct query *query = &attempt->query;
    find_route(task, attempt);
    if ((attempt->route->flags & ROUTE_ALIASED) != 0) {
        query->subject = settings_resolve_alias(query, query->subject);
    }
    if (attempt->route->operation != 0) {
        query_authorize(query, attempt->route->operation, query->subject);
    }
    const struct doc *result = attempt->route->handle(query);
    attempt->response.length = 0;
    if (result != NULL) {
        query_print(query, result, &attempt->response);
        buffer_append(&attempt->response, "", 1);
    }
    if (query->changes.records.count == 0) {
        return;
    }
    assert(attempt->route->operation != 0 && attempt->route->operation != ACL_DESCRIBE);
    if (query->call->is_read_only) {
        task_fail(task, REGISTRY_DENIED,
                  "This node changes nothing over HTTP: ottla.http.api.read.only is set.");
    }
    records_add_marker(&query->changes, query->catalog, guid_text(task, random_uuid()));
}

/* True if it has records to append. Nothing that is kept refers to the catalog. */
static bool run(struct attempt *attempt)
{
    struct store *store = attempt->access.store;
    task_free(&attempt->task);
    pthread_rwlock_rdlock(&store->image_lock);
    attempt->ticket = store->image.ticket;
    bool is_done = task_try(&attempt->task, run_handler, attempt);
    pthread_rwlock_unlock(&store->image_lock);
    return is_done && attempt->query.changes.records.count > 0;
}

/* For handlers that do not read the catalog. */
static bool run_unlocked(struct attempt *attempt)
{
    return task_try(&attempt->task, run_handler, attempt);
}

/* Large requests take turns, and many serializers do not retry, so this outlasts one wait. */
static bool reserve(struct http_api_call *call, size_t bytes)
{
    uint64_t end_ns = call->arrival_ns + MEMORY_WAIT_S * UINT64_C(1000000000);
    while (!call->reserve(call, bytes)) {
        if (atomic_load(&(call->outer != NULL ? call->outer : call)->is_abandoned) ||
            clock_monotonic_ns() >= end_ns) {
            return false;
        }
    }
    return true;
}

/* A request must not wait for memory while it holds a lock. So a run that exceeds its reservation
 * fails, and is repeated with a larger one. Only one request at a time has the largest, and the
 * task's own limits bound that one. */
static bool run_reserved(struct attempt *attempt, bool (*run_once)(struct attempt *attempt))
{
    struct http_api_call *call = attempt->access.call;
    struct task *task = &attempt->task;
    for (size_t bytes = FIRST_RESERVED_BYTES;; bytes *= RESERVATION_GROWTH) {
        bool is_largest = bytes >= call->max_memory_bytes;
        task_free(task);
        buffer_free(&attempt->response);
        if (!reserve(call, is_largest ? call->max_memory_bytes : bytes)) {
            task->code = REGISTRY_BUSY;
            snprintf(task->message, sizeof task->message,
                     "Other requests hold the registry's memory. The request was not run.");
            return false;
        }
        if (is_largest) {
            /* Growth would copy the text. Pages that are never written take no memory. */
            buffer_extend(&attempt->response, call->max_memory_bytes);
        }
        struct task_meter meter = {bytes};
        task->meter = is_largest ? NULL : &meter;
        bool result = run_once(attempt);
        task->meter = NULL;
        if (!meter.is_exceeded) {
            return result;
        }
    }
}

static void fail_by_store(struct attempt *attempt)
{
    const struct last_failure *failure = &attempt->access.failure;
    struct task *task = &attempt->task;
    task->code = failure->code == KAFKA_POLICY_VIOLATION    ? REGISTRY_NOT_PERMITTED
                 : failure->code == KAFKA_MESSAGE_TOO_LARGE ? REGISTRY_TOO_LARGE
                 : failure->code == KAFKA_REQUEST_TIMED_OUT ? REGISTRY_TIMEOUT
                                                            : REGISTRY_STORE_ERROR;
    snprintf(task->message, sizeof task->message, "Cannot use the topic %s: %s",
             attempt->access.store->settings.topic, failure->message);
}

static void commit(struct registry *registry, struct attempt *attempt)
{
    struct store_access *access = &attempt->access;
    enum store_outcome outcome;
    pthread_mutex_lock(&registry->write_lock);
    do {
        outcome = STORE_FAILED;
        failure_set(&access->failure, KAFKA_REQUEST_TIMED_OUT, "Timed out behind other writes.");
        if (clock_monotonic_ms() < access->deadline_ms) {
            outcome = store_append(access, attempt->ticket, attempt->query.changes.records);
        }
    } while (outcome == STORE_CONFLICT && run(attempt));
    pthread_mutex_unlock(&registry->write_lock);
    if (outcome == STORE_FAILED) {
        fail_by_store(attempt);
    }
    if (outcome != STORE_CONFLICT) {
        const struct buffer *response = &attempt->response;
        access->call->audit(access->call, attempt->route->pattern,
                            response->length > 0 ? (const char *)response->data : NULL,
                            outcome == STORE_WRITTEN ? KAFKA_NONE : access->failure.code);
    }
}

/* Consumers keep working while the topic is unavailable. */
static bool serve_immutable(struct attempt *attempt)
{
    struct store_access *access = &attempt->access;
    uint64_t failed_ms = atomic_load(&access->store->failed_ms);
    bool is_down = failed_ms != 0 && clock_monotonic_ms() < failed_ms + OUTAGE_RETRY_MS;
    access->deadline_ms = clock_monotonic_ms() + IMMUTABLE_WAIT_MS;
    bool is_current = !is_down && store_sync(access, access->call->arrival_ns);
    bool has_records = run_reserved(attempt, run);
    assert(!has_records);
    return is_current || attempt->task.code == 0;
}

/* It holds no lock, and does not read the catalog. Only "not found" rejects the records. */
static void validate_remotely(struct registry *registry, struct attempt *attempt)
{
    struct task *task = &attempt->task;
    bool has_failed = !task_try(task, run_handler, attempt) && task->code != REMOTE_NOT_FOUND &&
                      task->code != REGISTRY_NO_SCHEMA;
    if (has_failed) {
        problem_hold(PROBLEM_REGISTRY_REMOTE, ABOUT(registry, VIEW_LITERAL("validation")),
                     "Cannot validate schema ids with confluent.schema.registry.url. %s",
                     task->message);
    } else {
        problem_clear(PROBLEM_REGISTRY_REMOTE, registry);
    }
    task->code = has_failed ? REMOTE_UNREACHABLE : task->code;
}

static void serve(struct registry *registry, struct attempt *attempt)
{
    struct store_access *access = &attempt->access;
    if (access->call->is_from_node && access->store->settings.remote.urls.count > 0) {
        validate_remotely(registry, attempt);
        return;
    }
    if (!task_try(&attempt->task, find_route, attempt) ||
        ((attempt->route->flags & ROUTE_IMMUTABLE) != 0 && serve_immutable(attempt))) {
        return;
    }
    if ((attempt->route->flags & ROUTE_EXTERNAL) != 0) {
        bool is_done = run_reserved(attempt, run_unlocked);
        assert(is_done == (attempt->task.code == 0));
        return;
    }
    access->deadline_ms = clock_monotonic_ms() + REQUEST_MAX_MS;
    if ((attempt->route->flags & ROUTE_STATIC) == 0 &&
        !store_sync(access, access->call->arrival_ns)) {
        fail_by_store(attempt);
    } else if (run_reserved(attempt, run)) {
        commit(registry, attempt);
    }
}

static void describe_error(struct task *task, void *context)
{
    struct attempt *attempt = context;
    struct doc *error = doc_object(task);
    int code = task->code == TASK_INVALID ? REGISTRY_INVALID_SCHEMA
               : task->code == TASK_LIMIT ? REGISTRY_TOO_LARGE
                                          : task->code;
    assert(code >= HTTP_BADREQUEST);
    doc_set_integer(task, error, "error_code", code);
    doc_set_text(task, error, "message",
                 task_format(task, "%s%s", task->code == TASK_INVALID ? "Invalid schema: " : "",
                             task->message));
    attempt->access.call->status = code >= 1000 ? code / 100 : code;
    const char *text = doc_print(task, error, 0);
    buffer_free(&attempt->response);
    buffer_append(&attempt->response, text, strlen(text) + 1);
}

static void set_response(struct attempt *attempt)
{
    struct http_api_call *call = attempt->access.call;
    call->status = attempt->response.length > 0 ? HTTP_OK : HTTP_NOCONTENT;
    const char *type = registry_response_type(call->accepted_type);
    call->content_type = type != NULL ? type : HTTP_REGISTRY_TYPE;
    if (attempt->task.code != 0) {
        task_free(&attempt->task);
        bool is_described = task_try(&attempt->task, describe_error, attempt);
        assert(is_described);
    }
    statistics_count(&container_of(attempt->access.store, struct registry, store)->statistics,
                     call);
    if (attempt->response.length > 0) {
        size_t length = attempt->response.length - 1;
        call->response = (struct buffer){.data = memory_resize(attempt->response.data, length, 1),
                                         .length = length,
                                         .capacity = length};
        attempt->response = (struct buffer){0};
    }
}

static void handle(struct http_api_call *call)
{
    struct registry *registry = call->service;
    struct attempt attempt = {{&registry->store, call}};
    task_init(&attempt.task);
    serve(registry, &attempt);
    set_response(&attempt);
    task_free(&attempt.task);
    buffer_free(&attempt.response);
}

/* One sync covers all lookups that arrived before it. A large schema gets a thread. */
static enum http_shortcut try_shortcut(struct http_api_call *call)
{
    struct store *store = registry_store(call->service);
    if (!same_text(call->method, "GET") || !(text_starts_with(call->path, "/schemas/ids/") ||
                                             text_starts_with(call->path, "/schemas/guids/"))) {
        return SHORTCUT_NONE;
    }
    if (atomic_load(&store->synced_ns) <= call->arrival_ns ||
        pthread_rwlock_tryrdlock(&store->image_lock) != 0) {
        return SHORTCUT_LATER;
    }
    struct attempt attempt = {{store, call}};
    task_init(&attempt.task);
    struct task_meter meter = {SHORTCUT_MAX_BYTES};
    attempt.task.meter = &meter;
    attempt.task.steps = TASK_MAX_STEPS - SHORTCUT_MAX_STEPS;
    bool is_done =
        task_try(&attempt.task, run_handler, &attempt) || attempt.task.code != TASK_LIMIT;
    pthread_rwlock_unlock(&store->image_lock);
    attempt.task.meter = NULL;
    assert(attempt.query.changes.records.count == 0);
    if (is_done) {
        set_response(&attempt);
    }
    task_free(&attempt.task);
    buffer_free(&attempt.response);
    return is_done ? SHORTCUT_TAKEN : SHORTCUT_NONE;
}

struct registry *registry_new(const struct registry_settings *settings)
{
    struct registry *registry = memory_new_zero(1, sizeof *registry);
    assert(word_index(registry_levels, settings->level) >= 0);
    store_init(&registry->store, settings);
    array_arena_init(&registry->strings);
    pthread_mutex_init(&registry->write_lock, NULL);
    pthread_mutex_init(&registry->statistics.lock, NULL);
    return registry;
}

struct store *registry_store(struct registry *registry)
{
    return &registry->store;
}

const char *registry_topic(const struct registry *registry)
{
    return registry->store.settings.topic;
}

struct remote_registry registry_external(const struct registry *registry)
{
    return registry->store.settings.remote;
}

bool registry_has_external(const struct registry *registry)
{
    return registry->store.settings.remote.urls.count > 0;
}

static const char *unless_empty(struct arena *arena, struct view text)
{
    return text.length > 0 ? text_of(arena, text) : NULL;
}

static void *open_in_broker(const struct service_settings *sources)
{
    struct registry *registry = registry_new(&registry_defaults);
    struct registry_settings *settings = &registry->store.settings;
    struct arena *arena = &registry->strings;
    settings->topic = text_of(arena, sources->topic);
    if (sources->urls.length > 0) {
        settings->remote = (struct remote_registry){
            text_split(arena, text_of(arena, sources->urls), ','),
            unless_empty(arena, sources->login), unless_empty(arena, sources->token), sources->tls};
    }
    return registry;
}

static void close_registry(void *service)
{
    struct registry *registry = service;
    store_destroy(&registry->store);
    pthread_mutex_destroy(&registry->write_lock);
    pthread_mutex_destroy(&registry->statistics.lock);
    arena_free(&registry->strings);
    free(registry);
}

static struct registry_figures sample(void *service)
{
    struct registry *registry = service;
    return statistics_sample(&registry->statistics, &registry->store);
}

const struct http_api registry_api = {handle, .try_shortcut = try_shortcut, .open = open_in_broker,
                                      .close = close_registry, .sample = sample};
