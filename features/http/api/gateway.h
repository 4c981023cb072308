/* Runs API requests on threads of their own, and connects those to this node's request handlers.
 * All functions but http_gateway_free run on the HTTP thread, or while there is none. */
#ifndef OTTLA_FEATURES_HTTP_API_GATEWAY_H
#define OTTLA_FEATURES_HTTP_API_GATEWAY_H

#include "features/http/api/call.h"
#include "features/http/connections.h"
#include "io/service_memory.h"

struct broker;
struct http_gateway;

/* The pool for the bodies that arrive on a port of this kind; null for HTTP_SERVICE_NONE. */
struct memory_pool *http_gateway_bodies(struct service_memory *memory, enum http_service kind);

/* `memory` must outlive `base`, which frees unsent responses. Null if the system has no descriptor
 * left. Without a broker, calls have no way into a cluster, and no ACLs apply. */
struct http_gateway *http_gateway_new(struct broker *broker, struct event_base *base,
                                      struct http_connections *connections,
                                      const struct http_api *api, void *service,
                                      struct service_memory *memory, enum http_service kind);

/* Takes an authenticated request below the service's prefix, and responds later. */
void http_gateway_request(struct http_gateway *gateway, struct evhttp_request *request,
                          const struct principal *principal);

/* Interrupts the running requests and waits for their threads. Every request gets a response. */
void http_gateway_stop(struct http_gateway *gateway);

/* After that, and after the broker is freed, whose connections refer to it. Null is allowed. */
void http_gateway_free(struct http_gateway *gateway);

/* The way for shards into the registry's gateway. It lives as long as that. */
const struct schema_directory *http_gateway_directory(struct http_gateway *gateway);

#endif
