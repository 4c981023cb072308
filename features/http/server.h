/* The HTTP listener (ottla.http.listener), on a thread of its own: health checks, metrics, the JSON
 * API, the Schema Registry and the console. Each port of ottla.schema.registry.listener and of
 * ottla.rest.proxy.listener is a further server of this kind. */
#ifndef OTTLA_FEATURES_HTTP_SERVER_H
#define OTTLA_FEATURES_HTTP_SERVER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/status.h"

struct broker;
struct http_services;
struct http_server;
struct service_memory;

/* Binds the port and serves from now on; the broker must be configured, but not open.
 * *server is null if there is no port to serve. An error is logged,
 * and is to fail the start. */
MUST_USE enum status http_server_start(struct broker *broker, const struct http_services *api,
                                       struct service_memory *memory, struct http_server **server);

/* Stops the REST Proxy before the broker stops, so that its consumers can commit and leave their
 * groups. Null is allowed. */
void http_server_stop_proxy(struct http_server *server);

/* Ends the thread and closes all sockets; before the broker is freed. Null is allowed. */
void http_server_stop(struct http_server *server);

/* After the shards are closed, which may hold parts of a scrape. Null is allowed. */
void http_server_free(struct http_server *server);

/* Makes the checks of http_server_start, and leaves nothing open. */
MUST_USE enum status http_server_check(struct broker *broker, bool binds_ports);

#endif
