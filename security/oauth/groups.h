/* The groups that a token's claim lists. */
#ifndef OTTLA_SECURITY_OAUTH_GROUPS_H
#define OTTLA_SECURITY_OAUTH_GROUPS_H

#include "security/oauth/jwt.h"

/* Sets `groups` as in struct sasl_exchange. `path` is the claim's name, with dots between nested
 * ones. One string is one group, or is split at `delimiter` unless that is 0. It fails if it cannot
 * know all groups, because a Deny for a missing one would be skipped. */
MUST_USE bool jwt_read_groups(const struct jwt *jwt, const char *path, char delimiter,
                              char **groups, struct security_failure *failure);

#endif
