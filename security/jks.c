/* Java's JKS format, which OpenSSL does not read. Integers are big-endian.
 *
 *   file         magic:4 version:4 count:4 entries digest:20
 *   entry        tag:4 alias:text time:8, then for tag 1 key:blob count:4 certificates,
 *                and for tag 2 one certificate
 *   certificate  type:text (from version 2) der:blob
 *
 * A text has a length of 2 bytes and a blob one of 4. The digest is the SHA-1 of the password in
 * UTF-16, a fixed phrase and the file. A key is an EncryptedPrivateKeyInfo that holds a salt, the
 * PKCS#8 key masked with a chain of SHA-1 digests, and a check digest. */
#include <assert.h>
#include <string.h>

#include "base/buffer.h"
#include "base/bytes.h"
#include "security/key_store.h"

enum { TAG_KEY = 1, TAG_CERTIFICATE = 2, DIGEST_BYTES = 20, HEADER_BYTES = 12, TIME_BYTES = 8 };

#define DIGEST_PHRASE "Mighty Aphrodite"

struct reader {
    struct view rest;
    bool is_short; /* something was asked for beyond the end */
    uint32_t version;
    struct key_store *store;
    const struct key_store_passwords *passwords;
    struct security_failure *failure;
};

static struct view take(struct reader *reader, size_t length)
{
    reader->is_short |= length > reader->rest.length;
    length = reader->is_short ? 0 : length;
    struct view taken = view_slice(reader->rest, 0, length);
    reader->rest = view_slice(reader->rest, length, reader->rest.length - length);
    return taken;
}

static uint32_t take_number(struct reader *reader, size_t bytes)
{
    assert(bytes == 2 || bytes == 4);
    struct view taken = take(reader, bytes);
    if (reader->is_short) {
        return 0;
    }
    return bytes == 2 ? load_be16(taken.data) : load_be32(taken.data);
}

static struct view take_sized(struct reader *reader, size_t length_bytes)
{
    return take(reader, take_number(reader, length_bytes));
}

/* Java's chars of a password in UTF-8. */
static void append_utf16(struct buffer *out, const char *password)
{
    const uint8_t *at = (const uint8_t *)password;
    while (*at != 0) {
        uint32_t code = *at++;
        int more = (code >= 0xc0) + (code >= 0xe0) + (code >= 0xf0);
        code &= more == 0 ? 0xff : 0x3fU >> more;
        for (; more > 0 && *at != 0; more--) {
            code = code << 6 | (*at++ & 0x3fU);
        }
        if (code >= 0x10000) {
            buffer_append_be16(out, (uint16_t)(0xd800 + ((code - 0x10000) >> 10)));
            code = 0xdc00 + (code & 0x3ff);
        }
        buffer_append_be16(out, (uint16_t)code);
    }
}

/* SHA-1 of the password, the phrase and the bytes. `digest` may overlap the bytes. */
static void digest_of(const char *password, const char *phrase, struct view bytes,
                      uint8_t digest[DIGEST_BYTES])
{
    struct buffer input = {0};
    assert(bytes.length > 0);
    append_utf16(&input, password);
    if (phrase != NULL) {
        buffer_append(&input, phrase, strlen(phrase));
    }
    buffer_append(&input, bytes.data, bytes.length);
    if (openssl.EVP_Digest(input.data, input.length, digest, NULL, openssl.EVP_sha1(), NULL) != 1) {
        memset(digest, 0, DIGEST_BYTES); /* SHA-1 is turned off: the checks fail */
    }
    explicit_bzero(input.data, input.length);
    buffer_free(&input);
}

static bool unmask_key(struct reader *reader, struct view masked, const char *password)
{
    if (masked.length <= (size_t)2 * DIGEST_BYTES) {
        return security_fail(reader->failure, "the private key is malformed");
    }
    uint8_t mask[DIGEST_BYTES];
    struct buffer key = {0};
    buffer_append(&key, masked.data + DIGEST_BYTES, masked.length - (size_t)2 * DIGEST_BYTES);
    assert(password != NULL && key.length > 0);
    memcpy(mask, masked.data, DIGEST_BYTES);
    for (size_t i = 0; i < key.length; i++) {
        if (i % DIGEST_BYTES == 0) {
            digest_of(password, NULL, (struct view){mask, DIGEST_BYTES}, mask);
        }
        key.data[i] ^= mask[i % DIGEST_BYTES];
    }
    digest_of(password, NULL, buffer_view(&key), mask);
    bool is_read = memcmp(mask, masked.data + masked.length - DIGEST_BYTES, DIGEST_BYTES) == 0
                       ? key_store_add_key(reader->store, buffer_view(&key), reader->failure)
                       : security_fail(reader->failure, "the key's password is wrong");
    explicit_bzero(key.data, key.length);
    buffer_free(&key);
    return is_read;
}

static bool read_key(struct reader *reader, struct view der)
{
    const struct key_store_passwords *passwords = reader->passwords;
    const char *password = passwords->key != NULL ? passwords->key : passwords->store;
    if (passwords->skips_keys || reader->store->key != NULL) {
        return true;
    }
    if (password == NULL) {
        return security_fail(reader->failure, "the key needs a password");
    }
    X509_SIG *info = openssl.d2i_X509_SIG(NULL, &der.data, (long)der.length);
    if (info == NULL) {
        return security_fail(reader->failure, "the private key is malformed: %s", openssl_reason());
    }
    const ASN1_OCTET_STRING *octets = NULL;
    openssl.X509_SIG_get0(info, NULL, &octets);
    struct view masked = {openssl.ASN1_STRING_get0_data(octets),
                          (size_t)openssl.ASN1_STRING_length(octets)};
    bool is_read = unmask_key(reader, masked, password);
    openssl.X509_SIG_free(info);
    return is_read;
}

static bool is_whole(struct reader *reader)
{
    return !reader->is_short || security_fail(reader->failure, "the JKS store is cut short");
}

static bool read_certificate(struct reader *reader)
{
    if (reader->version >= 2) {
        take_sized(reader, 2);
    }
    struct view der = take_sized(reader, 4);
    return is_whole(reader) && key_store_add_certificate(reader->store, der, reader->failure);
}

static bool read_entry(struct reader *reader)
{
    uint32_t tag = take_number(reader, 4);
    take_sized(reader, 2);
    take(reader, TIME_BYTES);
    if (tag == TAG_CERTIFICATE) {
        return read_certificate(reader);
    }
    if (tag != TAG_KEY) {
        return is_whole(reader) &&
               security_fail(reader->failure, "the JKS store has an entry of the unknown type %u",
                             tag);
    }
    struct view key = take_sized(reader, 4);
    uint32_t count = take_number(reader, 4);
    bool is_read = is_whole(reader) && read_key(reader, key);
    for (uint32_t i = 0; i < count && is_read; i++) {
        is_read = read_certificate(reader);
    }
    return is_read;
}

bool jks_read(struct key_store *store, struct view bytes,
              const struct key_store_passwords *passwords, struct security_failure *failure)
{
    if (bytes.length < HEADER_BYTES + DIGEST_BYTES) {
        return security_fail(failure, "the JKS store is cut short");
    }
    struct reader reader = {.rest = view_slice(bytes, 0, bytes.length - DIGEST_BYTES),
                            .store = store,
                            .passwords = passwords,
                            .failure = failure};
    if (passwords->store != NULL) { /* Java, too, reads a store without its password */
        uint8_t digest[DIGEST_BYTES];
        digest_of(passwords->store, DIGEST_PHRASE, reader.rest, digest);
        if (memcmp(digest, bytes.data + reader.rest.length, DIGEST_BYTES) != 0) {
            return security_fail(failure, "the store's password is wrong, or the file is damaged");
        }
    }
    take(&reader, 4);
    reader.version = take_number(&reader, 4);
    uint32_t count = take_number(&reader, 4);
    assert(!reader.is_short);
    bool is_read = reader.version == 1 || reader.version == 2 ||
                   security_fail(failure, "the JKS version %u is unknown", reader.version);
    for (uint32_t i = 0; i < count && is_read; i++) {
        is_read = read_entry(&reader);
    }
    return is_read;
}
