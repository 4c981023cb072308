/* A request that fails transiently is repeated for seconds; longer outages are the caller's. */
#include "broker/store/s3_store.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/list.h"
#include "base/memory.h"
#include "broker/config/remote/http_tls_keys.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/store/s3_signature.h"
#include "broker/store/xml.h"
#include "io/random.h"
#include "security/openssl.h"

enum { MIN_BACKOFF_MS = 25, MAX_BACKOFF_MS = 3200, MAX_TIMEOUTS = 2 };
enum { PAGE_BYTES = 8 * 1024 * 1024, MAX_PAGES = 10000 };
enum { TOKEN_BYTES = 4096, ETAG_BYTES = 256, KMS_KEY_MAX_BYTES = 2048 };

struct s3_store {
    struct object_store base;
    struct arena arena;
    struct http_client http;
    struct aws_credential_cache credentials;
    const char *scheme;
    const char *host;
    const char *root;   /* "/", or "/BUCKET/" in path style */
    const char *prefix; /* a folder */
    struct s3_upload_options upload;
};

struct page {
    const char *prefix;
    struct object_listing *listing;
    bool is_listing;
    bool is_truncated;
    bool has_passed; /* a key was at or above `before` */
};

static struct s3_store *s3_of(struct object_store *store)
{
    return container_of(store, struct s3_store, base);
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

static enum status attempt(struct s3_store *s3, struct http_client_call call, const char *name,
                           const char *query, struct store_error *error)
{
    struct aws_credentials credentials;
    struct arena arena;
    enum status status = aws_credentials_get(&s3->credentials, &credentials, error);
    if (status != STATUS_OK) {
        return status;
    }
    arena_init(&arena, SIZE_MAX / 2);
    const struct s3_target target = {
        s3->credentials.region, s3->host,
        name == NULL ? s3->root : ARENA_TEXT(&arena, "%s%s%s", s3->root, s3->prefix, name), query,
        call.body.length > 0 ? s3->upload : (struct s3_upload_options){0}};
    call.url = ARENA_TEXT(&arena, "%s%s%s%s%s", s3->scheme, s3->host, target.path,
                          query[0] != '\0' ? "?" : "", query);
    s3_sign(&call, &target, &credentials, &arena);
    status = aws_http_run(&s3->http, &call, error);
    if (status == STATUS_OK && call.status / 100 != 2) {
        status = aws_http_failure(&call, error);
    } else if (status == STATUS_OK && name != NULL && !is_confirmed(&call)) {
        aws_http_failure(&call, error);
        status = store_fail(error, STATUS_BUSY,
                            "%s, but the response has no ETag or is an error page", error->text);
    }
    if (status != STATUS_OK && call.status == 403) {
        store_fail(error, status, "%s, with credentials from %s", error->text, credentials.source);
    }
    arena_free(&arena);
    return status;
}

/* Sleeps for up to 1.5 times `wait_ms`. False if the request should fail instead. */
static bool back_off(const struct s3_store *s3, int wait_ms)
{
    if (wait_ms > MAX_BACKOFF_MS || wait_ms > s3->http.connect_ms / 3) {
        return false;
    }
    for (int left_ms = wait_ms + (int)random_below((uint64_t)wait_ms / 2);
         left_ms > 0 && !s3->base.is_cancelled; left_ms -= MIN_BACKOFF_MS) {
        poll(NULL, 0, left_ms < MIN_BACKOFF_MS ? left_ms : MIN_BACKOFF_MS);
    }
    return !s3->base.is_cancelled;
}

/* A request for an object, or with a query for the bucket. */
static enum status request(struct s3_store *s3, struct http_client_call call, const char *name,
                           const char *query, struct store_error *error)
{
    struct buffer unused = {0};
    assert((name == NULL) == (query[0] != '\0'));
    call.response = call.response != NULL ? call.response : &unused;
    enum status status = attempt(s3, call, name, query, error);
    int timeouts = status == STATUS_TIMEOUT;
    for (int wait_ms = MIN_BACKOFF_MS; (status == STATUS_BUSY || status == STATUS_TIMEOUT) &&
                                       timeouts < MAX_TIMEOUTS && back_off(s3, wait_ms);
         wait_ms *= 2) {
        status = attempt(s3, call, name, query, error);
        timeouts += status == STATUS_TIMEOUT;
    }
    buffer_free(&unused);
    return status == STATUS_BUSY ? STATUS_IO : status;
}

static enum status put(struct object_store *store, const char *name, struct view bytes,
                       struct store_error *error)
{
    return request(s3_of(store), (struct http_client_call){"PUT", .body = bytes}, name, "", error);
}

static enum status get(struct object_store *store, const char *name, struct object_range range,
                       struct buffer *out, struct store_error *error)
{
    struct http_client_call call = {"GET", .max_bytes = range.length, .response = out};
    const struct object_name header = object_name(
        "Range: bytes=%" PRIu64 "-%" PRIu64, range.position, range.position + range.length - 1);
    if (!range.is_whole) {
        aws_http_add_header(&call, header.text);
        buffer_extend(out, range.length); /* one allocation */
    }
    return request(s3_of(store), call, name, "", error);
}

static void read_element(void *context, const char *path, const char *text)
{
    struct page *page = context;
    size_t length = strlen(page->prefix);
    bool is_key = strcmp(path, "/ListBucketResult/Contents/Key") == 0;
    if (strcmp(path, "/ListBucketResult/IsTruncated") == 0) {
        page->is_listing = true;
        page->is_truncated = strcmp(text, "false") != 0;
    } else if ((is_key || strcmp(path, "/ListBucketResult/CommonPrefixes/Prefix") == 0) &&
               strncmp(text, page->prefix, length) == 0) {
        const char *before = page->listing->before;
        object_listing_add(page->listing, text + length);
        page->has_passed |= is_key && before != NULL && strcmp(text + length, before) >= 0;
    }
}

/* Replaces the continuation token; it is empty after the last page. */
static enum status list_page(struct s3_store *s3, const char *folder, struct page page,
                             char token[TOKEN_BYTES], struct store_error *error)
{
    struct arena arena;
    struct buffer xml = {0};
    assert(!page.is_listing);
    arena_init(&arena, SIZE_MAX / 2);
    page.prefix = ARENA_TEXT(&arena, "%s%s", s3->prefix, folder);
    const char *query = ARENA_TEXT(&arena, "delimiter=%%2F&list-type=2&prefix=%s",
                                   aws_http_encode(&arena, view_text(page.prefix)));
    if (token[0] != '\0') {
        query = ARENA_TEXT(&arena, "continuation-token=%s&%s",
                           aws_http_encode(&arena, view_text(token)), query);
    } else if (page.listing->after != NULL) {
        const char *key = ARENA_TEXT(&arena, "%s%s", page.prefix, page.listing->after);
        query =
            ARENA_TEXT(&arena, "%s&start-after=%s", query, aws_http_encode(&arena, view_text(key)));
    }
    const struct http_client_call call = {"GET", .max_bytes = PAGE_BYTES, .response = &xml};
    enum status status = request(s3, call, NULL, query, error);
    token[0] = '\0';
    if (status == STATUS_OK &&
        (!xml_read(buffer_view(&xml), read_element, &page) || !page.is_listing ||
         (page.is_truncated && !page.has_passed &&
          !xml_find(buffer_view(&xml), "/NextContinuationToken", token, TOKEN_BYTES)))) {
        status = store_fail(error, STATUS_IO, "the response is not a ListObjectsV2 result");
    }
    buffer_free(&xml);
    arena_free(&arena);
    return status;
}

static enum status list(struct object_store *store, const char *folder,
                        struct object_listing *listing, struct store_error *error)
{
    char token[TOKEN_BYTES] = "";
    for (int i = 0; i < MAX_PAGES; i++) {
        enum status status =
            list_page(s3_of(store), folder, (struct page){NULL, listing}, token, error);
        if (status != STATUS_OK || token[0] == '\0' ||
            listing->names->length > OBJECT_LISTING_MAX_BYTES) {
            return status;
        }
        if (listing->max_names > 0 && listing->count >= listing->max_names) {
            listing->is_partial = true;
            return STATUS_OK;
        }
    }
    return store_fail(error, STATUS_LIMIT, "it has more than %d pages", MAX_PAGES);
}

static enum status remove_object(struct object_store *store, const char *name,
                                 struct store_error *error)
{
    return name[strlen(name) - 1] == '/'
               ? STATUS_OK
               : request(s3_of(store), (struct http_client_call){"DELETE"}, name, "", error);
}

static void close_store(struct object_store *store)
{
    struct s3_store *s3 = s3_of(store);
    refresher_free(&s3->credentials.refresher);
    http_client_free(&s3->http);
    arena_free(&s3->arena);
    free(s3);
}

static const char *setting(struct s3_store *s3, enum config_key key, const char *fallback)
{
    const char *value = remote_key(s3->credentials.config, key, &s3->arena);
    return value != NULL ? value : fallback;
}

static bool is_word(const char *text)
{
    return object_name_is_valid(text) && strchr(text, '/') == NULL;
}

/* Returns what is wrong, or null. */
static const char *set_endpoint(struct s3_store *s3, const char *bucket)
{
    const char *custom =
        setting(s3, CONFIG_OTTLA_REMOTE_S3_ENDPOINT,
                aws_variable("AWS_ENDPOINT_URL_S3", aws_variable("AWS_ENDPOINT_URL", NULL)));
    const char *url = custom != NULL ? custom
                                     : ARENA_TEXT(&s3->arena, "https://s3.%s.amazonaws.com",
                                                  s3->credentials.region);
    const char *style = setting(s3, CONFIG_OTTLA_REMOTE_S3_PATH_STYLE,
                                custom != NULL || strchr(bucket, '.') != NULL ? "true" : "false");
    s3->scheme = strncmp(url, "http://", 7) == 0 ? "http://" : "https://";
    const char *host =
        strncmp(url, s3->scheme, strlen(s3->scheme)) == 0 ? url + strlen(s3->scheme) : "";
    int length = (int)strcspn(host, "/@?# \t\r\n");
    if (length == 0 || (host[length] != '\0' && strcmp(host + length, "/") != 0)) {
        return "ottla.remote.s3.endpoint must be http://HOST[:PORT] or https://HOST[:PORT]";
    }
    bool is_in_path = strcasecmp(style, "true") == 0;
    s3->host = ARENA_TEXT(&s3->arena, "%s%s%.*s", is_in_path ? "" : bucket, is_in_path ? "" : ".",
                          length, host);
    s3->root = is_in_path ? ARENA_TEXT(&s3->arena, "/%s/", bucket) : "/";
    return is_in_path || strcasecmp(style, "false") == 0
               ? NULL
               : "ottla.remote.s3.path.style must be true or false";
}

static bool is_kms_key_id(const char *text)
{
    size_t length = 0;
    while (isgraph((unsigned char)text[length])) {
        length++;
    }
    return text[length] == '\0' && length <= KMS_KEY_MAX_BYTES;
}

static const char *set_upload_options(struct s3_store *s3)
{
    const char *class = setting(s3, CONFIG_OTTLA_REMOTE_S3_STORAGE_CLASS, NULL);
    const char *key = setting(s3, CONFIG_OTTLA_REMOTE_S3_SSE_KMS_KEY_ID, NULL);
    const char *sse = setting(s3, CONFIG_OTTLA_REMOTE_S3_SSE, key != NULL ? "aws:kms" : NULL);
    bool is_kms = sse != NULL && (strcmp(sse, "aws:kms") == 0 || strcmp(sse, "aws:kms:dsse") == 0);
    s3->upload = (struct s3_upload_options){class, sse, key};
    if (class != NULL &&
        (!is_word(class) || strcmp(class, "GLACIER") == 0 || strcmp(class, "DEEP_ARCHIVE") == 0)) {
        return "ottla.remote.s3.storage.class must be a class whose objects can be read at once";
    }
    if (sse != NULL && !is_kms && strcmp(sse, "AES256") != 0) {
        return "ottla.remote.s3.sse must be AES256, aws:kms or aws:kms:dsse";
    }
    if (key != NULL && (!is_kms || !is_kms_key_id(key))) {
        return "ottla.remote.s3.sse.kms.key.id must be the id, alias or ARN of a key, and cannot "
               "be used with AES256";
    }
    return NULL;
}

static const char *configure(struct s3_store *s3, const char *location)
{
    if (location[0] == '\0' || !object_name_is_valid(location)) {
        return "the bucket and the prefix may have only A-Z, a-z, 0-9, '.', '_', '-' and single "
               "slashes, and fewer than 400 characters";
    }
    int length = (int)strcspn(location, "/");
    const char *folder =
        ARENA_TEXT(&s3->arena, "%s%s", location, location[strlen(location) - 1] == '/' ? "" : "/");
    assert(length > 0 && folder[length] == '/');
    s3->prefix = folder + length + 1;
    s3->credentials.region =
        setting(s3, CONFIG_OTTLA_REMOTE_S3_REGION,
                aws_variable("AWS_REGION", aws_variable("AWS_DEFAULT_REGION", "us-east-1")));
    if (!is_word(s3->credentials.region)) {
        return "ottla.remote.s3.region is not the name of a region";
    }
    const char *fault = set_upload_options(s3);
    return fault != NULL ? fault
                         : set_endpoint(s3, ARENA_TEXT(&s3->arena, "%.*s", length, location));
}

/* For S3 and for the endpoints of credentials. */
static bool read_tls(struct s3_store *s3, struct security_failure *failure)
{
    const struct config *config = s3->credentials.config;
    struct http_tls *tls = &s3->http.tls;
    const struct http_tls_keys keys = {"ottla.remote.s3.", .url_key = "ottla.remote.s3.endpoint",
                                       .has_https = http_tls_is_https(s3->scheme) ||
                                                    aws_credentials_may_use_https(config)};
    const struct tls_setting bundle = {"AWS_CA_BUNDLE", aws_variable("AWS_CA_BUNDLE", NULL)};
    bool is_read = config_read_http_tls(config, keys, CONFIG_OTTLA_REMOTE_S3_CA_LOCATION,
                                        &s3->arena, tls, failure);
    if (bundle.value != NULL && tls->bundle == NULL && tls->trusted.length == 0) {
        http_tls_set_bundle(tls, bundle, &s3->arena);
    }
    return is_read;
}

struct object_store *s3_store_new(const struct config *config, const char *location,
                                  struct store_error *error)
{
    struct security_failure failure;
    struct s3_store *s3 = memory_new(sizeof *s3);
    *s3 = (struct s3_store){
        .base = {put, get, list, remove_object, close_store},
        .http = {PTHREAD_MUTEX_INITIALIZER, .is_cancelled = &s3->base.is_cancelled,
                 .connect_ms = config_int(config, CONFIG_OTTLA_REMOTE_TIMEOUT_MS)}};
    aws_credentials_init(&s3->credentials, config, &s3->http, &s3->base.is_cancelled);
    arena_init(&s3->arena, SIZE_MAX / 2);
    const char *fault = configure(s3, location);
    if (fault == NULL && openssl_load(&failure) && http_client_load(&failure) &&
        xml_load(&failure) && read_tls(s3, &failure)) {
        return &s3->base;
    }
    store_fail(error, STATUS_INVALID, "%s", fault != NULL ? fault : failure.text);
    close_store(&s3->base);
    return NULL;
}
