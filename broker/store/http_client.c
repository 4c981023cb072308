/* The message of an error response is not reported, because it may quote credentials. */
#include "broker/store/http_client.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "broker/store/xml.h"
#include "security/curl.h"

enum { ERROR_BYTES = 65536, BUFFER_BYTES = 262144, MIN_BYTES_PER_SECOND = 1024, CODE_BYTES = 64 };

static size_t on_data(char *bytes, size_t size, size_t count, void *context)
{
    struct http_client_call *call = context;
    assert(size == 1);
    if (call->response->length + count > call->max_bytes + ERROR_BYTES) {
        return 0;
    }
    buffer_append(call->response, bytes, count);
    return count;
}

static size_t on_header(const char *line, size_t size, size_t count, void *context)
{
    struct http_client_call *call = context;
    assert(size == 1);
    call->has_etag |= count > strlen("etag: \r\n") && strncasecmp(line, "etag:", 5) == 0;
    return count;
}

static int on_progress(void *context, curl_off_t down_total, curl_off_t down, curl_off_t up_total,
                       curl_off_t up)
{
    (void)down_total, (void)down, (void)up_total, (void)up;
    return atomic_load(((struct http_client *)context)->is_cancelled);
}

static CURL *take_handle(struct http_client *client)
{
    CURL *handle = NULL;
    assert(curl.easy_init != NULL);
    pthread_mutex_lock(&client->lock);
    if (client->idle.length > 0) {
        client->idle.length -= sizeof handle;
        memcpy(&handle, client->idle.data + client->idle.length, sizeof handle);
    }
    pthread_mutex_unlock(&client->lock);
    return handle != NULL ? handle : curl.easy_init();
}

static CURLcode perform(CURL *handle, struct http_client *client, struct http_client_call *call)
{
    struct curl_slist *headers = curl.slist_append(NULL, "Expect:");
    for (const char *const *line = call->headers; *line != NULL; line++) {
        headers = curl.slist_append(headers, *line);
    }
    curl.easy_setopt(handle, CURLOPT_URL, call->url);
    curl.easy_setopt(handle, CURLOPT_CUSTOMREQUEST, call->method);
    curl.easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
    curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl.easy_setopt(handle, CURLOPT_PROXY, "");
    curl.easy_setopt(handle, CURLOPT_USERAGENT, "ottla");
    curl.easy_setopt(handle, CURLOPT_BUFFERSIZE, (long)BUFFER_BYTES);
    curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, (long)client->timeout_ms);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, (long)MIN_BYTES_PER_SECOND);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, (client->timeout_ms + 999L) / 1000);
    curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, on_data);
    curl.easy_setopt(handle, CURLOPT_WRITEDATA, call);
    curl.easy_setopt(handle, CURLOPT_BUFFERSIZE, 256L * 1024);
    curl.easy_setopt(handle, CURLOPT_HEADERFUNCTION, on_header);
    curl.easy_setopt(handle, CURLOPT_HEADERDATA, call);
    curl.easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
    curl.easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl.easy_setopt(handle, CURLOPT_XFERINFODATA, client);
    if (client->ca_file != NULL) {
        curl.easy_setopt(handle, CURLOPT_CAPATH, NULL);
        curl.easy_setopt(handle, CURLOPT_CAINFO, client->ca_file);
    }
    if (call->body.data != NULL) {
        curl.easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.length);
        curl.easy_setopt(handle, CURLOPT_POSTFIELDS, call->body.data);
    }
    CURLcode code = curl.easy_perform(handle);
    curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &call->status);
    curl.easy_reset(handle);
    curl.slist_free_all(headers);
    return code;
}

enum status http_client_run(struct http_client *client, struct http_client_call *call,
                            struct store_error *error)
{
    assert(call->method != NULL && call->response != NULL);
    if (strncmp(call->url, "http://", 7) != 0 && strncmp(call->url, "https://", 8) != 0) {
        return store_fail(error, STATUS_INVALID, "the URL must start with http:// or https://");
    }
    CURL *handle = take_handle(client);
    if (handle == NULL) {
        return store_fail(error, STATUS_IO, "cannot initialize libcurl");
    }
    call->response->length = 0;
    CURLcode code = perform(handle, client, call);
    pthread_mutex_lock(&client->lock);
    buffer_append(&client->idle, &handle, sizeof handle);
    pthread_mutex_unlock(&client->lock);
    if (code == CURLE_WRITE_ERROR) {
        return store_fail(error, STATUS_LIMIT, "the response is larger than expected");
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
        return store_fail(error, STATUS_IO, "%s", curl.easy_strerror(code));
    }
    return code == CURLE_OK
               ? STATUS_OK
               : store_fail(error, code == CURLE_OPERATION_TIMEDOUT ? STATUS_TIMEOUT : STATUS_BUSY,
                            "%s", curl.easy_strerror(code));
}

void http_client_add_header(struct http_client_call *call, const char *line)
{
    int count = 0;
    while (call->headers[count] != NULL) {
        count++;
    }
    assert(count < HTTP_CALL_HEADERS);
    call->headers[count] = line;
}

static const char *advice_for(const char *code)
{
    static const char *const advice[][2] = {
        {"NoSuchBucket", " (the bucket does not exist)"},
        {"InvalidAccessKeyId", " (the access key id is wrong)"},
        {"SignatureDoesNotMatch", " (the secret access key is wrong)"},
        {"AccessDenied", " (the credentials lack a permission on the bucket)"},
        {"PermanentRedirect", " (check ottla.remote.s3.region)"},
        {"AuthorizationHeaderMalformed", " (check ottla.remote.s3.region)"},
        {"RequestTimeTooSkewed", " (check this machine's clock)"},
    };
    for (size_t i = 0; i < sizeof advice / sizeof *advice; i++) {
        if (strcmp(code, advice[i][0]) == 0) {
            return advice[i][1];
        }
    }
    return "";
}

enum status http_client_failure(const struct http_client_call *call, struct store_error *error)
{
    char code[CODE_BYTES] = "";
    if (call->response->length <= ERROR_BYTES) {
        xml_find(buffer_view(call->response), "/Error/Code", code, sizeof code);
    }
    bool is_transient = call->status >= 500 || call->status == 408 || call->status == 429 ||
                        strcmp(code, "RequestTimeout") == 0;
    bool is_missing = call->status == 404 && strcmp(code, "NoSuchKey") == 0;
    return store_fail(error,
                      is_missing            ? STATUS_NOT_FOUND
                      : call->status == 416 ? STATUS_CORRUPT
                      : is_transient        ? STATUS_BUSY
                                            : STATUS_IO,
                      "HTTP status %ld%s%s%s", call->status, code[0] != '\0' ? ", " : "", code,
                      advice_for(code));
}

void http_client_free(struct http_client *client)
{
    while (client->idle.length > 0) {
        curl.easy_cleanup(take_handle(client));
    }
    buffer_free(&client->idle);
    pthread_mutex_destroy(&client->lock);
}

const char *http_client_encode(struct arena *arena, struct view text)
{
    char *encoded = arena_take(arena, 3 * text.length + 1, 1);
    char *at = encoded;
    assert(encoded != NULL);
    for (size_t i = 0; i < text.length; i++) {
        int byte = text.data[i];
        bool is_plain = byte > 0 && byte < 128 && (isalnum(byte) || strchr("-._~", byte) != NULL);
        at += is_plain ? snprintf(at, 2, "%c", byte) : snprintf(at, 4, "%%%02X", byte);
    }
    return encoded;
}
