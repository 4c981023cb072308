/* The search for a valid certification path. OpenSSL's own builder cannot serve: it picks one
 * issuer by name and key identifier and never tries another, so it fails where subjects repeat. */
#ifndef OTTLA_SECURITY_X509_PATH_H
#define OTTLA_SECURITY_X509_PATH_H

#include "security/x509/validation.h"

enum { PATH_MAX_CERTIFICATES = 11 }; /* with the trust anchor */

/* Searches a path from `leaf` to a certificate of `trusted`, through any of `others` in any
 * order. */
struct path_result path_verify(X509_STORE *trusted, X509 *leaf, const STACK_OF(X509) * others,
                               const struct path_rules *rules);

#endif
