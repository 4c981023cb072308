/* Static files of the web console: content negotiation, revalidation and security headers. */
#include "features/http/console.h"

#include <assert.h>
#include <event2/buffer.h>
#include <event2/http.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "features/http/console_files.h"
#include "protocol/compress.h"

static const struct header {
    const char *name;
    const char *value;
} fixed_headers[] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
     "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
     "require-trusted-types-for 'script'; trusted-types 'none'"},
    {"X-Content-Type-Options", "nosniff"},
    {"X-Frame-Options", "DENY"},
    {"Referrer-Policy", "same-origin"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    /* The names carry no version, so a browser must revalidate to notice an upgrade. */
    {"Cache-Control", "no-cache"},
    {"Vary", "Accept, Accept-Encoding"},
};

static const char *request_header(struct evhttp_request *request, const char *name)
{
    const char *value = evhttp_find_header(evhttp_request_get_input_headers(request), name);
    return value != NULL ? value : "";
}

/* Whether a list such as "br, gzip;q=0.8" names the token with a weight above 0. Wildcards do not
 * count: curl accepts any type, and should get the plain text at `/`. */
static bool accepts(const char *list, const char *token)
{
    size_t length = strlen(token);
    while (*(list += strspn(list, ", \t")) != '\0') {
        const char *end = list + strcspn(list, ",");
        if (strcspn(list, ",; \t") == length && strncasecmp(list, token, length) == 0) {
            const char *weight = strcasestr(list + length, "q=");
            return weight == NULL || weight > end || strtod(weight + strlen("q="), NULL) > 0;
        }
        list = end;
    }
    return false;
}

static const struct console_file *find_file(struct evhttp_request *request)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    if (console_files == NULL || path == NULL ||
        (strcmp(path, "/") == 0 && !accepts(request_header(request, "Accept"), "text/html"))) {
        return NULL;
    }
    const struct console_file *file = console_files;
    while (file->path != NULL && strcmp(file->path, path) != 0) {
        file++;
    }
    return file->path != NULL ? file : NULL;
}

static bool is_cached(struct evhttp_request *request, const struct console_file *file)
{
    const char *tags = request_header(request, "If-None-Match");
    assert(strncmp(file->etag, "W/\"", strlen("W/\"")) == 0);
    return strcmp(tags, "*") == 0 || strstr(tags, file->etag + strlen("W/")) != NULL;
}

static void add_inflated(struct evbuffer *body, const struct console_file *file)
{
    struct buffer plain = {0};
    enum status status = compress_unpack(COMPRESSION_GZIP, file->gzip, file->plain_bytes, &plain);
    assert(status == STATUS_OK && plain.length == file->plain_bytes);
    evbuffer_add(body, plain.data, plain.length);
    buffer_free(&plain);
}

static void add_content(struct evhttp_request *request, const struct console_file *file)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    struct evbuffer *body = evhttp_request_get_output_buffer(request);
    bool is_gzip = accepts(request_header(request, "Accept-Encoding"), "gzip");
    char length[sizeof "18446744073709551615"];
    assert(evbuffer_get_length(body) == 0);
    (void)snprintf(length, sizeof length, "%zu", is_gzip ? file->gzip.length : file->plain_bytes);
    evhttp_add_header(headers, "Content-Length", length);
    evhttp_add_header(headers, "Content-Type", file->content_type);
    if (is_gzip) {
        evhttp_add_header(headers, "Content-Encoding", "gzip");
    }
    if (evhttp_request_get_command(request) == EVHTTP_REQ_HEAD) {
        return;
    }
    if (is_gzip) {
        evbuffer_add_reference(body, file->gzip.data, file->gzip.length, NULL, NULL);
    } else {
        add_inflated(body, file);
    }
}

bool http_console_serve(struct evhttp_request *request)
{
    bool is_read = (evhttp_request_get_command(request) & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD)) != 0;
    const struct console_file *file = is_read ? find_file(request) : NULL;
    if (file == NULL) {
        return false;
    }
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    for (size_t i = 0; i < sizeof fixed_headers / sizeof fixed_headers[0]; i++) {
        evhttp_add_header(headers, fixed_headers[i].name, fixed_headers[i].value);
    }
    evhttp_add_header(headers, "ETag", file->etag);
    if (is_cached(request, file)) {
        evhttp_send_reply(request, HTTP_NOTMODIFIED, NULL, NULL);
    } else {
        add_content(request, file);
        evhttp_send_reply(request, HTTP_OK, NULL, NULL);
    }
    return true;
}
