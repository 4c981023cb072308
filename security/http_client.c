/* The only user of libcurl. It calls the library through a table, as in curl.easy_init(). */
#include "security/http_client.h"

#define CURL_DISABLE_TYPECHECK
#include <assert.h>
#include <curl/curl.h>
#include <string.h>
#include <strings.h>

#include "security/library.h"

/* curl.h also defines these functions as macros. */
#undef curl_easy_setopt
#undef curl_easy_getinfo

/* clang-format off */
#define CURL_FUNCTIONS(F) \
    F(easy_cleanup) F(easy_getinfo) F(easy_init) F(easy_perform) F(easy_setopt) F(easy_strerror) \
    F(easy_reset) F(global_init) F(slist_append) F(slist_free_all)
/* clang-format on */
#define CURL_FIELD(name) __typeof__(curl_##name) *(name);
#define CURL_PLACE(name) {"curl_" #name, offsetof(struct curl_table, name)},

enum { LARGE_BUFFER_BYTES = 262144, MIN_BYTES_PER_SECOND = 1024 };

static struct curl_table {
    CURL_FUNCTIONS(CURL_FIELD)
} curl;
static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct security_failure load_failure; /* empty: loaded */

static void load(void)
{
    static const struct library_symbol symbols[] = {CURL_FUNCTIONS(CURL_PLACE){NULL, 0}};
    library_load("libcurl.so.4", "libcurl (package libcurl4 or libcurl)", symbols, &curl,
                 &load_failure);
    if (load_failure.text[0] == '\0' && curl.global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        security_fail(&load_failure, "cannot initialize libcurl");
    }
}

bool http_client_load(struct security_failure *failure)
{
    pthread_once(&once, load);
    return load_failure.text[0] == '\0' || security_fail(failure, "%s", load_failure.text);
}

static size_t on_data(char *bytes, size_t size, size_t count, void *context)
{
    struct http_client_call *call = context;
    assert(size == 1);
    if (call->response->length + count > call->max_bytes) {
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

static CURLcode configure(CURL *handle, struct http_client *client)
{
    struct curl_blob trusted = {client->ca_pem.data, client->ca_pem.length, CURL_BLOB_COPY};
    curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl.easy_setopt(handle, CURLOPT_PROXY, "");
    curl.easy_setopt(handle, CURLOPT_USERAGENT, "ottla");
    curl.easy_setopt(handle, CURLOPT_NOPROGRESS, (long)(client->is_cancelled == NULL));
    curl.easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl.easy_setopt(handle, CURLOPT_XFERINFODATA, client);
    curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, (long)client->connect_ms);
    curl.easy_setopt(handle, CURLOPT_TIMEOUT_MS, (long)client->request_ms);
    if (client->request_ms == 0) {
        curl.easy_setopt(handle, CURLOPT_BUFFERSIZE, (long)LARGE_BUFFER_BYTES);
        curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, (long)MIN_BYTES_PER_SECOND);
        curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, (long)(client->connect_ms + 999) / 1000);
    }
    if (client->ca_file == NULL && trusted.len == 0) {
        return CURLE_OK;
    }
    curl.easy_setopt(handle, CURLOPT_CAPATH, NULL);
    return trusted.len > 0 ? curl.easy_setopt(handle, CURLOPT_CAINFO_BLOB, &trusted)
                           : curl.easy_setopt(handle, CURLOPT_CAINFO, client->ca_file);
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
    curl.easy_setopt(handle, CURLOPT_USERPWD, call->login);
    curl.easy_setopt(handle, CURLOPT_XOAUTH2_BEARER, call->token);
    curl.easy_setopt(handle, CURLOPT_HTTPAUTH,
                     call->token != NULL ? CURLAUTH_BEARER : CURLAUTH_BASIC);
    curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, on_data);
    curl.easy_setopt(handle, CURLOPT_WRITEDATA, call);
    curl.easy_setopt(handle, CURLOPT_HEADERFUNCTION, on_header);
    curl.easy_setopt(handle, CURLOPT_HEADERDATA, call);
    if (call->body.data != NULL) {
        curl.easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.length);
        curl.easy_setopt(handle, CURLOPT_POSTFIELDS, call->body.data);
    }
    CURLcode code = configure(handle, client);
    code = code == CURLE_OK ? curl.easy_perform(handle) : code;
    curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &call->status);
    curl.easy_reset(handle);
    curl.slist_free_all(headers);
    return code;
}

enum status http_client_run(struct http_client *client, struct http_client_call *call)
{
    CURL *handle = take_handle(client);
    CURLcode code = CURLE_FAILED_INIT;
    call->response->length = 0;
    if (handle != NULL) {
        code = perform(handle, client, call);
        pthread_mutex_lock(&client->lock);
        buffer_append(&client->idle, &handle, sizeof handle);
        pthread_mutex_unlock(&client->lock);
    }
    call->error = curl.easy_strerror(code);
    switch (code) {
    case CURLE_OK:
        return STATUS_OK;
    case CURLE_WRITE_ERROR:
        call->error = "the response is larger than expected";
        return STATUS_LIMIT;
    case CURLE_URL_MALFORMAT:
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
        return STATUS_IO;
    default:
        return code == CURLE_OPERATION_TIMEDOUT ? STATUS_TIMEOUT : STATUS_BUSY;
    }
}

void http_client_free(struct http_client *client)
{
    while (client->idle.length > 0) {
        curl.easy_cleanup(take_handle(client));
    }
    buffer_free(&client->idle);
    pthread_mutex_destroy(&client->lock);
}
