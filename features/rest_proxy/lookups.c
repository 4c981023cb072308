/* The broker's registry runs on the request's own thread, with its principal. Another one costs a
 * connection for each lookup, so its responses are kept for a short time. */
#include "features/rest_proxy/lookups.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"
#include "io/clock.h"
#include "features/registry/registry.h"

enum { CACHE_BYTES = 2 * 1024 * 1024, CACHE_MS = 10000, SERVER_ERROR = 500 };

struct cached {
    UT_hash_handle hh;
    uint64_t end_ms;
    size_t bytes;
    char texts[]; /* the request and the response */
};

struct lookup_cache {
    pthread_mutex_t lock;
    struct cached *entries; /* oldest first */
    size_t bytes;
};

struct lookup {
    struct rest_exchange *exchange;
    const char *method;
    const char *path;
    const struct doc *body;
    const char *body_text;
    const struct doc *response;
};

struct lookup_cache *lookup_cache_new(void)
{
    struct lookup_cache *cache = memory_new_zero(1, sizeof *cache);
    pthread_mutex_init(&cache->lock, NULL);
    return cache;
}

static void evict(struct lookup_cache *cache, size_t max_bytes)
{
    struct cached *entry;
    struct cached *next;
    HASH_ITER(hh, cache->entries, entry, next) {
        if (cache->bytes <= max_bytes && entry->end_ms > clock_monotonic_ms()) {
            break;
        }
        cache->bytes -= entry->bytes;
        HASH_DEL(cache->entries, entry); // NOLINT(clang-analyzer-unix.Malloc): uthash's list
        free(entry);
    }
}

void lookup_cache_free(struct lookup_cache *cache)
{
    evict(cache, 0);
    pthread_mutex_destroy(&cache->lock);
    free(cache);
}

static struct view cache_get(struct lookup_cache *cache, struct arena *arena, const char *request)
{
    struct cached *entry;
    pthread_mutex_lock(&cache->lock);
    evict(cache, CACHE_BYTES);
    HASH_FIND_STR(cache->entries, request, entry); // NOLINT(clang-analyzer-unix.Malloc): uthash
    struct view response = entry != NULL
                               ? arena_copy(arena, view_text(entry->texts + strlen(request) + 1))
                               : VIEW_NULL;
    pthread_mutex_unlock(&cache->lock);
    return response;
}

static void cache_put(struct lookup_cache *cache, const char *request, const char *response)
{
    size_t bytes = sizeof(struct cached) + strlen(request) + strlen(response) + 2;
    struct cached *entry = memory_new(bytes);
    *entry = (struct cached){.end_ms = clock_monotonic_ms() + CACHE_MS, .bytes = bytes};
    stpcpy(stpcpy(entry->texts, request) + 1, response);
    pthread_mutex_lock(&cache->lock);
    HASH_ADD_KEYPTR(hh, cache->entries, entry->texts, strlen(request), entry);
    cache->bytes += bytes;
    evict(cache, CACHE_BYTES);
    pthread_mutex_unlock(&cache->lock);
}

static void ask_remote(struct task *task, void *context)
{
    struct lookup *lookup = context;
    struct rest_proxy *proxy = lookup->exchange->proxy;
    const char *request = task_format(task, "%s %s", lookup->path, lookup->body_text);
    struct view known = cache_get(proxy->lookups, lookup->exchange->arena, request);
    if (known.data != NULL) {
        lookup->response = doc_parse(task, known, 0);
        return;
    }
    struct remote_registry remote = proxy->settings.registry;
    remote.end_ms = clock_monotonic_ms() + REGISTRY_REMOTE_MS;
    lookup->response = remote_call(task, &remote, lookup->method, lookup->path, lookup->body);
    if (!text_ends_with(lookup->path, "/latest")) {
        cache_put(proxy->lookups, request, doc_print(task, lookup->response, 0));
    }
}

static void ask_own(struct task *task, void *context)
{
    struct lookup *lookup = context;
    struct rest_exchange *exchange = lookup->exchange;
    size_t length = strcspn(lookup->path, "?");
    struct http_api_call inner = exchange->call->derive(exchange->call);
    inner.service = exchange->proxy->registry;
    inner.method = lookup->method;
    inner.path = task_copy(task, lookup->path, length);
    inner.query = lookup->path + length + (lookup->path[length] != 0);
    inner.body = view_text(lookup->body_text);
    registry_api.handle(&inner);
    int status = inner.status;
    struct view text = buffer_move_to_arena(&inner.response, exchange->arena);
    lookup->response = doc_parse(task, text, 0);
    if (status != REST_OK) {
        task_fail(task, status, "%s", remote_member(task, lookup->response, "message"));
    }
}

static const struct doc *intercept(struct task *task, void *context, const char *method,
                                   const char *path, const struct doc *body)
{
    struct rest_exchange *exchange = context;
    struct lookup lookup = {exchange, method, path, body,
                            body != NULL ? doc_print(task, body, 0) : ""};
    bool is_own =
        exchange->proxy->registry != NULL && exchange->proxy->settings.registry.urls.count == 0;
    if (clock_monotonic_ms() >= exchange->end_ms || atomic_load(&exchange->call->is_abandoned)) {
        task_fail(task, REST_KAFKA_RETRIABLE, "No time is left to look up a schema.");
    }
    if (!task_try(task, is_own ? ask_own : ask_remote, &lookup)) {
        task->code = task->code == TASK_LIMIT                                          ? TASK_LIMIT
                     : task->code == HTTP_UNAUTHORIZED || task->code == HTTP_FORBIDDEN ? REST_DENIED
                     : task->code >= SERVER_ERROR ? REST_KAFKA_RETRIABLE
                                                  : REST_BAD_SCHEMA;
        rest_rethrow(task, REST_BAD_SCHEMA, "Schema Registry: ");
    }
    return lookup.response;
}

struct remote_registry rest_registry(struct rest_exchange *exchange)
{
    return (struct remote_registry){.intercept = intercept, .context = exchange};
}
