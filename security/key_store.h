/* A private key and certificates, read from the formats that Kafka's users have: JKS, PKCS#12 and
 * PEM. The content tells the format, as it does in Java for the first two. */
#ifndef OTTLA_SECURITY_KEY_STORE_H
#define OTTLA_SECURITY_KEY_STORE_H

#include <stddef.h>

#include "base/view.h"
#include "security/openssl.h"

enum { KEY_STORE_MAX_BYTES = 4 * 1024 * 1024, KEY_STORE_MAX_CERTIFICATES = 1000 };

/* Zeroed: empty. */
struct key_store {
    EVP_PKEY *key; /* the first one; null: none */
    X509 **certificates;
    size_t certificate_count;
};

struct key_store_passwords {
    const char *store; /* null: none is set */
    const char *key;   /* null: the store's */
    bool skips_keys;   /* for a trust store, which needs no key */
};

/* Adds what the bytes hold. OpenSSL must be loaded. The failure names the cause, but no file. */
MUST_USE bool key_store_read(struct key_store *store, struct view bytes,
                             const struct key_store_passwords *passwords,
                             struct security_failure *failure);

/* Releases the content; the store is empty afterwards. */
void key_store_free(struct key_store *store);

/* For the readers of the formats. */

/* Each adds one DER object; a key only if the store has none. */
MUST_USE bool key_store_add_certificate(struct key_store *store, struct view der,
                                        struct security_failure *failure);
MUST_USE bool key_store_add_key(struct key_store *store, struct view der,
                                struct security_failure *failure);

/* As key_store_read, for one format. */
MUST_USE bool jks_read(struct key_store *store, struct view bytes,
                       const struct key_store_passwords *passwords,
                       struct security_failure *failure);
MUST_USE bool pem_read(struct key_store *store, struct view text,
                       const struct key_store_passwords *passwords,
                       struct security_failure *failure);

#endif
