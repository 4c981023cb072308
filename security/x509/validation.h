/* Validation of one certification path (RFC 5280, section 6) by OpenSSL, with the decisions of
 * Java's PKIX trust manager where the two differ. */
#ifndef OTTLA_SECURITY_X509_VALIDATION_H
#define OTTLA_SECURITY_X509_VALIDATION_H

#include "security/openssl.h"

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

/* Validates the path from the leaf path[0] to the trusted path[anchor_at], which may be the leaf.
 * The caller has checked that each certificate names the next as its issuer. */
struct path_result validation_run(X509 *const *path, int anchor_at, const struct path_rules *rules);

#endif
