/* One request to the JSON API, as the HTTP listener hands it to the API's implementation. That is a
 * Kafka client of the cluster, which runs on a thread of its own and may block. */
#ifndef OTTLA_BROKER_HTTP_API_CALL_H
#define OTTLA_BROKER_HTTP_API_CALL_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "broker/http/response.h"
#include "broker/security/acl.h"

struct dial_security;

struct http_api_call {
    const char *method;
    const char *path;  /* after HTTP_API_PREFIX; not decoded */
    const char *query; /* likewise; empty if there is none */
    struct view body;
    struct principal principal;
    bool is_read_only;
    const atomic_bool *is_crowded; /* other requests wait for a thread */

    /* The way into the cluster: the brokers' addresses on one listener. */
    const char *host; /* of this node */
    int32_t port;
    /* A new non-blocking socket to this node, whose requests run as the principal; or -1. */
    int (*connect_local)(const struct http_api_call *call);
    const struct dial_security *dial; /* to other nodes, as this node; null: PLAINTEXT */
    int interrupt_fd;                 /* readable when the node stops */
    void *session; /* the connections of an earlier call by this user from this host, or null */

    /* The response. */
    int status;
    const char *content_type;
    const char *allow; /* for status 405; static */
    char *next_cursor; /* owned; for a body that is not JSON; may be null */
    int64_t remaining; /* goes with that */
    struct buffer response;
    int32_t delay_ms; /* a quota's throttle time */
};

struct http_api {
    /* Sets the response, and leaves a session in the call. */
    void (*handle)(struct http_api_call *call);
    /* Does not block. */
    void (*free_session)(void *session);
};

#endif
