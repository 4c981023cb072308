/* The REST Proxy's requests to a Schema Registry: the broker's own, or one behind a URL. */
#ifndef OTTLA_FEATURES_REST_PROXY_LOOKUPS_H
#define OTTLA_FEATURES_REST_PROXY_LOOKUPS_H

#include "features/rest_proxy/exchange.h"

/* Recent responses of a registry behind a URL, for all threads. */
struct lookup_cache *lookup_cache_new(void);
void lookup_cache_free(struct lookup_cache *cache);

/* For the functions of remote_registry.h, which then fail with the proxy's codes. */
struct remote_registry rest_registry(struct rest_exchange *exchange);

#endif
