/* Certification path building and validation (RFC 5280), with the decisions of Java's PKIX trust
 * manager. OpenSSL's own builder cannot serve: it picks one issuer by name and key identifier and
 * never tries another, so it fails where subjects repeat. */
#ifndef OTTLA_SECURITY_X509_PATH_H
#define OTTLA_SECURITY_X509_PATH_H

#include "security/openssl.h"

enum { PATH_MAX_CERTIFICATES = 11 }; /* with the trust anchor */

struct path_rules {
    bool is_server;     /* the certificate is a server's */
    uint32_t key_usage; /* the KU_ bit that the handshake needs */
    bool allows_weak;
    bool rejects_sha1; /* even if weak certificates are allowed */
};

struct path_result {
    int error;            /* X509_V_OK or OpenSSL's code */
    const char *weakness; /* of an accepted path: null, or static text such as "a DSA key" */
};

/* Searches a path from `leaf` to a certificate of `trusted`, through any of `others` in any
 * order. */
struct path_result path_verify(X509_STORE *trusted, X509 *leaf, const STACK_OF(X509) * others,
                               const struct path_rules *rules);

#endif
