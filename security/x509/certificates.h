/* Lists of certificates, and questions about one. A null list is empty. */
#ifndef OTTLA_SECURITY_X509_CERTIFICATES_H
#define OTTLA_SECURITY_X509_CERTIFICATES_H

#include "security/openssl.h"

/* Appends the certificate with a reference of its own. */
void certificates_add(STACK_OF(X509) * *list, X509 *certificate);

/* The length of the list. */
int certificates_count(const STACK_OF(X509) * list);

/* A borrowed certificate; the index must be in the list. */
X509 *certificates_at(const STACK_OF(X509) * list, int index);

/* Whether the list has a certificate with the same bytes. */
bool certificates_contain(const STACK_OF(X509) * list, const X509 *certificate);

/* Releases the list and its references. */
void certificates_free(STACK_OF(X509) * list);

/* Whether the certificate's issuer name is the subject of `issuer`. */
bool certificate_names_issuer(const X509 *certificate, const X509 *issuer);

/* Whether it names that issuer, and the issuer's key has made its signature. */
bool certificate_is_signed_by(X509 *certificate, const X509 *issuer);

/* X509_V_OK within its validity period, else OpenSSL's error code. */
int certificate_check_dates(const X509 *certificate);

/* The end of its validity in milliseconds since 1970; 0 if that is malformed. */
int64_t certificate_end_ms(const X509 *certificate);

/* Whether its key usage extensions allow that side of TLS. `key_usage` is the needed KU_ bit. */
bool certificate_allows_use(X509 *certificate, bool is_server, uint32_t key_usage);

enum strength {
    STRENGTH_GOOD,
    STRENGTH_WEAK,  /* Java 17 accepts it, and OpenSSL's default policy does not */
    STRENGTH_BROKEN /* Java 17 rejects it */
};

struct grade {
    enum strength strength;
    const char *text; /* unless it is good: static text such as "a SHA-1 signature" */
};

/* The strength of the certificate's public key. */
struct grade certificate_grade_key(const X509 *certificate);

/* The strength of the digest in its signature. */
struct grade certificate_grade_signature(X509 *certificate);

#endif
