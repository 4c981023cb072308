/* S3's addresses, listings and settings. */
#include "broker/store/s3_store.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "base/list.h"
#include "broker/config/remote/http_tls_keys.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/store/s3_signature.h"

enum { KMS_KEY_MAX_BYTES = 2048 };

struct s3_store {
    struct http_store store;
    const char *scheme;
    const char *host;
    const char *root; /* "/", or "/BUCKET/" in path style */
    struct s3_upload_options upload;
};

static const char *list_query(const struct store_target *target, struct arena *arena)
{
    const char *query = ARENA_TEXT(arena, "delimiter=%%2F&list-type=2&prefix=%s",
                                   store_http_encode(arena, view_text(target->folder)));
    if (target->token[0] != '\0') {
        return ARENA_TEXT(arena, "continuation-token=%s&%s",
                          store_http_encode(arena, view_text(target->token)), query);
    }
    if (target->after == NULL) {
        return query;
    }
    struct view key = arena_format(arena, "%s%s", target->folder, target->after);
    return ARENA_TEXT(arena, "%s&start-after=%s", query, store_http_encode(arena, key));
}

static void prepare(struct http_store *store, struct http_client_call *call,
                    const struct store_target *target, const struct store_credentials *credentials,
                    struct arena *arena)
{
    const struct s3_store *s3 = container_of(store, struct s3_store, store);
    bool is_listing = target->name == NULL;
    const struct s3_target request = {
        store->credentials.region, s3->host,
        is_listing ? s3->root : ARENA_TEXT(arena, "%s%s%s", s3->root, store->prefix, target->name),
        is_listing ? list_query(target, arena) : "",
        call->body.length > 0 ? s3->upload : (struct s3_upload_options){0}};
    call->url = ARENA_TEXT(arena, "%s%s%s%s%s", s3->scheme, s3->host, request.path,
                           is_listing ? "?" : "", request.query);
    s3_sign(call, &request, credentials, arena);
}

static const char *setting(struct s3_store *s3, enum config_key key, const char *fallback)
{
    const char *value = remote_key(s3->store.credentials.config, key, &s3->store.arena);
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
                store_variable("AWS_ENDPOINT_URL_S3", store_variable("AWS_ENDPOINT_URL", NULL)));
    const char *url = custom != NULL ? custom
                                     : ARENA_TEXT(&s3->store.arena, "https://s3.%s.amazonaws.com",
                                                  s3->store.credentials.region);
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
    s3->host = ARENA_TEXT(&s3->store.arena, "%s%s%.*s", is_in_path ? "" : bucket,
                          is_in_path ? "" : ".", length, host);
    s3->root = is_in_path ? ARENA_TEXT(&s3->store.arena, "/%s/", bucket) : "/";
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

/* For S3 and for the endpoints of credentials. */
static bool read_tls(struct s3_store *s3, struct security_failure *failure)
{
    const struct config *config = s3->store.credentials.config;
    struct http_tls *tls = &s3->store.http.tls;
    const struct http_tls_keys keys = {"ottla.remote.s3.", .url_key = "ottla.remote.s3.endpoint",
                                       .has_https = http_tls_is_https(s3->scheme) ||
                                                    aws_credentials_may_use_https(config)};
    const struct tls_setting bundle = {"AWS_CA_BUNDLE", store_variable("AWS_CA_BUNDLE", NULL)};
    bool is_read = config_read_http_tls(config, keys, CONFIG_OTTLA_REMOTE_S3_CA_LOCATION,
                                        &s3->store.arena, tls, failure);
    if (bundle.value != NULL && tls->bundle == NULL && tls->trusted.length == 0) {
        http_tls_set_bundle(tls, bundle, &s3->store.arena);
    }
    return is_read;
}

static bool configure(struct http_store *store, struct security_failure *failure)
{
    struct s3_store *s3 = container_of(store, struct s3_store, store);
    store->credentials.region =
        setting(s3, CONFIG_OTTLA_REMOTE_S3_REGION,
                store_variable("AWS_REGION", store_variable("AWS_DEFAULT_REGION", "us-east-1")));
    if (!is_word(store->credentials.region)) {
        return security_fail(failure, "ottla.remote.s3.region is not the name of a region");
    }
    const char *fault = set_upload_options(s3);
    fault = fault != NULL ? fault : set_endpoint(s3, store->bucket);
    return fault != NULL ? security_fail(failure, "%s", fault) : read_tls(s3, failure);
}

const struct store_dialect s3_dialect = {
    .size = sizeof(struct s3_store),
    .credentials = &aws_credentials,
    .configure = configure,
    .prepare = prepare,
    .object_path = "/ListBucketResult/Contents/Key",
    .folder_path = "/ListBucketResult/CommonPrefixes/Prefix",
    .token_path = "/NextContinuationToken",
    .end_path = "/ListBucketResult/IsTruncated",
    .end_text = "false",
};
