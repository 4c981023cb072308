/* Blocking HTTP and HTTPS requests, through libcurl, which is loaded at its first use. No redirect
 * is followed, and no proxy is used. */
#ifndef OTTLA_SECURITY_HTTP_CLIENT_H
#define OTTLA_SECURITY_HTTP_CLIENT_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/buffer.h"
#include "base/status.h"
#include "security/http_tls.h"

enum { HTTP_CALL_HEADERS = 12 };

/* Keeps its connections until http_client_free. Threads may share it. */
struct http_client {
    pthread_mutex_t lock;
    struct buffer idle;              /* libcurl handles; at most one for each calling thread */
    const atomic_bool *is_cancelled; /* ends a request within a second; may be null */
    struct http_tls tls;             /* its memory is borrowed */
    int64_t connect_ms;
    int64_t request_ms; /* 0, for large transfers: any time, but connect_ms without progress */
    /* The path of a memfd with tls.trusted, once an old libcurl has needed one. */
    char trust_path[sizeof "/proc/self/fd/-2147483648"];
    int trust_file;
};

struct http_client_call {
    const char *method;
    const char *url;
    const char *headers[HTTP_CALL_HEADERS + 1]; /* up to the first null */
    struct view body;                           /* the null view: none */
    const char *login;                          /* USER:PASSWORD, or null */
    const char *token;                          /* a bearer token in its place, or null */
    size_t max_bytes;                           /* of the response's body */
    struct buffer *response;
    long status; /* the results */
    bool has_etag;
    const char *error; /* after a failure; lives as long as the client's `tls` */
};

/* Loads libcurl unless that is done; a request needs it. Safe from every thread. */
MUST_USE bool http_client_load(struct security_failure *failure);

/* STATUS_OK: a whole response came, whatever its status. Another attempt may help after
 * STATUS_TIMEOUT and STATUS_BUSY, but not after STATUS_LIMIT (max_bytes) or STATUS_IO. */
MUST_USE enum status http_client_run(struct http_client *client, struct http_client_call *call);

/* Closes the connections. */
void http_client_free(struct http_client *client);

#endif
