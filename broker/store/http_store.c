/* A request that fails transiently is repeated for seconds; longer outages are the caller's. */
#include "broker/store/http_store.h"

#include <ctype.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/memory.h"
#include "broker/store/xml.h"
#include "io/random.h"
#include "security/openssl.h"

enum { MIN_BACKOFF_MS = 25, MAX_BACKOFF_MS = 3200, MAX_TIMEOUTS = 2 };
enum { PAGE_BYTES = 8 * 1024 * 1024, MAX_PAGES = 10000 };
enum { PAGE_NAMES = 1000, SHORT_PAGE_NAMES = 4 };
enum { TOKEN_BYTES = 4096, ETAG_BYTES = 256 };

struct page {
    const struct store_dialect *dialect;
    const char *prefix;
    struct object_listing *listing;
    bool is_listing;
    bool is_truncated;
    bool has_passed; /* a key was at or above `before` */
};

static struct http_store *store_of(struct object_store *base)
{
    return container_of(base, struct http_store, base);
}

/* A 2xx status may come with a gateway's page, or with S3's <Error> body. Neither is a write, and
 * neither must make an object look corrupt. Objects start with a zero byte or a brace. */
static bool is_confirmed(const struct http_client_call *call)
{
    struct view body = buffer_view(call->response);
    char etag[ETAG_BYTES];
    while (body.length > 0 && isspace(body.data[0])) {
        body = view_slice(body, 1, body.length - 1);
    }
    if (strcmp(call->method, "PUT") == 0) {
        return call->has_etag && (body.length == 0 || xml_find(body, "/ETag", etag, sizeof etag));
    }
    if (strcmp(call->method, "DELETE") == 0) {
        return body.length == 0;
    }
    if (call->status == 206 || body.length == 0) {
        return call->status == 206 || call->has_etag;
    }
    return body.data[0] != '<' && (call->has_etag || !isalpha(body.data[0]));
}

static enum status attempt(struct http_store *store, struct http_client_call call,
                           struct store_target target, struct store_error *error)
{
    struct store_credentials credentials;
    struct arena arena;
    enum status status = credentials_get(&store->credentials, &credentials, error);
    if (status != STATUS_OK) {
        return status;
    }
    arena_init(&arena, SIZE_MAX / 2);
    store->dialect->prepare(store, &call, &target, &credentials, &arena);
    status = credentials.is_bearer && !http_tls_is_https(call.url)
                 ? store_fail(error, STATUS_IO, "%s needs an https endpoint", credentials.source)
                 : store_http_run(&store->http, &call, error);
    if (status == STATUS_OK && call.status / 100 != 2) {
        status = store_http_failure(&call, error);
    } else if (status == STATUS_OK && target.name != NULL && !is_confirmed(&call)) {
        store_http_failure(&call, error);
        status = store_fail(error, STATUS_BUSY,
                            "%s, but the response has no ETag or is an error page", error->text);
    }
    if (status != STATUS_OK && (call.status == 401 || call.status == 403)) {
        store_fail(error, status, "%s, with credentials from %s", error->text, credentials.source);
    }
    arena_free(&arena);
    return status;
}

/* Sleeps for up to 1.5 times `wait_ms`. False if the request should fail instead. */
static bool back_off(const struct http_store *store, int wait_ms)
{
    if (wait_ms > MAX_BACKOFF_MS || wait_ms > store->http.connect_ms / 3) {
        return false;
    }
    for (int left_ms = wait_ms + (int)random_below((uint64_t)wait_ms / 2);
         left_ms > 0 && !store->base.is_cancelled; left_ms -= MIN_BACKOFF_MS) {
        poll(NULL, 0, left_ms < MIN_BACKOFF_MS ? left_ms : MIN_BACKOFF_MS);
    }
    return !store->base.is_cancelled;
}

static enum status request(struct http_store *store, struct http_client_call call,
                           struct store_target target, struct store_error *error)
{
    struct buffer unused = {0};
    call.response = call.response != NULL ? call.response : &unused;
    enum status status = attempt(store, call, target, error);
    int timeouts = status == STATUS_TIMEOUT;
    for (int wait_ms = MIN_BACKOFF_MS; (status == STATUS_BUSY || status == STATUS_TIMEOUT) &&
                                       timeouts < MAX_TIMEOUTS && back_off(store, wait_ms);
         wait_ms *= 2) {
        status = attempt(store, call, target, error);
        timeouts += status == STATUS_TIMEOUT;
    }
    buffer_free(&unused);
    return status == STATUS_BUSY ? STATUS_IO : status;
}

static enum status put(struct object_store *base, const char *name, struct view bytes,
                       struct store_error *error)
{
    return request(store_of(base), (struct http_client_call){"PUT", .body = bytes},
                   (struct store_target){name}, error);
}

static enum status get(struct object_store *base, const char *name, struct object_range range,
                       struct buffer *out, struct store_error *error)
{
    struct http_client_call call = {"GET", .max_bytes = range.length, .response = out};
    const struct object_name header = object_name(
        "Range: bytes=%" PRIu64 "-%" PRIu64, range.position, range.position + range.length - 1);
    if (!range.is_whole) {
        store_http_add_header(&call, header.text);
        buffer_extend(out, range.length); /* one allocation */
    }
    return request(store_of(base), call, (struct store_target){name}, error);
}

static void read_element(void *context, const char *path, const char *text)
{
    struct page *page = context;
    size_t length = strlen(page->prefix);
    bool is_key = strcmp(path, page->dialect->object_path) == 0;
    if (strcmp(path, page->dialect->end_path) == 0) {
        page->is_listing = true;
        page->is_truncated = strcmp(text, page->dialect->end_text) != 0;
    } else if ((is_key || strcmp(path, page->dialect->folder_path) == 0) &&
               strncmp(text, page->prefix, length) == 0) {
        const char *before = page->listing->before;
        object_listing_add(page->listing, text + length);
        page->has_passed |= is_key && before != NULL && strcmp(text + length, before) >= 0;
    }
}

/* Replaces the continuation token; it is empty after the last page. */
static enum status list_page(struct http_store *store, const char *folder,
                             struct object_listing *listing, int page_names,
                             char token[TOKEN_BYTES], struct store_error *error)
{
    struct arena arena;
    struct buffer xml = {0};
    arena_init(&arena, SIZE_MAX / 2);
    struct page page = {store->dialect, ARENA_TEXT(&arena, "%s%s", store->prefix, folder), listing};
    const struct store_target target = {NULL, page.prefix, token, listing->after, page_names};
    const struct http_client_call call = {"GET", .max_bytes = PAGE_BYTES, .response = &xml};
    enum status status = request(store, call, target, error);
    token[0] = '\0';
    if (status == STATUS_OK &&
        (!xml_read(buffer_view(&xml), read_element, &page) || !page.is_listing ||
         (page.is_truncated && !page.has_passed &&
          !xml_find(buffer_view(&xml), store->dialect->token_path, token, TOKEN_BYTES)))) {
        status = store_fail(error, STATUS_IO, "the response is not a listing");
    }
    buffer_free(&xml);
    arena_free(&arena);
    return status;
}

static enum status list(struct object_store *base, const char *folder,
                        struct object_listing *listing, struct store_error *error)
{
    char token[TOKEN_BYTES] = "";
    struct buffer *bookmark = store_of(base)->dialect->ignores_after ? listing->bookmark : NULL;
    if (bookmark != NULL && bookmark->length > 0) {
        memcpy(token, bookmark->data, bookmark->length);
    }
    for (int i = 0; i < MAX_PAGES; i++) {
        int page_names = i == 0 && listing->is_tail ? SHORT_PAGE_NAMES : PAGE_NAMES;
        enum status status = list_page(store_of(base), folder, listing, page_names, token, error);
        if (status != STATUS_OK || token[0] == '\0' ||
            listing->names->length > OBJECT_LISTING_MAX_BYTES) {
            return status;
        }
        if (bookmark != NULL && listing->count == 0) { /* no later part needs the pages so far */
            bookmark->length = 0;
            buffer_append(bookmark, token, strlen(token));
        }
        if (listing->max_names > 0 && listing->count >= listing->max_names) {
            listing->is_partial = true;
            return STATUS_OK;
        }
    }
    return store_fail(error, STATUS_LIMIT, "it has more than %d pages", MAX_PAGES);
}

static enum status remove_object(struct object_store *base, const char *name,
                                 struct store_error *error)
{
    return name[strlen(name) - 1] == '/'
               ? STATUS_OK
               : request(store_of(base), (struct http_client_call){"DELETE"},
                         (struct store_target){name}, error);
}

static void close_store(struct object_store *base)
{
    struct http_store *store = store_of(base);
    refresher_free(&store->credentials.refresher);
    http_client_free(&store->http);
    arena_free(&store->arena);
    free(store);
}

static bool set_location(struct http_store *store, const char *location,
                         struct security_failure *failure)
{
    if (location[0] == '\0' || !object_name_is_valid(location)) {
        return security_fail(failure, "its path may have only A-Z, a-z, 0-9, '.', '_', '-' and "
                                      "single slashes, and 1 to 399 characters");
    }
    int length = (int)strcspn(location, "/");
    const char *end = location[strlen(location) - 1] == '/' ? "" : "/";
    store->bucket = ARENA_TEXT(&store->arena, "%.*s", length, location);
    store->prefix = ARENA_TEXT(&store->arena, "%s%s", location, end) + length + 1;
    return true;
}

struct object_store *http_store_new(const struct store_dialect *dialect,
                                    const struct config *config, const char *location,
                                    struct store_error *error)
{
    struct security_failure failure;
    struct http_store *store = memory_new_zero(1, dialect->size);
    *store = (struct http_store){
        .base = {put, get, list, remove_object, close_store},
        .dialect = dialect,
        .http = {PTHREAD_MUTEX_INITIALIZER, .is_cancelled = &store->base.is_cancelled,
                 .connect_ms = config_int(config, CONFIG_OTTLA_REMOTE_TIMEOUT_MS)},
        .credentials = {dialect->credentials, config, &store->http}};
    credentials_init(&store->credentials, &store->base.is_cancelled);
    arena_init(&store->arena, SIZE_MAX / 2);
    if (set_location(store, location, &failure) && openssl_load(&failure) &&
        http_client_load(&failure) && xml_load(&failure) && dialect->configure(store, &failure)) {
        return &store->base;
    }
    store_fail(error, STATUS_INVALID, "%s", failure.text);
    close_store(&store->base);
    return NULL;
}
