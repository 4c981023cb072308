/* PEM blocks, also without line breaks: a properties file joins continued lines, and an environment
 * variable often has a backslash and n in their place. OpenSSL's reader takes neither. */
#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "security/stores/formats.h"

enum { CIPHER_NAME_BYTES = 32 };

/* Returns what precedes the marker, and leaves what follows it in `text`; null if it is missing. */
static struct view take_until(struct view *text, const char *marker)
{
    const uint8_t *found = memmem(text->data, text->length, marker, strlen(marker));
    if (found == NULL) {
        return VIEW_NULL;
    }
    struct view before = view_slice(*text, 0, (size_t)(found - text->data));
    size_t taken = before.length + strlen(marker);
    *text = view_slice(*text, taken, text->length - taken);
    return before;
}

static bool decode(struct view body, struct buffer *der)
{
    struct buffer digits = {0};
    assert(der->length == 0);
    for (size_t i = 0; i < body.length; i++) {
        if (body.data[i] == '\\') {
            i += i + 1 < body.length && (body.data[i + 1] == 'n' || body.data[i + 1] == 'r');
        } else if (!isspace(body.data[i])) {
            buffer_append(&digits, &body.data[i], 1);
        }
    }
    /* The zero bytes that stand for padding follow the DER object, and are not read. */
    int length = digits.length == 0 ? -1
                                    : openssl.EVP_DecodeBlock(buffer_extend(der, digits.length),
                                                              digits.data, (int)digits.length);
    assert(length <= (int)digits.length);
    der->length = length > 0 ? (size_t)length : 0;
    buffer_free(&digits);
    return length > 0;
}

/* Removes the dashes at both ends; Kafka takes any number of them. */
static struct view without_dashes(struct view text)
{
    while (text.length > 0 && text.data[0] == '-') {
        text = view_slice(text, 1, text.length - 1);
    }
    while (view_ends_with(text, VIEW_LITERAL("-"))) {
        text.length--;
    }
    return text;
}

/* Header lines have a colon, which base64 lacks. */
static struct view without_headers(struct view body)
{
    const uint8_t *colon = memrchr(body.data, ':', body.length);
    size_t at = colon != NULL ? (size_t)(colon - body.data) : 0;
    while (colon != NULL && at < body.length && body.data[at] != '\n' && body.data[at] != '\\') {
        at++;
    }
    return view_slice(body, at, body.length - at);
}

static int hex_value(uint8_t digit)
{
    assert(isxdigit(digit));
    return isdigit(digit) ? digit - '0' : tolower(digit) - 'a' + 10;
}

/* OpenSSL's traditional encryption. `body` starts after "DEK-Info:", with the cipher and its IV. */
static bool decode_encrypted(struct view body, const char *password, struct buffer *der,
                             struct security_failure *failure)
{
    assert(der->length == 0);
    char cipher[CIPHER_NAME_BYTES] = "";
    uint8_t iv[EVP_MAX_IV_LENGTH];
    size_t length = 0;
    struct view name = take_until(&body, ",");
    while (name.length > 0 && name.data[0] == ' ') {
        name = view_slice(name, 1, name.length - 1);
    }
    while (length < sizeof iv && body.length >= 2 && isxdigit(body.data[0]) &&
           isxdigit(body.data[1])) {
        iv[length++] = (uint8_t)(hex_value(body.data[0]) << 4 | hex_value(body.data[1]));
        body = view_slice(body, 2, body.length - 2);
    }
    if (name.data == NULL || !decode(body, der)) {
        return security_fail(failure, "the private key is malformed");
    }
    der->length -= der->length % 8; /* the zero bytes of the padding; a block has 8 or 16 bytes */
    (void)snprintf(cipher, sizeof cipher, "%.*s", VIEW_PRINT(name));
    return key_cipher_open_pem(der, cipher, (struct view){iv, length}, password, failure);
}

static bool read_block(struct key_store *store, struct view label, struct view body,
                       const struct key_store_passwords *passwords,
                       struct security_failure *failure)
{
    assert(label.data != NULL && body.data != NULL);
    bool is_key = memmem(label.data, label.length, "PRIVATE KEY", strlen("PRIVATE KEY")) != NULL;
    if (is_key ? passwords->skips_keys || store->key_count > 0
               : !view_ends_with(label, VIEW_LITERAL("CERTIFICATE"))) {
        return true;
    }
    struct buffer der = {0};
    bool is_read = is_key && take_until(&body, "DEK-Info:").data != NULL
                       ? decode_encrypted(body, passwords->key, &der, failure)
                       : decode(without_headers(body), &der) ||
                             security_fail(failure, "a PEM block is not valid base64");
    if (is_read && is_key) {
        is_read = key_store_add_key(store, buffer_view(&der), 0, failure) != NULL;
        assert(der.data != NULL);
        explicit_bzero(der.data, der.length);
    } else if (is_read) {
        X509 *certificate = key_store_add_certificate(store, buffer_view(&der), failure);
        is_read = certificate != NULL;
        if (is_read) {
            certificates_add(&store->trusted, certificate);
        }
    }
    buffer_free(&der);
    return is_read;
}

bool pem_read(struct key_store *store, struct view text,
              const struct key_store_passwords *passwords, struct security_failure *failure)
{
    assert(text.data != NULL);
    bool is_read = true;
    while (is_read && take_until(&text, "-BEGIN").data != NULL) {
        struct view label = take_until(&text, "-");
        struct view body = take_until(&text, "-END");
        while (view_ends_with(label, VIEW_LITERAL(" "))) {
            label.length--;
        }
        is_read = label.data != NULL && body.data != NULL
                      ? read_block(store, label, without_dashes(body), passwords, failure)
                      : security_fail(failure, "a PEM block has no END line");
    }
    return is_read;
}
