/* The algorithms are those of RFC 7518 and RFC 8037. A key has one family, so that a token cannot
 * choose how the key is interpreted. */
#include "security/oauth/jwks.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "security/openssl.h"

enum { RSA_MIN_BITS = 2048, NUMBER_MAX_BYTES = 2048, MAX_KEYS_TRIED = 8 };

struct algorithm {
    const char *name;
    const char *family; /* "RSA", or the curve */
    const char *digest;
    int part_bytes; /* ECDSA: the size of a coordinate, and of each half of a signature */
    bool is_pss;
};

static const struct algorithm algorithms[] = {
    {"RS256", "RSA", "SHA256"},          {"RS384", "RSA", "SHA384"},
    {"RS512", "RSA", "SHA512"},          {"PS256", "RSA", "SHA256", 0, true},
    {"PS384", "RSA", "SHA384", 0, true}, {"PS512", "RSA", "SHA512", 0, true},
    {"ES256", "P-256", "SHA256", 32},    {"ES384", "P-384", "SHA384", 48},
    {"ES512", "P-521", "SHA512", 66},    {"EdDSA", "Ed25519", NULL},
};

struct key {
    EVP_PKEY *key;
    const char *family;
    const char *id;        /* null: none */
    const char *algorithm; /* null: any of the family */
};

struct jwks {
    json_t *document; /* has the keys' strings */
    struct key *keys;
    size_t count;
};

static const char *text_of(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

static bool is_text(const json_t *object, const char *name, const char *value)
{
    return view_is(view_text(text_of(object, name)), value);
}

/* The null view if the member is missing or invalid. */
static struct view bytes_of(const json_t *object, const char *name, struct arena *arena)
{
    struct view bytes;
    return jwt_decode_base64(arena, view_text(text_of(object, name)), &bytes) && bytes.length > 0 &&
                   bytes.length <= NUMBER_MAX_BYTES
               ? bytes
               : VIEW_NULL;
}

static EVP_PKEY *key_from(const char *type, OSSL_PARAM_BLD *builder)
{
    OSSL_PARAM *parameters = openssl.OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = openssl.EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *key = NULL;
    bool is_made = parameters != NULL && context != NULL &&
                   openssl.EVP_PKEY_fromdata_init(context) == 1 &&
                   openssl.EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters) == 1;
    openssl.EVP_PKEY_CTX_free(context);
    openssl.OSSL_PARAM_free(parameters);
    return is_made ? key : NULL;
}

static BIGNUM *number_of(struct view bytes)
{
    assert(bytes.length <= NUMBER_MAX_BYTES);
    return bytes.data != NULL ? openssl.BN_bin2bn(bytes.data, (int)bytes.length, NULL) : NULL;
}

/* With the exponent 1, a signature would be the padded digest itself. */
static EVP_PKEY *read_rsa(const json_t *jwk, OSSL_PARAM_BLD *builder, struct arena *arena)
{
    BIGNUM *modulus = number_of(bytes_of(jwk, "n", arena));
    BIGNUM *exponent = number_of(bytes_of(jwk, "e", arena));
    bool is_valid = modulus != NULL && exponent != NULL &&
                    openssl.BN_num_bits(modulus) >= RSA_MIN_BITS &&
                    openssl.BN_num_bits(exponent) > 1 &&
                    openssl.OSSL_PARAM_BLD_push_BN(builder, "n", modulus) == 1 &&
                    openssl.OSSL_PARAM_BLD_push_BN(builder, "e", exponent) == 1;
    EVP_PKEY *key = is_valid ? key_from("RSA", builder) : NULL;
    openssl.BN_free(modulus);
    openssl.BN_free(exponent);
    return key;
}

/* Some providers drop the leading zeros of a coordinate. OpenSSL checks that the point is on the
 * curve. */
static EVP_PKEY *read_point(const json_t *jwk, const struct algorithm *curve,
                            OSSL_PARAM_BLD *builder, struct arena *arena)
{
    size_t size = (size_t)curve->part_bytes;
    struct view x = bytes_of(jwk, "x", arena);
    struct view y = bytes_of(jwk, "y", arena);
    uint8_t point[1 + 2 * 66] = {POINT_CONVERSION_UNCOMPRESSED};
    assert(size > 0 && 1 + 2 * size <= sizeof point);
    if (x.data == NULL || y.data == NULL || x.length > size || y.length > size) {
        return NULL;
    }
    memcpy(point + 1 + size - x.length, x.data, x.length);
    memcpy(point + 1 + 2 * size - y.length, y.data, y.length);
    return openssl.OSSL_PARAM_BLD_push_utf8_string(builder, "group", curve->family, 0) == 1 &&
                   openssl.OSSL_PARAM_BLD_push_octet_string(builder, "pub", point, 1 + 2 * size) ==
                       1
               ? key_from("EC", builder)
               : NULL;
}

static EVP_PKEY *read_edwards(const json_t *jwk, OSSL_PARAM_BLD *builder, struct arena *arena)
{
    struct view x = bytes_of(jwk, "x", arena);
    return x.data != NULL &&
                   openssl.OSSL_PARAM_BLD_push_octet_string(builder, "pub", x.data, x.length) == 1
               ? key_from("ED25519", builder)
               : NULL;
}

static bool read_key(const json_t *jwk, struct key *key)
{
    bool is_rsa = is_text(jwk, "kty", "RSA");
    const struct algorithm *kind = is_rsa ? algorithms : NULL;
    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms && !is_rsa; i++) {
        kind = is_text(jwk, "crv", algorithms[i].family) ? &algorithms[i] : kind;
    }
    if (kind == NULL || (text_of(jwk, "use") != NULL && !is_text(jwk, "use", "sig"))) {
        return false;
    }
    struct arena arena;
    arena_init(&arena, (size_t)8 * NUMBER_MAX_BYTES);
    OSSL_PARAM_BLD *builder = openssl.OSSL_PARAM_BLD_new();
    *key = (struct key){NULL, kind->family, text_of(jwk, "kid"), text_of(jwk, "alg")};
    if (builder != NULL && is_rsa) {
        key->key = read_rsa(jwk, builder, &arena);
    } else if (builder != NULL && kind->part_bytes > 0) {
        key->key = read_point(jwk, kind, builder, &arena);
    } else if (builder != NULL && kind->digest == NULL) {
        key->key = read_edwards(jwk, builder, &arena);
    }
    openssl.OSSL_PARAM_BLD_free(builder);
    openssl.ERR_clear_error();
    arena_free(&arena);
    return key->key != NULL;
}

struct jwks *jwks_parse(struct view text, struct security_failure *failure)
{
    assert(text.data != NULL);
    json_error_t error;
    struct jwks *jwks = memory_new_zero(1, sizeof *jwks);
    jwks->document = json_loadb((const char *)text.data, text.length, 0, &error);
    const json_t *list = json_object_get(jwks->document, "keys");
    size_t count = json_array_size(list) <= JWKS_MAX_KEYS ? json_array_size(list) : 0;
    jwks->keys = memory_new_zero(count + 1, sizeof *jwks->keys);
    for (size_t i = 0; i < count; i++) {
        jwks->count += read_key(json_array_get(list, i), &jwks->keys[jwks->count]);
    }
    if (jwks->count > 0) {
        return jwks;
    }
    if (jwks->document == NULL) {
        security_fail(failure, "it is not JSON (line %d)", error.line);
    } else if (count == 0) {
        security_fail(failure, "it is not a JWKS: it has no array \"keys\" of 1 to %d keys",
                      JWKS_MAX_KEYS);
    } else {
        security_fail(failure, "it has no signature key of RSA with 2048 bits or more, P-256, "
                               "P-384, P-521 or Ed25519");
    }
    jwks_free(jwks);
    return NULL;
}

void jwks_free(struct jwks *jwks)
{
    if (jwks == NULL) {
        return;
    }
    for (size_t i = 0; i < jwks->count; i++) {
        openssl.EVP_PKEY_free(jwks->keys[i].key);
    }
    json_decref(jwks->document);
    free(jwks->keys);
    free(jwks);
}

/* JWS has the two numbers of an ECDSA signature side by side, and OpenSSL takes them in DER. */
static bool append_ecdsa(struct view signature, size_t half, struct buffer *der)
{
    assert(der->length == 0);
    if (signature.length != 2 * half) {
        return false;
    }
    ECDSA_SIG *pair = openssl.ECDSA_SIG_new();
    BIGNUM *r = number_of(view_slice(signature, 0, half));
    BIGNUM *s = number_of(view_slice(signature, half, half));
    bool is_set = pair != NULL && openssl.ECDSA_SIG_set0(pair, r, s) == 1;
    int length = is_set ? openssl.i2d_ECDSA_SIG(pair, NULL) : 0;
    if (length > 0) {
        uint8_t *end = buffer_extend(der, (size_t)length);
        length = openssl.i2d_ECDSA_SIG(pair, &end);
    }
    if (!is_set) {
        openssl.BN_free(r);
        openssl.BN_free(s);
    }
    openssl.ECDSA_SIG_free(pair);
    return length > 0;
}

static bool is_signed_by(const struct jwt *jwt, const struct algorithm *algorithm, EVP_PKEY *key)
{
    struct buffer der = {0};
    assert(key != NULL && jwt->signature.data != NULL);
    EVP_MD_CTX *context = openssl.EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    bool is_valid =
        context != NULL &&
        openssl.EVP_DigestVerifyInit_ex(context, &options, algorithm->digest, NULL, NULL, key,
                                        NULL) == 1 &&
        (!algorithm->is_pss ||
         (openssl.EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
          openssl.EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0)) &&
        (algorithm->part_bytes == 0 ||
         append_ecdsa(jwt->signature, (size_t)algorithm->part_bytes, &der));
    struct view signature = algorithm->part_bytes > 0 ? buffer_view(&der) : jwt->signature;
    is_valid =
        is_valid && openssl.EVP_DigestVerify(context, signature.data, signature.length,
                                             jwt->signed_text.data, jwt->signed_text.length) == 1;
    openssl.EVP_MD_CTX_free(context);
    openssl.ERR_clear_error();
    buffer_free(&der);
    return is_valid;
}

static bool fits(const struct key *key, const struct jwt *jwt, const struct algorithm *algorithm)
{
    return strcmp(key->family, algorithm->family) == 0 &&
           (key->algorithm == NULL || strcmp(key->algorithm, algorithm->name) == 0) &&
           (jwt->key_id == NULL || view_is(view_text(key->id), jwt->key_id));
}

enum jwks_verdict jwks_verify(const struct jwks *jwks, const struct jwt *jwt,
                              struct security_failure *failure)
{
    assert(jwks->count > 0 && jwt->signed_text.data != NULL);
    const struct algorithm *algorithm = NULL;
    for (size_t i = 0; i < sizeof algorithms / sizeof *algorithms; i++) {
        algorithm = strcmp(jwt->algorithm, algorithms[i].name) == 0 ? &algorithms[i] : algorithm;
    }
    if (algorithm == NULL) {
        security_fail(failure, "the token's algorithm '%.16s' is not accepted", jwt->algorithm);
        return JWKS_INVALID;
    }
    int tried = 0;
    for (size_t i = 0; i < jwks->count && tried < MAX_KEYS_TRIED; i++) {
        if (fits(&jwks->keys[i], jwt, algorithm)) {
            tried++;
            if (is_signed_by(jwt, algorithm, jwks->keys[i].key)) {
                return JWKS_VALID;
            }
        }
    }
    if (tried > 0) {
        security_fail(failure, "the token's signature is wrong");
        return jwt->key_id != NULL ? JWKS_INVALID : JWKS_UNKNOWN_KEY;
    }
    security_fail(failure, "the JWKS has no %s key with the token's key id '%.100s'",
                  algorithm->name, jwt->key_id != NULL ? jwt->key_id : "");
    return JWKS_UNKNOWN_KEY;
}
