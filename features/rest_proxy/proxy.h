/* A REST Proxy with Confluent's API: v2, and a part of v3. It is a client of the cluster. */
#ifndef OTTLA_FEATURES_REST_PROXY_PROXY_H
#define OTTLA_FEATURES_REST_PROXY_PROXY_H

#include "features/http/api/call.h"
#include "client/config.h"

struct rest_proxy;

/* Its calls need a proxy as their `service`. */
extern const struct http_api rest_proxy_api;

/* A proxy outside a broker. It takes the properties that it knows, and borrows their strings and
 * `client`. Null after it has logged an invalid one. rest_proxy_api.close frees it. */
struct rest_proxy *rest_proxy_new(struct props *props, const struct client_config *client,
                                  struct service_memory *memory);

#endif
