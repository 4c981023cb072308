/* A JSON Web Key Set (RFC 7517), and the check of a token's signature against it. Only public keys
 * are used: an unsigned token or an HMAC is never accepted. OpenSSL must be loaded. */
#ifndef OTTLA_SECURITY_OAUTH_JWKS_H
#define OTTLA_SECURITY_OAUTH_JWKS_H

#include "security/oauth/jwt.h"

struct jwks;

enum { JWKS_MAX_KEYS = 1000 };

enum jwks_verdict { JWKS_VALID, JWKS_INVALID, JWKS_UNKNOWN_KEY };

/* Keys that cannot verify signatures are skipped. Null if none is left. */
struct jwks *jwks_parse(struct view text, struct security_failure *failure);

/* Null is allowed. */
void jwks_free(struct jwks *jwks);

/* Sets the failure unless the signature is valid. Safe from every thread. */
enum jwks_verdict jwks_verify(const struct jwks *jwks, const struct jwt *jwt,
                              struct security_failure *failure);

#endif
