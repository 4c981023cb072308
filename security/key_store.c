/* Recognises the format, and reads PKCS#12 through OpenSSL. */
#include "security/key_store.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "base/memory.h"
#include "io/config_file.h"

#define JKS_MAGIC 0xfeedfeedU
#define JCEKS_MAGIC 0xcecececeU

enum { DER_SEQUENCE = 0x30, DER_LONG_LENGTH = 0x80 };

/* Takes over the certificate. */
static bool add(struct key_store *store, X509 *certificate, struct security_failure *failure)
{
    assert(certificate != NULL);
    if (store->certificate_count == KEY_STORE_MAX_CERTIFICATES) {
        openssl.X509_free(certificate);
        return security_fail(failure, "it has more than %d certificates",
                             KEY_STORE_MAX_CERTIFICATES);
    }
    store->certificates =
        memory_resize((void *)store->certificates, store->certificate_count + 1, sizeof(X509 *));
    store->certificates[store->certificate_count++] = certificate;
    return true;
}

bool key_store_add_certificate(struct key_store *store, struct view der,
                               struct security_failure *failure)
{
    X509 *certificate = openssl.d2i_X509(NULL, &der.data, (long)der.length);
    return certificate != NULL
               ? add(store, certificate, failure)
               : security_fail(failure, "a certificate is malformed: %s", openssl_reason());
}

bool key_store_add_key(struct key_store *store, struct view der, struct security_failure *failure)
{
    if (store->key == NULL) {
        store->key = openssl.d2i_AutoPrivateKey(NULL, &der.data, (long)der.length);
    }
    return store->key != NULL ||
           security_fail(failure, "the private key is malformed: %s", openssl_reason());
}

static bool parse_pkcs12(PKCS12 *file, const char *password, EVP_PKEY **key, X509 **certificate,
                         OPENSSL_STACK **others, struct security_failure *failure)
{
    openssl.ERR_clear_error();
    if (openssl.PKCS12_parse(file, password, key, certificate, (STACK_OF(X509) **)others) == 1) {
        return true;
    }
    if (ERR_GET_REASON(openssl.ERR_peek_error()) == PKCS12_R_MAC_VERIFY_FAILURE) {
        openssl.ERR_clear_error();
        return security_fail(failure, password != NULL ? "the store's password is wrong"
                                                       : "the store needs a password");
    }
    /* Java 8 and OpenSSL 1 encrypt certificates with RC2, which OpenSSL 3 keeps apart. */
    (void)openssl.OSSL_PROVIDER_try_load(NULL, "legacy", 1);
    openssl.ERR_clear_error();
    return openssl.PKCS12_parse(file, password, key, certificate, (STACK_OF(X509) **)others) == 1 ||
           security_fail(failure, "the PKCS#12 store cannot be decrypted: %s", openssl_reason());
}

static bool read_pkcs12(struct key_store *store, struct view bytes, const char *password,
                        struct security_failure *failure)
{
    const uint8_t *at = bytes.data;
    PKCS12 *file = openssl.d2i_PKCS12(NULL, &at, (long)bytes.length);
    if (file == NULL) {
        openssl.ERR_clear_error();
        return security_fail(failure, "it is DER, but no whole PKCS#12 store; convert a single "
                                      "certificate or key to PEM");
    }
    EVP_PKEY *key = NULL;
    X509 *certificate = NULL;
    OPENSSL_STACK *others = NULL;
    bool is_read = parse_pkcs12(file, password, &key, &certificate, &others, failure);
    openssl.PKCS12_free(file);
    if (!is_read) {
        return false;
    }
    if (store->key == NULL) {
        store->key = key;
    } else {
        openssl.EVP_PKEY_free(key);
    }
    is_read = certificate == NULL || add(store, certificate, failure);
    for (int i = 0; i < openssl.OPENSSL_sk_num(others); i++) {
        is_read &= add(store, openssl.OPENSSL_sk_value(others, i), failure);
    }
    openssl.OPENSSL_sk_free(others);
    return is_read;
}

static bool read_text(struct key_store *store, struct view bytes,
                      const struct key_store_passwords *passwords, struct security_failure *failure)
{
    struct arena arena;
    struct view text;
    arena_init(&arena, SIZE_MAX / 2);
    bool is_pem = config_file_decode(bytes, &arena, &text) == STATUS_OK &&
                  memmem(text.data, text.length, "-----BEGIN ", strlen("-----BEGIN ")) != NULL;
    bool is_read = is_pem ? pem_read(store, text, passwords, failure)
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
    if (load_be32(bytes.data) == JKS_MAGIC) {
        return jks_read(store, bytes, passwords, failure);
    }
    if (load_be32(bytes.data) == JCEKS_MAGIC) {
        return security_fail(failure, "JCEKS is not supported; convert it to PKCS#12 with keytool "
                                      "-importkeystore");
    }
    if (bytes.data[0] == DER_SEQUENCE && bytes.data[1] >= DER_LONG_LENGTH) {
        return read_pkcs12(store, bytes,
                           passwords->store != NULL ? passwords->store : passwords->key, failure);
    }
    return read_text(store, bytes, passwords, failure);
}

void key_store_free(struct key_store *store)
{
    for (size_t i = 0; i < store->certificate_count; i++) {
        openssl.X509_free(store->certificates[i]);
    }
    if (store->key != NULL) {
        openssl.EVP_PKEY_free(store->key);
    }
    free((void *)store->certificates);
    *store = (struct key_store){0};
}
