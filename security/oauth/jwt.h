/* JSON Web Tokens in the compact form (RFC 7519): their syntax and the checks of their claims. */
#ifndef OTTLA_SECURITY_OAUTH_JWT_H
#define OTTLA_SECURITY_OAUTH_JWT_H

#include <jansson.h>

#include "base/arena.h"
#include "security/sasl.h"

enum { JWT_MAX_BYTES = 256 * 1024 };

/* Nothing in it is verified. */
struct jwt {
    json_t *header;
    json_t *claims;
    const char *algorithm;
    const char *key_id;      /* null: none */
    struct view signed_text; /* a part of the parsed text */
    struct view signature;
    struct arena arena;
};

/* The requirements on a token's claims. */
struct jwt_rules {
    char *issuer;    /* null: any */
    char *audiences; /* comma-separated, one must be there; null: any */
    int64_t skew_ms;
    bool needs_bearer_type; /* in the claim typ or token_type */
};

/* jwt_free releases the token, also after a failure. */
MUST_USE bool jwt_parse(struct view text, struct jwt *jwt, struct security_failure *failure);
void jwt_free(struct jwt *jwt);

/* The claim as milliseconds since 1970. False if it is missing or not a number. */
bool jwt_time(const struct jwt *jwt, const char *claim, int64_t *time_ms);

/* Whether the claim is this string, or an array with it. */
bool jwt_claim_has(const struct jwt *jwt, const char *claim, struct view value);

/* False if a claim breaks the rules. */
MUST_USE bool jwt_check_claims(const struct jwt *jwt, const struct jwt_rules *rules, int64_t now_ms,
                               struct security_failure *failure);

/* Appends the bytes in Base64 with the URL alphabet, without padding. */
void jwt_encode_base64(struct view bytes, struct buffer *text);

/* Appends a token with these claims and no signature. */
void jwt_write_unsecured(const json_t *claims, struct buffer *text);

/* Base64 with the URL alphabet; padding is optional. False if it is invalid or the arena full. */
MUST_USE bool jwt_decode_base64(struct arena *arena, struct view text, struct view *bytes);

#endif
