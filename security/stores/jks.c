/* Java's JKS and JCEKS formats, which OpenSSL does not read. Integers are big-endian.
 *
 *   file         magic:4 version:4 count:4 entries digest:20
 *   entry        tag:4 alias:text time:8, then for tag 1 key:blob count:4 certificates,
 *                for tag 2 one certificate, and for tag 3 (JCEKS) a serialized Java object
 *   certificate  type:text (from version 2) der:blob
 *
 * A text has a length of 2 bytes and a blob one of 4. The digest is the SHA-1 of the password in
 * UTF-16, a fixed phrase and the file. A key is an EncryptedPrivateKeyInfo. */
#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "security/stores/formats.h"

enum { TAG_KEY = 1, TAG_CERTIFICATE = 2, TAG_SECRET = 3, TIME_BYTES = 8 };

/* Type codes of Java's object serialization. */
enum {
    SERIAL_NULL = 0x70,
    SERIAL_REFERENCE = 0x71,
    SERIAL_CLASS = 0x72,
    SERIAL_OBJECT = 0x73,
    SERIAL_STRING = 0x74,
    SERIAL_ARRAY = 0x75,
    SERIAL_END = 0x78
};

#define DIGEST_PHRASE "Mighty Aphrodite"

struct reader {
    struct view rest;
    bool is_short; /* something was asked for beyond the end */
    uint32_t version;
    struct key_store *store;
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

/* 0 beyond the end. */
static uint32_t take_number(struct reader *reader, size_t bytes)
{
    assert(bytes <= sizeof(uint32_t));
    struct view taken = take(reader, bytes);
    uint32_t number = 0;
    for (size_t i = 0; i < taken.length; i++) {
        number = number << 8 | taken.data[i];
    }
    return number;
}

static struct view take_sized(struct reader *reader, size_t length_bytes)
{
    return take(reader, take_number(reader, length_bytes));
}

void java_chars_append(struct buffer *chars, struct view text)
{
    for (size_t at = 0; at < text.length;) {
        uint32_t code = text.data[at++];
        int more = (code >= 0xc0) + (code >= 0xe0) + (code >= 0xf0);
        code &= more == 0 ? 0xff : 0x3fU >> more;
        for (; more > 0 && at < text.length; more--) {
            code = code << 6 | (text.data[at++] & 0x3fU);
        }
        if (code >= 0x10000) {
            buffer_append_be16(chars, (uint16_t)(0xd800 + ((code - 0x10000) >> 10)));
            code = 0xdc00 + (code & 0x3ff);
        }
        buffer_append_be16(chars, (uint16_t)code);
    }
}

uint32_t java_chars_hash(struct view chars)
{
    uint32_t hash = 0;
    for (size_t at = 0; at + 1 < chars.length; at += 2) {
        uint32_t code = load_be16(chars.data + at);
        hash = hash * 31 + (code >= 'A' && code <= 'Z' ? code - 'A' + 'a' : code);
    }
    return hash;
}

void jks_digest(const char *password, const char *phrase, struct view bytes,
                uint8_t digest[SHA_DIGEST_LENGTH])
{
    struct buffer input = {0};
    assert(bytes.length > 0);
    java_chars_append(&input, view_text(password));
    if (phrase != NULL) {
        buffer_append(&input, phrase, strlen(phrase));
    }
    buffer_append(&input, bytes.data, bytes.length);
    if (openssl.EVP_Digest(input.data, input.length, digest, NULL, openssl.EVP_sha1(), NULL) != 1) {
        memset(digest, 0, SHA_DIGEST_LENGTH); /* SHA-1 is turned off: the checks fail */
    }
    explicit_bzero(input.data, input.length);
    buffer_free(&input);
}

static bool is_whole(struct reader *reader)
{
    return !reader->is_short || security_fail(reader->failure, "the JKS store is cut short");
}

/* Skips a null, a reference or a string whose type code was read; false for any other. */
static bool skip_simple(struct reader *reader, uint32_t code)
{
    take(reader, code == SERIAL_REFERENCE ? 4 : 0);
    if (code == SERIAL_STRING) {
        take_sized(reader, 2);
    }
    return code == SERIAL_NULL || code == SERIAL_REFERENCE || code == SERIAL_STRING;
}

/* Skips the description of a class and its ancestors, and adds up their fields, all objects. */
static bool skip_class(struct reader *reader, size_t *field_count)
{
    uint32_t code;
    while ((code = take_number(reader, 1)) == SERIAL_CLASS) {
        take_sized(reader, 2);
        take(reader, 8 + 1); /* the serial version and flags */
        uint32_t count = take_number(reader, 2);
        *field_count += count;
        for (uint32_t i = 0; i < count; i++) {
            take(reader, 1);
            take_sized(reader, 2);
            if (!skip_simple(reader, take_number(reader, 1))) {
                return false;
            }
        }
        if (take_number(reader, 1) != SERIAL_END) {
            return false;
        }
    }
    return skip_simple(reader, code);
}

/* A secret key is of no use to TLS, but has no length: it is a SealedObject, whose fields are byte
 * arrays and strings. */
static bool skip_secret(struct reader *reader)
{
    size_t field_count = 0;
    size_t unused = 0;
    take(reader, 4); /* the stream's magic and version */
    bool is_valid = take_number(reader, 1) == SERIAL_OBJECT && skip_class(reader, &field_count);
    for (size_t i = 0; i < field_count && is_valid; i++) {
        uint32_t code = take_number(reader, 1);
        is_valid = code == SERIAL_ARRAY ? skip_class(reader, &unused) : skip_simple(reader, code);
        if (code == SERIAL_ARRAY) {
            take_sized(reader, 4);
        }
    }
    return is_whole(reader) &&
           (is_valid || security_fail(reader->failure, "a secret key of the store is malformed"));
}

static X509 *read_certificate(struct reader *reader)
{
    assert(reader->version == 1 || reader->version == 2);
    if (reader->version >= 2) {
        take_sized(reader, 2);
    }
    struct view der = take_sized(reader, 4);
    return is_whole(reader) ? key_store_add_certificate(reader->store, der, reader->failure) : NULL;
}

static bool read_key_entry(struct reader *reader, struct view alias)
{
    struct buffer chars = {0};
    java_chars_append(&chars, alias);
    uint32_t hash = java_chars_hash(buffer_view(&chars));
    buffer_free(&chars);
    struct view der = take_sized(reader, 4);
    uint32_t count = take_number(reader, 4);
    struct key_entry *entry =
        is_whole(reader) ? key_store_add_key(reader->store, der, hash, reader->failure) : NULL;
    for (uint32_t i = 0; i < count && entry != NULL; i++) {
        X509 *certificate = read_certificate(reader);
        if (certificate == NULL) {
            return false;
        }
        entry->certificate = i == 0 ? certificate : entry->certificate;
        certificates_add(i == 0 ? &reader->store->trusted : &entry->issuers, certificate);
    }
    return entry != NULL;
}

static bool read_entry(struct reader *reader)
{
    uint32_t tag = take_number(reader, 4);
    struct view alias = take_sized(reader, 2);
    take(reader, TIME_BYTES);
    if (tag == TAG_KEY) {
        return read_key_entry(reader, alias);
    }
    if (tag == TAG_SECRET) {
        return skip_secret(reader);
    }
    if (tag != TAG_CERTIFICATE) {
        return is_whole(reader) &&
               security_fail(reader->failure, "the JKS store has an entry of the unknown type %u",
                             tag);
    }
    X509 *certificate = read_certificate(reader);
    if (certificate != NULL) {
        certificates_add(&reader->store->trusted, certificate);
    }
    return certificate != NULL;
}

/* Java does not look at bytes after the digest. */
bool jks_read(struct key_store *store, struct view bytes, const char *password,
              struct security_failure *failure)
{
    struct reader reader = {.rest = bytes, .store = store, .failure = failure};
    take(&reader, 4);
    reader.version = take_number(&reader, 4);
    uint32_t count = take_number(&reader, 4);
    bool is_read = is_whole(&reader) &&
                   (reader.version == 1 || reader.version == 2 ||
                    security_fail(failure, "the JKS version %u is unknown", reader.version));
    for (uint32_t i = 0; i < count && is_read; i++) {
        is_read = read_entry(&reader);
    }
    struct view content = view_slice(bytes, 0, bytes.length - reader.rest.length);
    struct view stored = take(&reader, SHA_DIGEST_LENGTH);
    if (!is_read || !is_whole(&reader)) {
        return false;
    }
    if (password == NULL) {
        return true;
    }
    uint8_t digest[SHA_DIGEST_LENGTH];
    jks_digest(password, DIGEST_PHRASE, content, digest);
    return view_equal(stored, (struct view){digest, sizeof digest}) ||
           security_fail(failure, "the store's password is wrong, or the file is corrupt");
}
