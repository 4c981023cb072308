/* The server side of OAUTHBEARER (RFC 7628). It validates JWTs against the keys of
 * sasl.oauthbearer.jwks.endpoint.url. Without that key it accepts unsigned tokens, as Kafka does,
 * and logs a warning. */
#ifndef OTTLA_SECURITY_OAUTH_SERVER_H
#define OTTLA_SECURITY_OAUTH_SERVER_H

#include "security/sasl.h"

struct oidc;

/* Null on a failure, whose text names the key and the cause. */
struct sasl_provider *oauth_server_open(const struct sasl_settings *settings,
                                        struct security_failure *failure);

/* Whether its logins can have groups. Null is allowed. */
bool oauth_server_reads_groups(const struct sasl_provider *provider);

/* The client for the console's sign-in; null without one, or for a null provider. */
const struct oidc *oauth_server_oidc(const struct sasl_provider *provider);

#endif
