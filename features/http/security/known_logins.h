/* SCRAM logins that were verified, so that each request of a user need not derive a key again. An
 * entry is a keyed hash of the name, the password and the stored credential, so it stops matching
 * when that changes. It belongs to one thread at a time. */
#ifndef OTTLA_FEATURES_HTTP_SECURITY_KNOWN_LOGINS_H
#define OTTLA_FEATURES_HTTP_SECURITY_KNOWN_LOGINS_H

#include "features/http/security/verify.h"
#include "security/scram_server.h"

struct known_logins;

/* The directory must outlive the result. */
struct known_logins *known_logins_new(struct scram_directory *directory);
void known_logins_free(struct known_logins *known);

/* http_credentials_verify, which is quick for a known login. */
void known_logins_verify(struct known_logins *known, const struct sasl_listener *sasl,
                         const struct http_credentials *credentials, struct http_login *login);

#endif
