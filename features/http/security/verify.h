/* Checks HTTP credentials against the SASL mechanisms of a listener, so that both have the same
 * users. Safe from every thread. */
#ifndef OTTLA_FEATURES_HTTP_SECURITY_VERIFY_H
#define OTTLA_FEATURES_HTTP_SECURITY_VERIFY_H

#include "features/http/security/authorization.h"
#include "broker/security/sasl_listener.h"

struct http_login {
    bool is_valid;
    char *user;                      /* owned; only claimed unless is_valid; null: not known */
    struct security_failure failure; /* for the log, never for the client */
    enum sasl_mechanism mechanism;   /* the last one tried */
    struct login_term term;
    char *groups; /* owned; as in struct sasl_exchange */
};

/* Frees the user and the groups, and sets them to null. */
void http_login_free(struct http_login *login);

/* Whether the listener has a mechanism for passwords, or for tokens. */
bool http_takes_basic(const struct sasl_listener *sasl);
bool http_takes_bearer(const struct sasl_listener *sasl);

/* It blocks: it may derive keys or fetch a JWKS. A failure takes as long for an unknown user as for
 * a wrong password. */
void http_credentials_verify(const struct sasl_listener *sasl,
                             const struct http_credentials *credentials, struct http_login *login);

#endif
