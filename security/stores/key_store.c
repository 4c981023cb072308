/* Recognises the format, decrypts the keys and builds their chains. */
#include "security/stores/key_store.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/memory.h"
#include "io/config_file.h"
#include "security/stores/formats.h"

#define JKS_MAGIC 0xfeedfeedU
#define JCEKS_MAGIC 0xcecececeU

enum { DER_INTEGER = 2, DER_SEQUENCE = 0x30, DER_LONG_LENGTH = 0x80, MAX_ISSUERS = 10 };

X509 *key_store_add_certificate(struct key_store *store, struct view der,
                                struct security_failure *failure)
{
    assert(certificates_count(store->certificates) <= KEY_STORE_MAX_CERTIFICATES);
    if (certificates_count(store->certificates) == KEY_STORE_MAX_CERTIFICATES) {
        security_fail(failure, "it has more than %d certificates", KEY_STORE_MAX_CERTIFICATES);
        return NULL;
    }
    X509 *certificate = openssl.d2i_X509(NULL, &der.data, (long)der.length);
    if (certificate == NULL) {
        security_fail(failure, "a certificate is malformed: %s", openssl_reason());
        return NULL;
    }
    certificates_add(&store->certificates, certificate);
    openssl.X509_free(certificate);
    return certificate;
}

struct key_entry *key_store_add_key(struct key_store *store, struct view der, uint32_t alias_hash,
                                    struct security_failure *failure)
{
    assert(store->key_count <= KEY_STORE_MAX_KEYS);
    if (store->key_count == KEY_STORE_MAX_KEYS) {
        security_fail(failure, "it has more than %d keys", KEY_STORE_MAX_KEYS);
        return NULL;
    }
    store->keys = memory_resize(store->keys, store->key_count + 1, sizeof *store->keys);
    struct key_entry *entry = &store->keys[store->key_count++];
    *entry = (struct key_entry){.alias_hash = alias_hash};
    buffer_append(&entry->encoded, der.data, der.length);
    return entry;
}

static void forget_encoded(struct key_entry *entry)
{
    if (entry->encoded.length > 0) {
        explicit_bzero(entry->encoded.data, entry->encoded.length);
    }
    buffer_free(&entry->encoded);
}

/* The entry's certificate belongs to store->certificates. */
static void free_entry(struct key_entry *entry)
{
    openssl.EVP_PKEY_free(entry->key);
    certificates_free(entry->issuers);
    forget_encoded(entry);
}

bool key_store_skip_key(struct key_store *store, size_t index,
                        const struct security_failure *failure)
{
    assert(index < store->key_count);
    free_entry(&store->keys[index]);
    store->key_count--;
    memmove(&store->keys[index], &store->keys[index + 1],
            (store->key_count - index) * sizeof *store->keys);
    security_fail(&store->warning, "one of its keys is not used: %s", failure->text);
    return store->key_count > 0;
}

/* `fallback` is a second password to try, or null. */
static bool decrypt_keys(struct key_store *store, const char *password, const char *fallback,
                         struct security_failure *failure)
{
    for (size_t i = store->key_count; i-- > 0;) {
        struct key_entry *entry = &store->keys[i];
        struct view der = buffer_view(&entry->encoded);
        struct security_failure second;
        if (entry->key == NULL) {
            entry->key = key_cipher_open(store, der, password, failure);
        }
        if (entry->key == NULL && fallback != NULL) {
            entry->key = key_cipher_open(store, der, fallback, &second);
        }
        forget_encoded(entry);
        if (entry->key == NULL && !key_store_skip_key(store, i, failure)) {
            return false;
        }
    }
    return true;
}

static bool read_text(struct key_store *store, struct view bytes,
                      const struct key_store_passwords *passwords, struct security_failure *failure)
{
    struct arena arena;
    struct view text;
    arena_init(&arena, SIZE_MAX / 2);
    store->is_pem = config_file_decode(bytes, &arena, &text) == STATUS_OK &&
                    memmem(text.data, text.length, "-BEGIN", strlen("-BEGIN")) != NULL;
    bool is_read = store->is_pem ? pem_read(store, text, passwords, failure)
                                 : security_fail(failure, "it is neither JKS nor PKCS#12 nor PEM");
    arena_free(&arena);
    return is_read;
}

bool key_store_read(struct key_store *store, struct view bytes,
                    const struct key_store_passwords *passwords, struct security_failure *failure)
{
    assert(openssl.d2i_X509 != NULL);
    if (bytes.length < sizeof(uint32_t)) {
        return security_fail(failure, "it is empty");
    }
    const char *key_password = passwords->key != NULL ? passwords->key : passwords->store;
    const char *fallback = NULL;
    bool is_read;
    if (load_be32(bytes.data) == JKS_MAGIC || load_be32(bytes.data) == JCEKS_MAGIC) {
        is_read = jks_read(store, bytes, passwords->store, failure);
    } else if (bytes.data[0] == DER_SEQUENCE &&
               (bytes.data[1] >= DER_LONG_LENGTH || bytes.data[2] == DER_INTEGER)) {
        /* keytool ignores -keypass for PKCS#12, so the store's password is tried too. */
        const char *password = passwords->store != NULL ? passwords->store : passwords->key;
        fallback = passwords->store != NULL ? passwords->store : "";
        is_read = pkcs12_read(store, bytes, password, failure);
    } else {
        key_password = passwords->key;
        is_read = read_text(store, bytes, passwords, failure);
    }
    return is_read &&
           (passwords->skips_keys || decrypt_keys(store, key_password, fallback, failure));
}

static bool belongs_to_key(const X509 *certificate, const EVP_PKEY *key)
{
    bool belongs = certificate != NULL && openssl.X509_check_private_key(certificate, key) == 1;
    openssl.ERR_clear_error();
    return belongs;
}

/* The certificates that follow the key's own are its chain, as long as their names say so. */
static void find_certificate(const struct key_store *store, struct key_entry *entry)
{
    assert(entry->key != NULL);
    int count = certificates_count(store->certificates);
    int at = 0;
    while (at < count && !belongs_to_key(certificates_at(store->certificates, at), entry->key)) {
        at++;
    }
    certificates_free(entry->issuers);
    entry->issuers = NULL;
    entry->certificate = at < count ? certificates_at(store->certificates, at) : NULL;
    for (int i = at + 1; i < count && i <= at + MAX_ISSUERS; i++) {
        X509 *next = certificates_at(store->certificates, i);
        if (certificates_contain(entry->issuers, next) ||
            !certificate_is_signed_by(certificates_at(store->certificates, i - 1), next)) {
            break;
        }
        certificates_add(&entry->issuers, next);
    }
}

/* Null at a root, and if the store lacks the issuer. */
static X509 *find_issuer(const struct key_store *store, const struct key_entry *entry)
{
    int length = certificates_count(entry->issuers);
    X509 *last = length > 0 ? certificates_at(entry->issuers, length - 1) : entry->certificate;
    assert(last != NULL);
    if (length >= MAX_ISSUERS || certificate_is_signed_by(last, last)) {
        return NULL;
    }
    for (int i = 0; i < certificates_count(store->certificates); i++) {
        X509 *other = certificates_at(store->certificates, i);
        if (!certificates_contain(entry->issuers, other) && certificate_is_signed_by(last, other)) {
            return other;
        }
    }
    return NULL;
}

bool key_store_link_chains(struct key_store *store, struct security_failure *failure)
{
    for (size_t i = store->key_count; i-- > 0;) {
        struct key_entry *entry = &store->keys[i];
        assert(entry->key != NULL);
        if (!belongs_to_key(entry->certificate, entry->key)) {
            find_certificate(store, entry);
        }
        if (entry->certificate == NULL) {
            security_fail(failure, "no certificate belongs to the private key");
            if (!key_store_skip_key(store, i, failure)) {
                return false;
            }
            continue;
        }
        for (X509 *issuer; (issuer = find_issuer(store, entry)) != NULL;) {
            certificates_add(&entry->issuers, issuer);
        }
    }
    return true;
}

void key_store_free(struct key_store *store)
{
    for (size_t i = 0; i < store->key_count; i++) {
        free_entry(&store->keys[i]);
    }
    free(store->keys);
    certificates_free(store->certificates);
    certificates_free(store->trusted);
    *store = (struct key_store){0};
}
