/* Blocking HTTP requests to S3 and to sources of credentials, over connections that are kept. No
 * redirect is followed, and no proxy is used. */
#ifndef OTTLA_BROKER_STORE_HTTP_CLIENT_H
#define OTTLA_BROKER_STORE_HTTP_CLIENT_H

#include <pthread.h>

#include "base/arena.h"
#include "storage/remote/object_store.h"

enum { HTTP_CALL_HEADERS = 12 };

/* A C string in an arena without a limit. */
#define ARENA_TEXT(arena, ...) ((const char *)arena_format(arena, __VA_ARGS__).data)

struct http_client {
    pthread_mutex_t lock;
    struct buffer idle; /* libcurl handles; at most one for each calling thread */
    const atomic_bool *is_cancelled;
    const char *ca_file; /* null: the system's certificates */
    int32_t timeout_ms;  /* without progress */
};

struct http_client_call {
    const char *method;
    const char *url;
    const char *headers[HTTP_CALL_HEADERS + 1]; /* up to the first null */
    struct view body;                           /* the null view: none */
    size_t max_bytes;                           /* of the response's body */
    struct buffer *response;
    long status; /* the result */
    bool has_etag;
};

/* STATUS_OK: a whole response came, whatever its status. */
MUST_USE enum status http_client_run(struct http_client *client, struct http_client_call *call,
                                     struct store_error *error);

/* Adds a header line, which is borrowed. */
void http_client_add_header(struct http_client_call *call, const char *line);

/* Describes a response that is no success by its status and AWS error code. STATUS_NOT_FOUND for a
 * missing object, STATUS_CORRUPT for a truncated one, STATUS_BUSY if another attempt may help, else
 * STATUS_IO. */
enum status http_client_failure(const struct http_client_call *call, struct store_error *error);

/* Closes the connections. */
void http_client_free(struct http_client *client);

/* Percent-encodes all but the unreserved characters of RFC 3986. */
const char *http_client_encode(struct arena *arena, struct view text);

#endif
