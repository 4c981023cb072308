/* Private keys and certificates, read from the formats that Kafka's users have: JKS, JCEKS, PKCS#12
 * and PEM. The content tells the format. */
#ifndef OTTLA_SECURITY_STORES_KEY_STORE_H
#define OTTLA_SECURITY_STORES_KEY_STORE_H

#include <stddef.h>

#include "base/buffer.h"
#include "base/view.h"
#include "security/x509/certificates.h"

enum {
    KEY_STORE_MAX_BYTES = 4 * 1024 * 1024,
    KEY_STORE_MAX_CERTIFICATES = 1000,
    KEY_STORE_MAX_KEYS = 100,
    KEY_STORE_MAX_ITERATIONS = 20 * 1000 * 1000 /* of all its key derivations together */
};

struct key_entry {
    EVP_PKEY *key; /* null in a trust store */
    X509 *certificate;
    STACK_OF(X509) * issuers; /* the rest of the chain, in order */
    uint32_t alias_hash;      /* Java's String.hashCode, which orders the keys there */
    struct buffer encoded;    /* the key as the file has it, until it is decrypted */
};

/* Zeroed: empty. */
struct key_store {
    struct key_entry *keys;
    size_t key_count;
    STACK_OF(X509) * certificates; /* all of them */
    /* What Java trusts in a trust store: the certificate entries, and of a key entry its own
     * certificate but not the rest of its chain. */
    STACK_OF(X509) * trusted;
    bool is_pem;
    uint64_t iterations;
    struct security_failure warning; /* empty, or what was skipped */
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

/* After the last read of a store with keys: gives each key its certificate and an ordered chain.
 * A key without a certificate is removed, with a warning; false if that leaves none. */
MUST_USE bool key_store_link_chains(struct key_store *store, struct security_failure *failure);

/* Removes a key that cannot be used for the reason in `failure`, which becomes the warning. False
 * if it was the last one. */
MUST_USE bool key_store_skip_key(struct key_store *store, size_t index,
                                 const struct security_failure *failure);

/* Releases the content; the store is empty afterwards. */
void key_store_free(struct key_store *store);

#endif
