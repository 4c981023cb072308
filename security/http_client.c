/* The only user of libcurl. It calls the library through a table, as in curl.easy_init(). The
 * headers and the library may be of different versions, each 7.74 or later. */
#include "security/http_client.h"

#define CURL_DISABLE_TYPECHECK
#include <assert.h>
#include <curl/curl.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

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

/* By their numbers in libcurl's ABI. Headers from 7.85 on deprecate the first, whose successor
 * older libraries lack. Headers before 7.77 lack the second. */
#define OPTION_PROTOCOLS ((CURLoption)(CURLOPTTYPE_LONG + 181))
#define OPTION_CAINFO_BLOB ((CURLoption)(CURLOPTTYPE_BLOB + 309))

#define SET(transfer, option, value) \
    keep_failure(transfer, curl.easy_setopt((transfer)->handle, option, value))

struct transfer {
    CURL *handle;
    CURLcode code; /* the first failure */
    struct curl_slist *headers;
};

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

static void keep_failure(struct transfer *transfer, CURLcode code)
{
    if (transfer->code == CURLE_OK) {
        transfer->code = code;
    }
}

static bool is_unsupported(CURLcode code)
{
    return code == CURLE_UNKNOWN_OPTION || code == CURLE_NOT_BUILT_IN;
}

/* Turns off a feature that the library may have been built without. */
static void turn_off(struct transfer *transfer, CURLoption option, const char *value)
{
    CURLcode code = curl.easy_setopt(transfer->handle, option, value);
    keep_failure(transfer, is_unsupported(code) ? CURLE_OK : code);
}

/* All requests share one path, because libcurl reuses a connection only for the same one. */
static bool open_trust_file(struct http_client *client)
{
    struct view pem = client->tls.trusted;
    pthread_mutex_lock(&client->lock);
    int file = client->trust_path[0] == '\0' ? memfd_create("trusted", MFD_CLOEXEC) : -1;
    if (file >= 0 && write(file, pem.data, pem.length) == (ssize_t)pem.length) {
        client->trust_file = file;
        (void)snprintf(client->trust_path, sizeof client->trust_path, "/proc/self/fd/%d", file);
    } else if (file >= 0) {
        close(file);
    }
    bool is_open = client->trust_path[0] != '\0';
    pthread_mutex_unlock(&client->lock);
    return is_open;
}

/* libcurl does not write to the bytes. */
static CURLcode set_blob(struct transfer *transfer, CURLoption option, struct view bytes)
{
    struct curl_blob blob = {.len = bytes.length, .flags = CURL_BLOB_NOCOPY};
    memcpy((void *)&blob.data, (const void *)&bytes.data, sizeof blob.data);
    return curl.easy_setopt(transfer->handle, option, &blob);
}

/* A library that takes no certificates from memory gets the path of a memfd. */
static void set_trusted(struct transfer *transfer, struct http_client *client)
{
    CURLcode code = set_blob(transfer, OPTION_CAINFO_BLOB, client->tls.trusted);
    if (!is_unsupported(code)) {
        keep_failure(transfer, code);
    } else if (open_trust_file(client)) {
        SET(transfer, CURLOPT_CAINFO, client->trust_path);
    } else {
        keep_failure(transfer, CURLE_SSL_CACERT_BADFILE);
    }
}

static void set_tls(struct transfer *transfer, struct http_client *client)
{
    const struct http_tls *tls = &client->tls;
    if (tls->bundle != NULL) {
        turn_off(transfer, CURLOPT_CAPATH, NULL);
        SET(transfer, CURLOPT_CAINFO, tls->bundle);
    } else if (tls->trusted.length > 0) {
        turn_off(transfer, CURLOPT_CAPATH, NULL);
        set_trusted(transfer, client);
    }
    if (tls->identity.length > 0) {
        keep_failure(transfer, set_blob(transfer, CURLOPT_SSLCERT_BLOB, tls->identity));
        keep_failure(transfer, set_blob(transfer, CURLOPT_SSLKEY_BLOB, tls->identity));
    }
    if (tls->skips_host_check) {
        SET(transfer, CURLOPT_SSL_VERIFYHOST, 0L);
    }
}

static void configure(struct transfer *transfer, struct http_client *client)
{
    SET(transfer, OPTION_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
    SET(transfer, CURLOPT_NOSIGNAL, 1L);
    turn_off(transfer, CURLOPT_PROXY, "");
    SET(transfer, CURLOPT_USERAGENT, "ottla");
    SET(transfer, CURLOPT_NOPROGRESS, (long)(client->is_cancelled == NULL));
    SET(transfer, CURLOPT_XFERINFOFUNCTION, on_progress);
    SET(transfer, CURLOPT_XFERINFODATA, client);
    SET(transfer, CURLOPT_CONNECTTIMEOUT_MS, (long)client->connect_ms);
    SET(transfer, CURLOPT_TIMEOUT_MS, (long)client->request_ms);
    if (client->request_ms == 0) {
        SET(transfer, CURLOPT_BUFFERSIZE, (long)LARGE_BUFFER_BYTES);
        SET(transfer, CURLOPT_LOW_SPEED_LIMIT, (long)MIN_BYTES_PER_SECOND);
        SET(transfer, CURLOPT_LOW_SPEED_TIME, (long)(client->connect_ms + 999) / 1000);
    }
}

static void add_header(struct transfer *transfer, const char *line)
{
    struct curl_slist *headers = curl.slist_append(transfer->headers, line);
    if (headers == NULL) {
        keep_failure(transfer, CURLE_OUT_OF_MEMORY);
    } else {
        transfer->headers = headers;
    }
}

static void set_call(struct transfer *transfer, struct http_client_call *call)
{
    add_header(transfer, "Expect:");
    for (const char *const *line = call->headers; *line != NULL; line++) {
        add_header(transfer, *line);
    }
    SET(transfer, CURLOPT_URL, call->url);
    SET(transfer, CURLOPT_CUSTOMREQUEST, call->method);
    SET(transfer, CURLOPT_HTTPHEADER, transfer->headers);
    if (call->token != NULL) {
        SET(transfer, CURLOPT_XOAUTH2_BEARER, call->token);
        SET(transfer, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    } else if (call->login != NULL) {
        SET(transfer, CURLOPT_USERPWD, call->login);
    }
    SET(transfer, CURLOPT_WRITEFUNCTION, on_data);
    SET(transfer, CURLOPT_WRITEDATA, call);
    SET(transfer, CURLOPT_HEADERFUNCTION, on_header);
    SET(transfer, CURLOPT_HEADERDATA, call);
    if (call->body.data != NULL) {
        SET(transfer, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.length);
        SET(transfer, CURLOPT_POSTFIELDS, call->body.data);
    }
}

static CURLcode perform(CURL *handle, struct http_client *client, struct http_client_call *call)
{
    struct transfer transfer = {handle};
    configure(&transfer, client);
    set_tls(&transfer, client);
    set_call(&transfer, call);
    if (transfer.code == CURLE_OK) {
        transfer.code = curl.easy_perform(handle);
    }
    curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &call->status);
    curl.easy_reset(handle);
    curl.slist_free_all(transfer.headers);
    return transfer.code;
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
    case CURLE_UNKNOWN_OPTION:
    case CURLE_NOT_BUILT_IN:
    case CURLE_BAD_FUNCTION_ARGUMENT:
    case CURLE_URL_MALFORMAT:
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CERTPROBLEM:
        return STATUS_IO;
    case CURLE_SSL_CACERT_BADFILE:
        call->error = client->tls.bundle != NULL ? client->tls.bundle_error : call->error;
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
    if (client->trust_path[0] != '\0') {
        close(client->trust_file);
    }
    buffer_free(&client->idle);
    pthread_mutex_destroy(&client->lock);
}
