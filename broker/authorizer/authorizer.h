/* The authorizer's settings: authorizer.class.name, super.users and
 * allow.everyone.if.no.acl.found. They are immutable, so every thread may read them. */
#ifndef OTTLA_BROKER_AUTHORIZER_AUTHORIZER_H
#define OTTLA_BROKER_AUTHORIZER_AUTHORIZER_H

#include "base/arena.h"
#include "base/status.h"
#include "broker/authorizer/acl_rules.h"
#include "broker/config/config.h"

struct authorizer;

/* Makes it in the arena; null if none is configured. The configuration must outlive it. On a
 * failure it logs the key and the cause. */
MUST_USE enum status authorizer_open(const struct config *config, struct arena *arena,
                                     const struct authorizer **authorizer);

/* The policy for the user and its groups. The authorizer may be null. */
enum acl_policy authorizer_policy(const struct authorizer *authorizer,
                                  const struct principal *principal);

/* How many super users are groups. The authorizer may be null. */
size_t authorizer_super_groups(const struct authorizer *authorizer);

#endif
