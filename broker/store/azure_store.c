/* Azure's addresses, Shared Key signatures and settings. No write is conditional: the repetition of
 * one whose response was lost must succeed.
 *
 * An object is one Put Blob, whose limit of 5,000 MiB is above any object's size. API version
 * 2021-12-02 cannot start a listing at a name, so a sweep and the check of the history keep the
 * marker of an earlier page. */
#include "broker/store/azure_store.h"

#include <assert.h>
#include <string.h>
#include <time.h>

#include "base/base64.h"
#include "base/list.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/store/azure_credentials.h"
#include "io/clock.h"

#define API_VERSION "2021-12-02"
#define LOWER_CASE_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"

struct azure_store {
    struct http_store store;
    const char *account;
    const char *url;  /* of the container */
    const char *path; /* the end of that URL */
};

/* Adds a header unless its value is null. Returns its line in the text to sign, which has the names
 * of only Azure's own headers. */
static const char *add_header(struct http_client_call *call, const char *name, const char *value,
                              struct arena *arena)
{
    bool is_own = strncmp(name, "x-ms-", strlen("x-ms-")) == 0;
    if (value == NULL) {
        return is_own ? "" : "\n";
    }
    store_http_add_header(call, ARENA_TEXT(arena, "%s: %s", name, value));
    return is_own ? ARENA_TEXT(arena, "%s:%s\n", name, value) : ARENA_TEXT(arena, "%s\n", value);
}

/* Returns the text to sign, up to the resource. Its empty lines are headers that are never sent. */
static const char *add_headers(struct http_client_call *call, struct arena *arena)
{
    char date[sizeof "Thu, 01 Jan 2026 00:00:00 GMT"] = "";
    struct tm parts;
    time_t seconds = clock_wall_ms() / 1000;
    bool is_put = call->body.length > 0;
    const char *range = call->headers[0] != NULL ? call->headers[0] + strlen("Range: ") : "";
    (void)strftime(date, sizeof date, "%a, %d %b %Y %H:%M:%S GMT", gmtime_r(&seconds, &parts));
    return ARENA_TEXT(
        arena, "%s\n\n\n%s\n%s%s\n\n\n\n\n%s\n%s%s%s", call->method,
        is_put ? ARENA_TEXT(arena, "%zu", call->body.length) : "",
        add_header(call, "Content-MD5", store_http_md5(arena, call->body), arena),
        add_header(call, "Content-Type", is_put ? "application/octet-stream" : NULL, arena), range,
        add_header(call, "x-ms-blob-type", is_put ? "BlockBlob" : NULL, arena),
        add_header(call, "x-ms-date", date, arena),
        add_header(call, "x-ms-version", API_VERSION, arena));
}

static void add_query(struct http_client_call *call, const char *query, struct arena *arena)
{
    char separator = strchr(call->url, '?') != NULL ? '&' : '?';
    call->url = ARENA_TEXT(arena, "%s%c%s", call->url, separator, query);
}

/* Returns the canonical resource, which has the parameters sorted and not encoded. */
static const char *set_url(const struct azure_store *azure, struct http_client_call *call,
                           const struct store_target *target, struct arena *arena)
{
    const char *count = ARENA_TEXT(arena, "%d", target->page_names);
    const char *const parameters[][2] = {
        {"comp", "list"},      {"delimiter", "/"},         {"marker", target->token},
        {"maxresults", count}, {"prefix", target->folder}, {"restype", "container"},
    };
    const char *blob =
        target->name != NULL ? ARENA_TEXT(arena, "/%s%s", azure->store.prefix, target->name) : "";
    const char *resource = ARENA_TEXT(arena, "/%s%s%s", azure->account, azure->path, blob);
    call->url = ARENA_TEXT(arena, "%s%s", azure->url, blob);
    for (size_t i = 0; target->name == NULL && i < sizeof parameters / sizeof *parameters; i++) {
        const char *encoded = store_http_encode(arena, view_text(parameters[i][1]));
        if (encoded[0] != '\0') {
            add_query(call, ARENA_TEXT(arena, "%s=%s", parameters[i][0], encoded), arena);
            resource = ARENA_TEXT(arena, "%s\n%s:%s", resource, parameters[i][0], parameters[i][1]);
        }
    }
    return resource;
}

static void prepare(struct http_store *store, struct http_client_call *call,
                    const struct store_target *target, const struct store_credentials *credentials,
                    struct arena *arena)
{
    const struct azure_store *azure = container_of(store, struct azure_store, store);
    const char *headers = add_headers(call, arena);
    const char *resource = set_url(azure, call, target, arena);
    if (credentials->is_bearer) {
        call->token = credentials->token;
    } else if (credentials->token[0] != '\0') {
        add_query(call, credentials->token, arena);
    } else {
        struct view key;
        bool is_checked = base64_decode(arena, view_text(credentials->secret), &key);
        assert(is_checked);
        struct view digest =
            store_http_hmac(arena, key, ARENA_TEXT(arena, "%s%s", headers, resource));
        store_http_add_header(call, ARENA_TEXT(arena, "Authorization: SharedKey %s:%s",
                                               azure->account, store_http_base64(arena, digest)));
    }
}

static const char *setting(struct http_store *store, enum config_key key)
{
    return remote_key(store->credentials.config, key, &store->arena);
}

static bool is_name(const char *text, const char *characters, size_t max)
{
    size_t length = strspn(text, characters);
    return text[length] == '\0' && length >= 3 && length <= max;
}

/* An emulator has the account in the path. */
static bool set_endpoint(struct azure_store *azure)
{
    struct http_store *store = &azure->store;
    const char *url = setting(store, CONFIG_OTTLA_REMOTE_AZURE_ENDPOINT);
    if (url == NULL) {
        url = ARENA_TEXT(&store->arena, "https://%s.blob.core.windows.net", azure->account);
    }
    if (strncmp(url, "http://", 7) != 0 && strncmp(url, "https://", 8) != 0) {
        return false;
    }
    azure->url = ARENA_TEXT(&store->arena, "%s%s%s", url, url[strlen(url) - 1] == '/' ? "" : "/",
                            store->bucket);
    const char *host = strchr(azure->url, ':') + strlen("://");
    azure->path = host + strcspn(host, "/@?# \t\r\n");
    return azure->path > host && azure->path[0] == '/' && object_name_is_valid(azure->path + 1);
}

static bool configure(struct http_store *store, struct security_failure *failure)
{
    struct azure_store *azure = container_of(store, struct azure_store, store);
    const char *account = setting(store, CONFIG_OTTLA_REMOTE_AZURE_ACCOUNT);
    int secrets = (setting(store, CONFIG_OTTLA_REMOTE_AZURE_ACCOUNT_KEY) != NULL) +
                  (setting(store, CONFIG_OTTLA_REMOTE_AZURE_SAS_TOKEN) != NULL);
    bool has_identity = setting(store, CONFIG_OTTLA_REMOTE_AZURE_METADATA_URL) != NULL ||
                        setting(store, CONFIG_OTTLA_REMOTE_AZURE_CLIENT_ID) != NULL;
    azure->account = account != NULL ? account : store_variable("AZURE_STORAGE_ACCOUNT", "");
    if (!is_name(azure->account, LOWER_CASE_AND_DIGITS, 24)) {
        return security_fail(failure,
                             "ottla.remote.azure.account must have 3 to 24 of a-z and 0-9");
    }
    if (!is_name(store->bucket, LOWER_CASE_AND_DIGITS "-", 63)) {
        return security_fail(failure, "the container's name must have 3 to 63 of a-z, 0-9 and '-'");
    }
    if (!set_endpoint(azure)) {
        return security_fail(failure,
                             "ottla.remote.azure.endpoint must be http[s]://HOST[:PORT][/PATH]");
    }
    if (secrets + has_identity > 1) {
        return security_fail(failure, "set only one of ottla.remote.azure.account.key, .sas.token "
                                      "and an identity's keys");
    }
    const struct http_tls_keys keys = {
        "ottla.remote.azure.",
        .bundle = {"ottla.remote.azure.ca.location",
                   setting(store, CONFIG_OTTLA_REMOTE_AZURE_CA_LOCATION)},
        .url_key = "ottla.remote.azure.endpoint", .has_https = http_tls_is_https(azure->url)};
    return http_tls_read(&keys, &store->arena, &store->http.tls, failure);
}

const struct store_dialect azure_dialect = {
    .size = sizeof(struct azure_store),
    .credentials = &azure_credentials,
    .configure = configure,
    .prepare = prepare,
    .object_path = "/EnumerationResults/Blobs/Blob/Name",
    .folder_path = "/EnumerationResults/Blobs/BlobPrefix/Name",
    .token_path = "/EnumerationResults/NextMarker",
    .end_path = "/EnumerationResults/NextMarker",
    .end_text = "",
    .ignores_after = true,
};
