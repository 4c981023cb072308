/* The Authorization header: Basic (RFC 7617) and Bearer (RFC 6750). Pure. */
#ifndef OTTLA_FEATURES_HTTP_SECURITY_AUTHORIZATION_H
#define OTTLA_FEATURES_HTTP_SECURITY_AUTHORIZATION_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/status.h"
#include "base/view.h"

/* Both are C strings, not empty and without control characters. */
struct http_credentials {
    const char *user;   /* null: `secret` is a bearer token */
    const char *secret; /* the password or the token */
    bool is_delegated;  /* they are a delegation token's id and HMAC */
    bool is_over_http;  /* as in struct sasl_exchange */
};

/* Parses the header's value into the arena. False if it is malformed or of another scheme, or if
 * the arena is full. */
MUST_USE bool http_credentials_parse(struct view header, struct arena *arena,
                                     struct http_credentials *credentials);

#endif
