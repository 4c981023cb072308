/* The encryptions of private keys. OpenSSL knows those of PKCS#5 and PKCS#12; the two schemes of
 * JKS and JCEKS are Java's own. */
#include <assert.h>
#include <openssl/md5.h>
#include <string.h>

#include "security/stores/formats.h"

#define JKS_SCHEME "1.3.6.1.4.1.42.2.17.1.1"
#define JCEKS_SCHEME "1.3.6.1.4.1.42.2.19.1"
#define WRONG_PASSWORD "the key's password is wrong"

enum { JCEKS_SALT_BYTES = 8, JCEKS_KEY_BYTES = 24, OID_TEXT_BYTES = 80 };

static void wipe(struct buffer *secret)
{
    if (secret->capacity > 0) {
        explicit_bzero(secret->data, secret->capacity);
    }
    buffer_free(secret);
}

/* The decoded parameters of an algorithm, or null. */
static void *parameters_of(const X509_ALGOR *algorithm, const ASN1_ITEM *type)
{
    return algorithm->parameter != NULL
               ? openssl.ASN1_TYPE_unpack_sequence(type, algorithm->parameter)
               : NULL;
}

/* OpenSSL 3 keeps RC2, RC4, DES and PBKDF1 in a provider that it does not load by default. */
static bool load_old_ciphers(void)
{
    return openssl.OSSL_PROVIDER_available(NULL, "legacy") == 1 ||
           openssl.OSSL_PROVIDER_try_load(NULL, "legacy", 1) != NULL;
}

/* Null, with a failure, if OpenSSL lacks it. To be freed. */
static EVP_CIPHER *fetch_cipher(const char *name, struct security_failure *failure)
{
    EVP_CIPHER *cipher = openssl.EVP_CIPHER_fetch(NULL, name, NULL);
    if (cipher == NULL && load_old_ciphers()) {
        cipher = openssl.EVP_CIPHER_fetch(NULL, name, NULL);
    }
    openssl.ERR_clear_error();
    if (cipher == NULL) {
        security_fail(failure, "it is encrypted with %s, which this OpenSSL lacks", name);
    }
    return cipher;
}

static bool has_cipher(int id, struct security_failure *failure)
{
    const char *name = openssl.OBJ_nid2sn(id);
    EVP_CIPHER *cipher = fetch_cipher(name != NULL ? name : "UNDEF", failure);
    openssl.EVP_CIPHER_free(cipher);
    return cipher != NULL;
}

bool key_cipher_count(struct key_store *store, const ASN1_INTEGER *iterations,
                      struct security_failure *failure)
{
    long count = iterations != NULL ? openssl.ASN1_INTEGER_get(iterations) : 1;
    assert(store->iterations <= KEY_STORE_MAX_ITERATIONS);
    if (count < 0 || (uint64_t)count > KEY_STORE_MAX_ITERATIONS - store->iterations) {
        return security_fail(failure, "its passwords take more than %d iterations to check",
                             KEY_STORE_MAX_ITERATIONS);
    }
    store->iterations += (uint64_t)count;
    return true;
}

/* The other key derivation, scrypt, is bounded by OpenSSL's memory limit. */
static bool prepare_pbes2(struct key_store *store, const X509_ALGOR *scheme,
                          struct security_failure *failure)
{
    assert(openssl.OBJ_obj2nid(scheme->algorithm) == NID_pbes2);
    PBE2PARAM *parts = parameters_of(scheme, openssl.PBE2PARAM_it());
    if (parts == NULL) {
        return security_fail(failure, "its encryption parameters are malformed");
    }
    PBKDF2PARAM *derivation = parameters_of(parts->keyfunc, openssl.PBKDF2PARAM_it());
    bool is_prepared = has_cipher(openssl.OBJ_obj2nid(parts->encryption->algorithm), failure) &&
                       (derivation == NULL || key_cipher_count(store, derivation->iter, failure));
    openssl.PBKDF2PARAM_free(derivation);
    openssl.PBE2PARAM_free(parts);
    return is_prepared;
}

bool key_cipher_prepare(struct key_store *store, const X509_ALGOR *scheme,
                        struct security_failure *failure)
{
    int id = openssl.OBJ_obj2nid(scheme->algorithm);
    int cipher = NID_undef;
    if (id == NID_pbes2) {
        return prepare_pbes2(store, scheme, failure);
    }
    if (openssl.EVP_PBE_find(EVP_PBE_TYPE_OUTER, id, &cipher, NULL, NULL) != 1 || cipher <= 0) {
        char name[OID_TEXT_BYTES] = "";
        openssl.OBJ_obj2txt(name, sizeof name, scheme->algorithm, 0);
        return security_fail(failure, "it is encrypted with the unknown scheme %s", name);
    }
    PBEPARAM *parameters = parameters_of(scheme, openssl.PBEPARAM_it());
    bool is_prepared =
        parameters != NULL
            ? has_cipher(cipher, failure) && key_cipher_count(store, parameters->iter, failure)
            : security_fail(failure, "its encryption parameters are malformed");
    openssl.PBEPARAM_free(parameters);
    return is_prepared;
}

/* False if the padding is wrong, as it mostly is with a wrong password. */
static bool decrypt(const EVP_CIPHER *cipher, const uint8_t *key, const uint8_t *iv,
                    struct view encrypted, struct buffer *plain)
{
    EVP_CIPHER_CTX *state = openssl.EVP_CIPHER_CTX_new();
    assert(plain->length == 0);
    uint8_t *out = buffer_extend(plain, encrypted.length + EVP_MAX_BLOCK_LENGTH);
    int length = 0;
    int last = 0;
    bool is_decrypted =
        state != NULL && openssl.EVP_DecryptInit_ex(state, cipher, NULL, key, iv) == 1 &&
        openssl.EVP_DecryptUpdate(state, out, &length, encrypted.data, (int)encrypted.length) ==
            1 &&
        openssl.EVP_DecryptFinal_ex(state, out + length, &last) == 1;
    plain->length = is_decrypted ? (size_t)length + (size_t)last : 0;
    openssl.EVP_CIPHER_CTX_free(state);
    return is_decrypted;
}

/* A salt, the key masked with a chain of SHA-1 digests, and a check digest. */
static bool open_jks(struct view masked, const char *password, struct buffer *plain)
{
    assert(plain->length == 0);
    uint8_t mask[SHA_DIGEST_LENGTH];
    if (masked.length <= 2 * sizeof mask) {
        return false;
    }
    buffer_append(plain, masked.data + sizeof mask, masked.length - 2 * sizeof mask);
    memcpy(mask, masked.data, sizeof mask);
    for (size_t i = 0; i < plain->length; i++) {
        if (i % sizeof mask == 0) {
            jks_digest(password, NULL, (struct view){mask, sizeof mask}, mask);
        }
        plain->data[i] ^= mask[i % sizeof mask];
    }
    jks_digest(password, NULL, buffer_view(plain), mask);
    return memcmp(mask, masked.data + masked.length - sizeof mask, sizeof mask) == 0;
}

/* Hashes half of the salt with the password, and then each digest with the password again. */
static void derive_jceks_half(const uint8_t *salt, const char *password, long iterations,
                              uint8_t digest[MD5_DIGEST_LENGTH])
{
    assert(iterations <= KEY_STORE_MAX_ITERATIONS);
    EVP_MD *md5 = openssl.EVP_MD_fetch(NULL, "MD5", NULL);
    struct buffer input = {0};
    size_t start = MD5_DIGEST_LENGTH - JCEKS_SALT_BYTES / 2;
    memcpy(buffer_extend(&input, MD5_DIGEST_LENGTH) + start, salt, JCEKS_SALT_BYTES / 2);
    buffer_append(&input, password, strlen(password));
    for (long i = 0; i < iterations && md5 != NULL; i++) {
        openssl.EVP_Digest(input.data + start, input.length - start, digest, NULL, md5, NULL);
        memcpy(input.data, digest, MD5_DIGEST_LENGTH);
        start = 0;
    }
    wipe(&input);
    openssl.EVP_MD_free(md5);
}

/* PBEWithMD5AndTripleDES: two digests make the key and the IV. */
static bool open_jceks(const PBEPARAM *parameters, struct view encrypted, const char *password,
                       struct buffer *plain)
{
    enum { HALF = JCEKS_SALT_BYTES / 2 };
    struct view stored = openssl_bytes(parameters->salt);
    uint8_t salt[JCEKS_SALT_BYTES];
    uint8_t secret[2 * MD5_DIGEST_LENGTH] = {0};
    if (stored.length != sizeof salt) {
        return false;
    }
    bool has_equal_halves = memcmp(stored.data, stored.data + HALF, HALF) == 0;
    for (size_t i = 0; i < sizeof salt; i++) {
        salt[i] = stored.data[has_equal_halves && i < HALF ? HALF - 1 - i : i];
    }
    long iterations = openssl.ASN1_INTEGER_get(parameters->iter);
    derive_jceks_half(salt, password, iterations, secret);
    derive_jceks_half(salt + HALF, password, iterations, secret + MD5_DIGEST_LENGTH);
    bool is_open =
        decrypt(openssl.EVP_des_ede3_cbc(), secret, secret + JCEKS_KEY_BYTES, encrypted, plain);
    explicit_bzero(secret, sizeof secret);
    return is_open;
}

static bool open_standard(const X509_ALGOR *scheme, struct view encrypted, const char *password,
                          struct buffer *plain)
{
    assert(plain->length == 0);
    uint8_t *bytes = NULL;
    int length = 0;
    if (openssl.PKCS12_pbe_crypt(scheme, password, -1, encrypted.data, (int)encrypted.length,
                                 &bytes, &length, 0) == NULL) {
        return false;
    }
    buffer_append(plain, bytes, (size_t)length);
    openssl.CRYPTO_clear_free(bytes, (size_t)length, __FILE__, __LINE__);
    return true;
}

static EVP_PKEY *decode_key(struct view der)
{
    return openssl.d2i_AutoPrivateKey(NULL, &der.data, (long)der.length);
}

static EVP_PKEY *open_encrypted(struct key_store *store, const X509_SIG *info, const char *password,
                                struct security_failure *failure)
{
    const X509_ALGOR *scheme = NULL;
    const ASN1_OCTET_STRING *octets = NULL;
    char oid[OID_TEXT_BYTES] = "";
    struct buffer plain = {0};
    bool is_open = false;
    assert(password != NULL);
    openssl.X509_SIG_get0(info, &scheme, &octets);
    openssl.OBJ_obj2txt(oid, sizeof oid, scheme->algorithm, 1);
    security_fail(failure, WRONG_PASSWORD); /* unless a step below knows better */
    if (strcmp(oid, JKS_SCHEME) == 0) {
        is_open = open_jks(openssl_bytes(octets), password, &plain);
    } else if (strcmp(oid, JCEKS_SCHEME) == 0) {
        PBEPARAM *parameters = parameters_of(scheme, openssl.PBEPARAM_it());
        is_open = parameters != NULL && key_cipher_count(store, parameters->iter, failure) &&
                  open_jceks(parameters, openssl_bytes(octets), password, &plain);
        openssl.PBEPARAM_free(parameters);
    } else if (key_cipher_prepare(store, scheme, failure)) {
        is_open = open_standard(scheme, openssl_bytes(octets), password, &plain);
    }
    EVP_PKEY *key = is_open ? decode_key(buffer_view(&plain)) : NULL;
    if (key == NULL && password[0] == '\0') { /* PKCS#12 has two encodings of no password */
        plain.length = 0;
        is_open = key_cipher_prepare(store, scheme, failure) &&
                  open_standard(scheme, openssl_bytes(octets), NULL, &plain);
        key = is_open ? decode_key(buffer_view(&plain)) : NULL;
    }
    wipe(&plain);
    return key;
}

EVP_PKEY *key_cipher_open(struct key_store *store, struct view der, const char *password,
                          struct security_failure *failure)
{
    const uint8_t *at = der.data;
    X509_SIG *info = openssl.d2i_X509_SIG(NULL, &at, (long)der.length);
    EVP_PKEY *key = NULL;
    openssl.ERR_clear_error();
    if (info == NULL) {
        key = decode_key(der);
        security_fail(failure, "the private key is malformed");
    } else if (password == NULL) {
        security_fail(failure, "the key needs a password");
    } else {
        key = open_encrypted(store, info, password, failure);
    }
    openssl.X509_SIG_free(info);
    openssl.ERR_clear_error();
    return key;
}

bool key_cipher_open_pem(struct buffer *der, const char *cipher_name, struct view iv,
                         const char *password, struct security_failure *failure)
{
    assert(iv.length <= EVP_MAX_IV_LENGTH);
    if (password == NULL) {
        return security_fail(failure, "the key needs a password");
    }
    EVP_CIPHER *cipher = fetch_cipher(cipher_name, failure);
    if (cipher == NULL) {
        return false;
    }
    uint8_t secret[EVP_MAX_KEY_LENGTH];
    struct buffer plain = {0};
    bool is_open =
        iv.length >= PKCS5_SALT_LEN &&
        iv.length == (size_t)openssl.EVP_CIPHER_get_iv_length(cipher) &&
        openssl.EVP_BytesToKey(cipher, openssl.EVP_md5(), iv.data, (const uint8_t *)password,
                               (int)strlen(password), 1, secret, NULL) > 0 &&
        decrypt(cipher, secret, iv.data, buffer_view(der), &plain);
    EVP_PKEY *key = is_open ? decode_key(buffer_view(&plain)) : NULL;
    openssl.EVP_PKEY_free(key);
    openssl.EVP_CIPHER_free(cipher);
    openssl.ERR_clear_error();
    explicit_bzero(secret, sizeof secret);
    buffer_free(der);
    *der = plain;
    return key != NULL || security_fail(failure, WRONG_PASSWORD);
}
