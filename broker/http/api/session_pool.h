/* Keeps the Kafka connections of finished API requests for a short time. Without it each request
 * would connect and log in to the other brokers. All functions run on the HTTP thread. */
#ifndef OTTLA_BROKER_HTTP_API_SESSION_POOL_H
#define OTTLA_BROKER_HTTP_API_SESSION_POOL_H

#include "broker/http/api/call.h"

struct event_base;
struct session_pool;

/* An empty pool. */
struct session_pool *session_pool_new(struct event_base *base, const struct http_api *api);

/* Frees the sessions too. Null is allowed. */
void session_pool_free(struct session_pool *pool);

/* Removes a session of the same user and host; null if there is none. */
void *session_pool_take(struct session_pool *pool, const struct principal *principal);

/* Takes over the session, if that is not null. */
void session_pool_put(struct session_pool *pool, const struct principal *principal, void *session);

#endif
