/* Verifies credentials on a thread of its own, one at a time, so that key derivation delays neither
 * health checks nor shards. All calls are for the HTTP thread. The queue holds at most one login
 * for each connection. */
#ifndef OTTLA_FEATURES_HTTP_SECURITY_LOGIN_QUEUE_H
#define OTTLA_FEATURES_HTTP_SECURITY_LOGIN_QUEUE_H

#include <stdint.h>

#include "features/http/connections.h"
#include "features/http/security/verify.h"

struct login_queue;
struct scram_directory;

struct login_queue_settings {
    struct event_base *base;
    struct http_connections *connections;
    const struct sasl_listener *sasl;
    int failure_delay_ms; /* connection.failed.authentication.delay.ms */
    /* A login is verified. Called at once, also if its connection has closed. */
    void (*verified)(void *context, const char *address, const char *scheme,
                     const struct http_login *login);
    /* The request goes on; after a failure, only when the delay is over. */
    void (*done)(void *context, struct evhttp_request *request, const struct http_login *login);
    void *context;
    struct scram_directory *directory;
};

/* Null if the system has no descriptor left. */
struct login_queue *login_queue_new(const struct login_queue_settings *settings);

/* Parks the request until its login is done. The credentials are copied. */
void login_queue_add(struct login_queue *queue, struct evhttp_request *request,
                     const struct http_credentials *credentials);

/* Waits for the login that is running, and drops the others. Null is allowed. */
void login_queue_free(struct login_queue *queue);

#endif
