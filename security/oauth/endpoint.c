/* Each request has its own connection: they are minutes apart. Redirects are not followed. */
#include "security/oauth/endpoint.h"

#include <assert.h>
#include <ctype.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/memory.h"
#include "io/clock.h"
#include "io/config_file.h"
#include "security/http_client.h"
#include "security/jaas.h"
#include "security/setting.h"

enum { DEFAULT_TIMEOUT_MS = 10000, PAUSE_SLICE_MS = 100 };

static bool has_prefix(const char *text, const char *prefix)
{
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

/* Takes file:/a, file:///a and file://localhost/a. */
static char *path_of(const char *url)
{
    assert(has_prefix(url, "file:"));
    const char *at = url + strlen("file:");
    at += has_prefix(at, "//localhost/") ? strlen("//localhost") : has_prefix(at, "///") ? 2 : 0;
    char *path = memory_new_zero(strlen(at) + 1, 1);
    for (char *end = path; *at != '\0'; at++, end++) {
        *end = *at;
        if (*at == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2])) {
            *end = (char)strtol((char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        }
    }
    return path;
}

static bool read_tls(struct oauth_endpoint *endpoint, const char *url_key,
                     const struct sasl_settings *settings, struct security_failure *failure)
{
    const struct jaas_entry *jaas = settings->jaas;
    size_t count = jaas != NULL ? jaas->option_count : 0;
    struct tls_setting *options = memory_new_zero(count + 1, sizeof *options);
    struct http_tls_keys keys = {"", options, .url_key = url_key,
                                 .has_https = http_tls_is_https(endpoint->url)};
    for (size_t i = 0; i < count; i++) {
        const char *name = jaas->options[i].name;
        if (has_prefix(name, "ssl.")) {
            options[keys.count++] = (struct tls_setting){name, jaas_option(jaas, name)};
        }
    }
    bool is_read = http_tls_read(&keys, &endpoint->arena, &endpoint->tls, failure);
    free(options);
    return is_read ||
           security_fail(failure, "%s: the option %s", settings->jaas_source, failure->text);
}

void oauth_warn_without_endpoint(struct sasl_setting url, const struct sasl_settings *settings)
{
    struct oauth_endpoint none = {0};
    struct security_failure failure;
    bool is_read = read_tls(&none, url.name, settings, &failure);
    assert(is_read); /* it has read no store */
}

bool oauth_endpoint_open(struct oauth_endpoint *endpoint, struct sasl_setting url,
                         const char *backoff_key, const char *backoff_max_key,
                         const struct sasl_settings *settings, struct security_failure *failure)
{
    assert(endpoint->url == NULL && url.value != NULL);
    endpoint->key = memory_copy_text(url.name);
    endpoint->url = memory_copy_text(url.value);
    endpoint->connect_ms = endpoint->read_ms = endpoint->backoff_max_ms = DEFAULT_TIMEOUT_MS;
    endpoint->backoff_ms = 100;
    arena_init(&endpoint->arena, SIZE_MAX / 2);
    if (!read_tls(endpoint, url.name, settings, failure)) {
        return false;
    }
    if (has_prefix(url.value, "file:")) {
        endpoint->path = path_of(url.value);
        return true;
    }
    if (!has_prefix(url.value, "http://") && !has_prefix(url.value, "https://")) {
        return security_fail(failure, "%s must start with http://, https:// or file:", url.name);
    }
    return (http_client_load(failure) ||
            security_fail(failure, "%s: %s", url.name, failure->text)) &&
           setting_number(setting_of(settings, "sasl.login.connect.timeout.ms"), 1,
                          &endpoint->connect_ms, failure) &&
           setting_number(setting_of(settings, "sasl.login.read.timeout.ms"), 1, &endpoint->read_ms,
                          failure) &&
           setting_number(setting_of(settings, backoff_key), 0, &endpoint->backoff_ms, failure) &&
           setting_number(setting_of(settings, backoff_max_key), 0, &endpoint->backoff_max_ms,
                          failure);
}

void oauth_endpoint_free(struct oauth_endpoint *endpoint)
{
    free(endpoint->key);
    free(endpoint->url);
    free(endpoint->path);
    free(endpoint->token_path);
    arena_free(&endpoint->arena);
}

/* Adds the error code of RFC 6749, section 5.2, if the response has one. */
enum { DESCRIPTION_MAX_BYTES = 160 };

static void describe_status(long status, struct view body, struct security_failure *failure)
{
    json_t *json = json_loadb((const char *)body.data, body.length, 0, NULL);
    const char *error = json_string_value(json_object_get(json, "error"));
    error = error != NULL ? error : "";
    int length = (int)strspn(error, "abcdefghijklmnopqrstuvwxyz_");
    security_fail(failure, "HTTP status %ld%s%.*s", status, length > 0 ? ", " : "", length, error);
    const char *cause = json_string_value(json_object_get(json, "error_description"));
    if (cause != NULL) {
        int shown = 0;
        while (shown < DESCRIPTION_MAX_BYTES && cause[shown] >= ' ' && cause[shown] <= '~') {
            shown++;
        }
        security_fail(failure, "%s (%.*s)", failure->text, shown, cause);
    }
    json_decref(json);
}

static bool read_file(const char *path, struct buffer *content, struct security_failure *failure)
{
    struct arena arena;
    struct view text;
    struct view why;
    arena_init(&arena, SIZE_MAX);
    bool is_read = config_file_read(path, &arena, &text, &why) == STATUS_OK;
    if (is_read) {
        buffer_append(content, text.data, text.length);
    } else {
        security_fail(failure, "%.*s", VIEW_PRINT(why));
    }
    arena_free(&arena);
    return is_read;
}

/* Sets the empty buffer to a C string. */
static bool read_token(const char *path, struct buffer *token, struct security_failure *failure)
{
    if (!read_file(path, token, failure)) {
        return security_fail(failure, "its token file: %s", failure->text);
    }
    while (token->length > 0 && isspace(token->data[token->length - 1])) {
        token->length--;
    }
    bool is_valid = token->length > 0;
    for (size_t i = 0; i < token->length; i++) {
        is_valid &= isgraph(token->data[i]) != 0;
    }
    buffer_append(token, "", 1);
    return is_valid || security_fail(failure, "%s does not have a token as its only line", path);
}

bool oauth_endpoint_request(const struct oauth_endpoint *endpoint, struct oauth_request *request,
                            struct buffer *content, struct security_failure *failure)
{
    struct http_client client = {PTHREAD_MUTEX_INITIALIZER, .is_cancelled = request->is_cancelled,
                                 .tls = endpoint->tls, .connect_ms = endpoint->connect_ms,
                                 .request_ms = endpoint->connect_ms + endpoint->read_ms};
    struct http_client_call call = {"GET", request->url, .max_bytes = ENDPOINT_MAX_BYTES,
                                    .response = content};
    struct buffer token = {0};
    request->is_retriable = false;
    if (request->form != NULL) {
        call.method = "POST";
        call.login = request->form->login;
        call.body = request->form->body;
    } else if (endpoint->token_path != NULL && !read_token(endpoint->token_path, &token, failure)) {
        buffer_free(&token);
        return false;
    }
    call.token = (const char *)token.data;
    enum status status = http_client_run(&client, &call);
    http_client_free(&client);
    buffer_free(&token);
    request->is_retriable = status == STATUS_OK ? call.status >= 500 || call.status == 429
                                                : status == STATUS_BUSY || status == STATUS_TIMEOUT;
    if (status != STATUS_OK) {
        return security_fail(failure, "%s",
                             status == STATUS_LIMIT ? "the response is larger than 1 MiB"
                                                    : call.error);
    }
    if (call.status != 200 && call.status != 201) {
        describe_status(call.status, buffer_view(content), failure);
        return false;
    }
    return true;
}

/* False if the request was cancelled. */
static bool pause_until(struct oauth_endpoint *endpoint, uint64_t end_ms)
{
    uint64_t now_ms = clock_monotonic_ms();
    for (; now_ms < end_ms && !atomic_load(&endpoint->is_cancelled);
         now_ms = clock_monotonic_ms()) {
        poll(NULL, 0, end_ms - now_ms < PAUSE_SLICE_MS ? (int)(end_ms - now_ms) : PAUSE_SLICE_MS);
    }
    return !atomic_load(&endpoint->is_cancelled);
}

const char *oauth_discovered_url(const struct oauth_endpoint *endpoint, const json_t *document,
                                 const char *name, struct security_failure *failure)
{
    const char *url = json_string_value(json_object_get(document, name));
    bool needs_https = http_tls_is_https(endpoint->url);
    if (url != NULL && (http_tls_is_https(url) || (!needs_https && has_prefix(url, "http://")))) {
        return url;
    }
    security_fail(failure, "the discovery document has no %s URL in %s",
                  needs_https ? "https" : "http", name);
    return NULL;
}

/* A discovery document stands for the keys that it names. */
static bool read_url(const struct oauth_endpoint *endpoint, struct oauth_request *request,
                     struct buffer *content, struct security_failure *failure)
{
    request->url = endpoint->url;
    if (!oauth_endpoint_request(endpoint, request, content, failure)) {
        return false;
    }
    if (request->form != NULL || strstr(endpoint->url, OAUTH_DISCOVERY_PATH) == NULL) {
        return true;
    }
    json_t *document = json_loadb((const char *)content->data, content->length, 0, NULL);
    content->length = 0;
    request->url = oauth_discovered_url(endpoint, document, "jwks_uri", failure);
    bool is_read =
        request->url != NULL && oauth_endpoint_request(endpoint, request, content, failure);
    json_decref(document);
    return is_read;
}

bool oauth_endpoint_read(struct oauth_endpoint *endpoint, const struct oauth_form *form,
                         struct buffer *content, struct security_failure *failure)
{
    assert(endpoint->url != NULL && content->length == 0);
    uint64_t end_ms = clock_monotonic_ms() + (uint64_t)endpoint->backoff_max_ms;
    struct oauth_request request = {.form = form, .is_cancelled = &endpoint->is_cancelled};
    for (uint64_t wait_ms = (uint64_t)endpoint->backoff_ms;; wait_ms = 2 * wait_ms + 1) {
        if (endpoint->path != NULL ? read_file(endpoint->path, content, failure)
                                   : read_url(endpoint, &request, content, failure)) {
            return true;
        }
        uint64_t next_ms = clock_monotonic_ms() + wait_ms;
        if (!request.is_retriable || next_ms >= end_ms || !pause_until(endpoint, next_ms)) {
            return security_fail(failure, "%s: %s", endpoint->key, failure->text);
        }
    }
}

void oauth_append_encoded(struct buffer *buffer, const char *text)
{
    for (; *text != '\0'; text++) {
        char escaped[4];
        (void)snprintf(escaped, sizeof escaped, "%%%02X", (uint8_t)*text);
        bool is_plain = isalnum((uint8_t)*text) || strchr("-._*", *text) != NULL;
        buffer_append(buffer, is_plain ? text : escaped, is_plain ? 1 : 3);
    }
}

void oauth_append_field(struct buffer *form, const char *name, const char *value)
{
    if (form->length > 0 && form->data[form->length - 1] != '?') {
        buffer_append(form, "&", 1);
    }
    oauth_append_encoded(form, name);
    buffer_append(form, "=", 1);
    oauth_append_encoded(form, value);
}

void oauth_append_pairs(struct buffer *form, const char *pairs, const char *skipped)
{
    struct view rest = view_text(pairs);
    struct view name;
    struct view value;
    while (setting_take_pair(&rest, &name, &value)) {
        char *texts[] = {view_copy_text(name), view_copy_text(value)};
        if (skipped == NULL || strcmp(texts[0], skipped) != 0) {
            oauth_append_field(form, texts[0], texts[1]);
        }
        free(texts[0]);
        free(texts[1]);
    }
}
