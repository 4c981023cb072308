/* The state that outlives a request: its Kafka connections for a short time, its producer id, and
 * the throttle time of its user. All functions run on the HTTP thread. */
#ifndef OTTLA_FEATURES_HTTP_API_SESSION_POOL_H
#define OTTLA_FEATURES_HTTP_API_SESSION_POOL_H

#include "features/http/api/call.h"

struct event_base;
struct session_pool;

/* An empty pool. */
struct session_pool *session_pool_new(struct event_base *base, const struct http_api *api);

/* Frees the sessions too. Null is allowed. */
void session_pool_free(struct session_pool *pool);

/* Gives the call a session of the same user and host if it lacks one, a producer id if it is a
 * POST, and its user's remaining throttle time. */
void session_pool_lend(struct session_pool *pool, struct http_api_call *call);

/* Takes over the call's producer id and its delay. */
void session_pool_note(struct session_pool *pool, struct http_api_call *call);

/* Takes over the session, if that is not null. */
void session_pool_put(struct session_pool *pool, const struct principal *principal, void *session);

#endif
