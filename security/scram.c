/* Every primitive is OpenSSL's. */
#include "security/scram.h"

#include <assert.h>
#include <limits.h>

#include "base/base64.h"
#include "base/view_split.h"
#include "io/random.h"
#include "security/openssl.h"

enum { NONCE_BYTES = 18 };

bool scram_is_mechanism(int number)
{
    return number == SASL_SCRAM_SHA_256 || number == SASL_SCRAM_SHA_512;
}

size_t scram_key_bytes(enum sasl_mechanism mechanism)
{
    assert(scram_is_mechanism((int)mechanism));
    return mechanism == SASL_SCRAM_SHA_256 ? 32 : 64;
}

static const EVP_MD *digest_of(enum sasl_mechanism mechanism)
{
    assert(scram_is_mechanism((int)mechanism) && openssl.EVP_sha256 != NULL);
    return mechanism == SASL_SCRAM_SHA_256 ? openssl.EVP_sha256() : openssl.EVP_sha512();
}

bool scram_salt_password(enum sasl_mechanism mechanism, struct view password, struct view salt,
                         int32_t iterations, uint8_t *salted)
{
    assert(iterations > 0 && password.length <= INT_MAX && salt.length <= INT_MAX);
    return openssl.PKCS5_PBKDF2_HMAC((const char *)password.data, (int)password.length, salt.data,
                                     (int)salt.length, iterations, digest_of(mechanism),
                                     (int)scram_key_bytes(mechanism), salted) == 1;
}

bool scram_hmac(enum sasl_mechanism mechanism, struct view key, struct view data, uint8_t *result)
{
    assert(key.data != NULL && key.length <= INT_MAX);
    return openssl.HMAC(digest_of(mechanism), key.data, (int)key.length, data.data, data.length,
                        result, NULL) != NULL;
}

bool scram_hash(enum sasl_mechanism mechanism, struct view data, uint8_t *result)
{
    return openssl.EVP_Digest(data.data, data.length, result, NULL, digest_of(mechanism), NULL) ==
           1;
}

bool scram_derive_keys(enum sasl_mechanism mechanism, struct view salted, struct scram_keys *keys)
{
    struct view client = {keys->client, scram_key_bytes(mechanism)};
    return scram_hmac(mechanism, salted, VIEW_LITERAL("Client Key"), keys->client) &&
           scram_hmac(mechanism, salted, VIEW_LITERAL("Server Key"), keys->server) &&
           scram_hash(mechanism, client, keys->stored);
}

bool scram_keys_of_password(enum sasl_mechanism mechanism, struct view password, struct view salt,
                            int32_t iterations, struct scram_keys *keys)
{
    uint8_t salted[SCRAM_KEY_MAX_BYTES];
    return scram_salt_password(mechanism, password, salt, iterations, salted) &&
           scram_derive_keys(mechanism, (struct view){salted, scram_key_bytes(mechanism)}, keys);
}

bool scram_mask(enum sasl_mechanism mechanism, const uint8_t *stored_key, struct view transcript,
                uint8_t *key_or_proof)
{
    uint8_t signature[SCRAM_KEY_MAX_BYTES];
    size_t length = scram_key_bytes(mechanism);
    if (!scram_hmac(mechanism, (struct view){stored_key, length}, transcript, signature)) {
        return false;
    }
    for (size_t i = 0; i < length; i++) {
        key_or_proof[i] ^= signature[i];
    }
    return true;
}

bool scram_take_field(struct view *rest, struct view *field)
{
    if (rest->length == 0) {
        return false;
    }
    *field = view_take_field(rest, ',');
    return true;
}

bool scram_take_attribute(struct view *rest, char name, struct view *value)
{
    if (rest->length < 2 || rest->data[0] != (uint8_t)name || rest->data[1] != '=' ||
        !scram_take_field(rest, value)) {
        return false;
    }
    *value = view_slice(*value, 2, value->length - 2);
    return true;
}

void scram_append_nonce(struct buffer *buffer)
{
    uint8_t bytes[NONCE_BYTES];
    random_fill(bytes, sizeof bytes);
    base64_encode((struct view){bytes, sizeof bytes}, buffer);
}
