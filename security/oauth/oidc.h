/* A client of OpenID Connect's authorization code flow, with PKCE (RFC 7636), and of the device
 * flow (RFC 8628). It keeps no state, so
 * each step of a sign-in may reach another broker. All calls block, and are safe from every
 * thread. */
#ifndef OTTLA_SECURITY_OAUTH_OIDC_H
#define OTTLA_SECURITY_OAUTH_OIDC_H

#include "security/oauth/endpoint.h"
#include "security/oauth/jwt.h"

struct oidc;

struct oidc_call {
    const atomic_bool *is_cancelled;
    struct security_failure failure; /* no secret is in it */
    bool is_unavailable;             /* the provider did not respond, so a later call may work */
    char error[32];                  /* the provider's error code, or empty */
};

/* Reads the keys with this prefix, without a request to the provider. Null on a failure. */
struct oidc *oidc_open(struct sasl_setting issuer, const char *prefix,
                       const struct sasl_settings *settings, struct security_failure *failure);

/* Null is allowed for both. */
void oidc_free(struct oidc *oidc);
bool oidc_takes_id_token(const struct oidc *oidc, const struct jwt *jwt);

/* The three steps return null on a failure. The first returns the `url` for the browser, and the
 * `state`, `verifier` and `nonce` that it must keep. `prompts` makes the provider ask the user. */
json_t *oidc_start(const struct oidc *oidc, const char *redirect, bool prompts,
                   struct oidc_call *call);

struct oidc_code {
    const char *code;
    const char *redirect;
    const char *verifier;
    const char *nonce;
};

/* These return the `token` for logins, not yet validated, and a `refresh_token` or null. */
json_t *oidc_redeem(const struct oidc *oidc, const struct oidc_code *code, struct oidc_call *call);
json_t *oidc_refresh(const struct oidc *oidc, const char *refresh_token, struct oidc_call *call);

struct oidc_device {
    const char *url; /* for the person, with `user_code` */
    const char *user_code;
    int interval_ms; /* to wait before each poll */
    bool is_pending;
    uint64_t end_ms;
    json_t *response; /* owns the texts */
};

/* After a success, oidc_device_free releases the device. */
MUST_USE bool oidc_start_device(const struct oidc *oidc, struct oidc_device *device,
                                struct oidc_call *call);
void oidc_device_free(struct oidc_device *device);

/* Returns as oidc_redeem. `is_pending` stays while the person can still confirm the code. */
json_t *oidc_poll_device(const struct oidc *oidc, struct oidc_device *device,
                         struct oidc_call *call);

/* RFC 7009. True also if the provider has no such endpoint. */
MUST_USE bool oidc_revoke(const struct oidc *oidc, const char *refresh_token,
                          struct oidc_call *call);

#endif
