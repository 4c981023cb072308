/* PEM blocks, also without line breaks: a properties file joins continued lines, and an environment
 * variable often has a backslash and n in their place. OpenSSL's reader takes neither. */
#include <assert.h>
#include <ctype.h>
#include <string.h>

#include "base/buffer.h"
#include "security/key_store.h"

#define DASHES "-----"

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

static bool add_encrypted_key(struct key_store *store, struct view der, const char *password,
                              struct security_failure *failure)
{
    if (password == NULL) {
        return security_fail(failure, "the key needs a password");
    }
    X509_SIG *encrypted = openssl.d2i_X509_SIG(NULL, &der.data, (long)der.length);
    if (encrypted == NULL) {
        return security_fail(failure, "the private key is malformed: %s", openssl_reason());
    }
    PKCS8_PRIV_KEY_INFO *info = openssl.PKCS8_decrypt(encrypted, password, (int)strlen(password));
    assert(store->key == NULL);
    store->key = info != NULL ? openssl.EVP_PKCS82PKEY(info) : NULL;
    openssl.PKCS8_PRIV_KEY_INFO_free(info);
    openssl.X509_SIG_free(encrypted);
    openssl.ERR_clear_error();
    return store->key != NULL || security_fail(failure, "the key's password is wrong");
}

static bool read_block(struct key_store *store, struct view label, struct view body,
                       const struct key_store_passwords *passwords,
                       struct security_failure *failure)
{
    bool is_key = memmem(label.data, label.length, "PRIVATE KEY", strlen("PRIVATE KEY")) != NULL;
    bool is_certificate = view_is(label, "CERTIFICATE") || view_is(label, "TRUSTED CERTIFICATE");
    if (is_key ? passwords->skips_keys || store->key != NULL : !is_certificate) {
        return true;
    }
    struct buffer der = {0};
    bool is_read;
    if (memchr(body.data, ':', body.length) != NULL) {
        is_read = security_fail(failure, "the key has OpenSSL's old encryption; convert it with "
                                         "openssl pkcs8 -topk8");
    } else if (!decode(body, &der)) {
        is_read = security_fail(failure, "a PEM block is not valid base64");
    } else if (is_certificate) {
        is_read = key_store_add_certificate(store, buffer_view(&der), failure);
    } else if (view_is(label, "ENCRYPTED PRIVATE KEY")) {
        is_read = add_encrypted_key(store, buffer_view(&der), passwords->key, failure);
    } else {
        is_read = key_store_add_key(store, buffer_view(&der), failure);
    }
    buffer_free(&der);
    return is_read;
}

bool pem_read(struct key_store *store, struct view text,
              const struct key_store_passwords *passwords, struct security_failure *failure)
{
    assert(text.data != NULL);
    bool is_read = true;
    while (is_read && take_until(&text, DASHES "BEGIN ").data != NULL) {
        struct view label = take_until(&text, DASHES);
        struct view body = take_until(&text, DASHES "END ");
        is_read = label.data != NULL && body.data != NULL
                      ? read_block(store, label, body, passwords, failure)
                      : security_fail(failure, "a PEM block has no END line");
    }
    return is_read;
}
