/* One thread's recent results of acl_allowed_operations. A decision takes several binary searches,
 * which would cost a small produce request several percent. */
#ifndef OTTLA_BROKER_AUTHORIZER_ACL_CACHE_H
#define OTTLA_BROKER_AUTHORIZER_ACL_CACHE_H

#include "broker/authorizer/acl_rules.h"

struct acl_cache;

/* acl_allowed_operations. `*cache` starts as null. It keeps a reference to the table, and forgets
 * all results when a question has another one. */
uint32_t acl_cache_allowed_operations(struct acl_cache **cache, const struct acl_question *question,
                                      struct view name);

/* Null is allowed. */
void acl_cache_free(struct acl_cache *cache);

#endif
