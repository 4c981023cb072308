/* The readers of the store formats, and what they share. A reader leaves the keys encrypted. */
#ifndef OTTLA_SECURITY_STORES_FORMATS_H
#define OTTLA_SECURITY_STORES_FORMATS_H

#include "security/stores/key_store.h"

/* Reads JKS and JCEKS. Without a password the integrity is not checked, as in Java. */
MUST_USE bool jks_read(struct key_store *store, struct view bytes, const char *password,
                       struct security_failure *failure);

/* Reads PKCS#12. Without a password its encrypted parts are skipped, as in Java. */
MUST_USE bool pkcs12_read(struct key_store *store, struct view bytes, const char *password,
                          struct security_failure *failure);

/* Reads all certificates and the first key. */
MUST_USE bool pem_read(struct key_store *store, struct view text,
                       const struct key_store_passwords *passwords,
                       struct security_failure *failure);

/* Adds a DER certificate to store->certificates, and returns it borrowed; null on a failure. */
X509 *key_store_add_certificate(struct key_store *store, struct view der,
                                struct security_failure *failure);

/* Adds an entry with a copy of the DER key; valid until the next call. Null on a failure. */
struct key_entry *key_store_add_key(struct key_store *store, struct view der, uint32_t alias_hash,
                                    struct security_failure *failure);

/* Appends the UTF-16 code units of a text in UTF-8, big-endian, as Java holds it. */
void java_chars_append(struct buffer *chars, struct view text);

/* Java's hash code of such chars, in lower case. */
uint32_t java_chars_hash(struct view chars);

/* The SHA-1 of the password's chars, the phrase and the bytes. `digest` may overlap the bytes. */
void jks_digest(const char *password, const char *phrase, struct view bytes,
                uint8_t digest[SHA_DIGEST_LENGTH]);

/* Counts iterations of a key derivation; false beyond KEY_STORE_MAX_ITERATIONS. */
MUST_USE bool key_cipher_count(struct key_store *store, const ASN1_INTEGER *iterations,
                               struct security_failure *failure);

/* The same for a password-based encryption scheme. It also loads old ciphers that the scheme may
 * need. */
MUST_USE bool key_cipher_prepare(struct key_store *store, const X509_ALGOR *scheme,
                                 struct security_failure *failure);

/* A private key from DER, plain or encrypted. The password may be null. Null on a failure. */
EVP_PKEY *key_cipher_open(struct key_store *store, struct view der, const char *password,
                          struct security_failure *failure);

/* Decrypts the body of a PEM block in place, by the cipher and IV of its DEK-Info header. */
MUST_USE bool key_cipher_open_pem(struct buffer *der, const char *cipher_name, struct view iv,
                                  const char *password, struct security_failure *failure);

#endif
