/* The user name of a token, and the claims that a listener requires. */
#ifndef OTTLA_SECURITY_OAUTH_CLAIMS_H
#define OTTLA_SECURITY_OAUTH_CLAIMS_H

#include "security/oauth/jwt.h"

struct name_source {
    char *claim; /* null: none */
    char *prefix;
};

/* Starts zeroed. */
struct claim_rules {
    struct name_source user;
    struct name_source fallback; /* for a token without the user's claim */
    char *required;              /* "name=value,..."; null: none */
};

/* Takes over `user_claim`, and reads the keys ottla.oauth.*. With `may_collide`, a fallback needs
 * no prefix. */
MUST_USE bool claim_rules_read(struct claim_rules *rules, char *user_claim, bool may_collide,
                               const struct sasl_settings *settings,
                               struct security_failure *failure);
void claim_rules_free(struct claim_rules *rules);

/* The user name, to be freed. Null if there is none, or a required claim is missing. */
char *claim_rules_apply(const struct claim_rules *rules, const struct jwt *jwt,
                        struct security_failure *failure);

#endif
