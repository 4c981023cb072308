/* The client side of OAUTHBEARER. The token comes from sasl.oauthbearer.token.endpoint.url, by the
 * client credentials grant or from a file, or is an unsigned one with the claims of the login
 * module's unsecuredLogin* options. */
#ifndef OTTLA_SECURITY_OAUTH_CLIENT_H
#define OTTLA_SECURITY_OAUTH_CLIENT_H

#include "security/sasl.h"

/* Fetches no token yet. Null on a failure, whose text names the key and the cause. */
struct sasl_provider *oauth_client_open(const struct sasl_settings *settings,
                                        struct security_failure *failure);

/* Appends the token with which these settings would log in. It blocks. */
MUST_USE bool oauth_client_token(const struct sasl_settings *settings, struct buffer *token,
                                 struct security_failure *failure);

#endif
