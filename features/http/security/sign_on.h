/* The steps of the console's sign-in with OpenID Connect. They need no login, and have threads of
 * their own, so a provider that hangs delays no other request. */
#ifndef OTTLA_FEATURES_HTTP_SECURITY_SIGN_ON_H
#define OTTLA_FEATURES_HTTP_SECURITY_SIGN_ON_H

#include "broker/config/config.h"
#include "features/http/api/call.h"
#include "broker/security/sasl_listener.h"

/* Its service is the API's `struct sasl_listener`, which must offer the sign-in. */
extern const struct http_api sign_on_api;

/* Whether the request is for one of the steps. */
bool sign_on_is_path(struct evhttp_request *request);

/* Whether the listener, which may be null, offers it. */
bool sign_on_is_offered(const struct sasl_listener *sasl);

/* False, with a log line, if the keys ask for a sign-in that the listener cannot offer. */
MUST_USE bool sign_on_check(const struct config *config, const struct sasl_listener *sasl);

/* Responds for a listener that does not offer it. */
void sign_on_respond_off(struct evhttp_request *request);

#endif
