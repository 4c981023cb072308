/* The identity provider's current keys. A thread of its own fetches them again periodically, and
 * when a token names an unknown key. After a failed fetch the previous keys stay in use. */
#ifndef OTTLA_SECURITY_OAUTH_KEY_CACHE_H
#define OTTLA_SECURITY_OAUTH_KEY_CACHE_H

#include "security/oauth/jwt.h"

struct key_cache;

/* Fetches the keys, which may take as long as the endpoint's retries. Null on a failure. */
struct key_cache *key_cache_open(struct sasl_setting url, const struct sasl_settings *settings,
                                 struct security_failure *failure);

/* Null is allowed. */
void key_cache_free(struct key_cache *cache);

/* Checks the signature. Safe from every thread; waits up to a second for a fetch. */
MUST_USE bool key_cache_verify(struct key_cache *cache, const struct jwt *jwt,
                               struct security_failure *failure);

#endif
