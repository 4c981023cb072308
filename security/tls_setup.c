/* Builds an SSL_CTX from the settings and the stores that they name. */
#include "security/tls_setup.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/memory.h"
#include "io/kept_files.h"
#include "security/stores/key_choice.h"
#include "security/subject.h"

/* Java clients take no handshake message above 32 KiB. */
enum { AUTHORITY_NAMES_MAX_BYTES = 30 * 1024, WARNING_BYTES = 900 };

void tls_setup_warn(struct tls_setup *setup, const char *format, ...)
{
    char text[WARNING_BYTES];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    buffer_append(&setup->warnings, text, strlen(text) + 1);
}

static bool read_file(const char *path, struct buffer *bytes, struct security_failure *failure)
{
    assert(bytes->length == 0);
    FILE *file = fopen(kept_files_path(path), "rbe");
    if (file == NULL) {
        return security_fail(failure, "%s", strerror(errno));
    }
    size_t got = BUFSIZ;
    while (got == BUFSIZ && bytes->length <= KEY_STORE_MAX_BYTES) {
        got = fread(buffer_extend(bytes, BUFSIZ), 1, BUFSIZ, file);
        bytes->length -= BUFSIZ - got;
    }
    int error = ferror(file) ? errno : 0;
    (void)fclose(file);
    if (error != 0) {
        return security_fail(failure, "%s", strerror(error));
    }
    return bytes->length <= KEY_STORE_MAX_BYTES ||
           security_fail(failure, "it is larger than 4 MiB");
}

/* Adds the file or the text that the key has, if it is set. */
static bool read_store(const struct tls_values *settings, enum tls_key key,
                       const struct key_store_passwords *passwords, struct key_store *store,
                       struct security_failure *failure)
{
    assert(key < TLS_KEY_COUNT);
    const char *value = settings->values[key];
    if (value == NULL) {
        return true;
    }
    if (key != TLS_KEYSTORE_LOCATION && key != TLS_TRUSTSTORE_LOCATION) {
        return key_store_read(store, view_text(value), passwords, failure) ||
               security_fail(failure, "%s: %s", settings->names[key], failure->text);
    }
    struct buffer bytes = {0};
    bool is_read = read_file(value, &bytes, failure) &&
                   key_store_read(store, buffer_view(&bytes), passwords, failure);
    buffer_free(&bytes);
    return is_read || security_fail(failure, "%s: cannot read %s: %s", settings->names[key], value,
                                    failure->text);
}

static bool has_not_both(const struct tls_values *settings, enum tls_key file, enum tls_key text,
                         struct security_failure *failure)
{
    return settings->values[file] == NULL || settings->values[text] == NULL ||
           security_fail(failure, "%s and %s are both set; remove one", settings->names[file],
                         settings->names[text]);
}

/* The signature of a self-signed certificate protects nothing. */
static struct grade grade_certificate(X509 *certificate)
{
    struct grade key = certificate_grade_key(certificate);
    struct grade signature = certificate_grade_signature(certificate);
    return signature.strength > key.strength && !certificate_is_signed_by(certificate, certificate)
               ? signature
               : key;
}

/* A peer may trust an issuer directly, so whatever is wrong with one is only a weakness. */
static struct grade grade_chain(const struct key_entry *entry)
{
    struct grade grade = grade_certificate(entry->certificate);
    for (int i = 0; i < certificates_count(entry->issuers) && grade.text == NULL; i++) {
        grade = grade_certificate(certificates_at(entry->issuers, i));
        grade.strength = grade.text != NULL ? STRENGTH_WEAK : STRENGTH_GOOD;
    }
    return grade;
}

static bool check_strength(struct tls_setup *setup, const struct key_entry *entry, const char *key,
                           struct security_failure *failure)
{
    assert(entry->certificate != NULL);
    struct grade grade = grade_chain(entry);
    if (grade.strength == STRENGTH_GOOD) {
        return true;
    }
    struct buffer subject = {0};
    subject_write(openssl.X509_get_subject_name(entry->certificate), &subject);
    security_fail(failure, "the certificate chain of %.*s is weak: it has %s",
                  VIEW_PRINT(buffer_view(&subject)), grade.text);
    buffer_free(&subject);
    if (grade.strength == STRENGTH_BROKEN) {
        return security_fail(failure, "%s, which Java rejects too", failure->text);
    }
    if (!setup->allows_weak) {
        return security_fail(failure, "%s, and %s is false", failure->text,
                             tls_key_name(TLS_ALLOW_WEAK));
    }
    tls_setup_warn(setup,
                   "%s: %s. It is used, as in Java, but other peers may reject it; "
                   "%s=false makes this an error.",
                   key, failure->text, tls_key_name(TLS_ALLOW_WEAK));
    return true;
}

static bool check_keys(struct tls_setup *setup, const char *key, struct security_failure *failure)
{
    struct key_store *store = &setup->keys;
    if (store->key_count == 0 && (setup->is_server || store->is_pem)) {
        return security_fail(failure, "it has no private key");
    }
    if (store->key_count == 0) {
        tls_setup_warn(setup, "%s: it has no private key, so no certificate is presented.", key);
    }
    if (!key_store_link_chains(store, failure)) {
        return false;
    }
    for (size_t i = store->key_count; i-- > 0;) {
        if (!check_strength(setup, &store->keys[i], key, failure) &&
            !key_store_skip_key(store, i, failure)) {
            return false;
        }
    }
    if (store->warning.text[0] != '\0') {
        tls_setup_warn(setup, "%s: %s.", key, store->warning.text);
    }
    return true;
}

static bool load_keys(struct tls_setup *setup, const struct tls_values *settings,
                      struct security_failure *failure)
{
    assert(setup->keys.key_count == 0);
    char *const *values = settings->values;
    enum tls_key source =
        values[TLS_KEYSTORE_LOCATION] != NULL ? TLS_KEYSTORE_LOCATION : TLS_KEYSTORE_KEY;
    if (values[source] == NULL && values[TLS_KEYSTORE_CERTIFICATE_CHAIN] == NULL) {
        return !setup->is_server ||
               security_fail(failure,
                             "%s: TLS needs a key and a certificate; set this key, or %s and %s",
                             settings->names[TLS_KEYSTORE_LOCATION], tls_key_name(TLS_KEYSTORE_KEY),
                             tls_key_name(TLS_KEYSTORE_CERTIFICATE_CHAIN));
    }
    const struct key_store_passwords passwords = {values[TLS_KEYSTORE_PASSWORD],
                                                  values[TLS_KEY_PASSWORD]};
    struct key_store *store = &setup->keys;
    return has_not_both(settings, TLS_KEYSTORE_LOCATION, TLS_KEYSTORE_KEY, failure) &&
           read_store(settings, source, &passwords, store, failure) &&
           read_store(settings, TLS_KEYSTORE_CERTIFICATE_CHAIN, &passwords, store, failure) &&
           (check_keys(setup, settings->names[source], failure) ||
            security_fail(failure, "%s: %s", settings->names[source], failure->text));
}

/* OpenSSL holds one key of each type, and picks by what a client supports. */
static bool use_server_keys(struct tls_setup *setup, struct security_failure *failure)
{
    struct key_request request = {.is_server = true, .is_pkix = setup->is_pkix};
    assert(setup->is_server && setup->keys.key_count > 0);
    setup->end_ms = INT64_MAX;
    for (size_t i = 0; i < setup->keys.key_count; i++) {
        const struct key_entry *entry = &setup->keys.keys[i];
        request.key_type = openssl.EVP_PKEY_get_base_id(entry->key);
        if (key_choose(&setup->keys, &request) != entry) {
            continue;
        }
        if (request.key_type == EVP_PKEY_DSA && !tls_suites_serve_dsa(setup)) {
            tls_setup_warn(setup, "No client can use the DSA key: it needs a TLS_DHE_DSS suite, "
                                  "and ssl.cipher.suites or this system's OpenSSL has none.");
        }
        for (int k = -1; k < certificates_count(entry->issuers); k++) {
            int64_t end_ms =
                certificate_end_ms(k < 0 ? entry->certificate : certificates_at(entry->issuers, k));
            setup->end_ms = end_ms < setup->end_ms ? end_ms : setup->end_ms;
        }
        setup->has_expired |=
            certificate_check_dates(entry->certificate) == X509_V_ERR_CERT_HAS_EXPIRED;
        if (openssl.SSL_CTX_use_cert_and_key(setup->ssl, entry->certificate, entry->key,
                                             entry->issuers, 1) != 1) {
            return security_fail(failure, "OpenSSL rejects the key store's key: %s",
                                 openssl_reason());
        }
    }
    return true;
}

/* A server names its authorities, so that a client can choose its key. No names mean any. */
static bool use_trusted(const struct tls_setup *setup, const STACK_OF(X509) * trusted)
{
    assert(setup->has_trust_store);
    X509_STORE *store = openssl.SSL_CTX_get_cert_store(setup->ssl);
    long name_bytes = 0;
    bool is_used = true;
    for (int i = 0; i < certificates_count(trusted) && is_used; i++) {
        X509 *certificate = certificates_at(trusted, i);
        name_bytes += 2 + openssl.i2d_X509_NAME(openssl.X509_get_subject_name(certificate), NULL);
        is_used = openssl.X509_STORE_add_cert(store, certificate) == 1;
    }
    bool names_them = setup->is_server && name_bytes <= AUTHORITY_NAMES_MAX_BYTES;
    for (int i = 0; i < certificates_count(trusted) && is_used && names_them; i++) {
        is_used = openssl.SSL_CTX_add_client_CA(setup->ssl, certificates_at(trusted, i)) == 1;
    }
    return is_used;
}

/* Kafka starts with an empty JKS or PKCS#12 store, which a listener may never need. */
static bool check_not_empty(struct tls_setup *setup, const struct key_store *store, const char *key,
                            struct security_failure *failure)
{
    const char *cause =
        store->warning.text[0] != '\0' ? store->warning.text : "it has no certificate";
    if (certificates_count(store->trusted) > 0) {
        return true;
    }
    if (!setup->is_server || store->is_pem) {
        return security_fail(failure, "%s: %s", key, cause);
    }
    tls_setup_warn(setup, "%s: %s, so no client certificate is trusted.", key, cause);
    return true;
}

/* Without a store, the system's authorities are trusted. */
static bool load_trust(struct tls_setup *setup, const struct tls_values *settings, bool verifies,
                       struct security_failure *failure)
{
    enum tls_key source = settings->values[TLS_TRUSTSTORE_LOCATION] != NULL
                              ? TLS_TRUSTSTORE_LOCATION
                              : TLS_TRUSTSTORE_CERTIFICATES;
    setup->has_trust_store = settings->values[source] != NULL;
    if (!setup->has_trust_store) {
        return !verifies || openssl.SSL_CTX_set_default_verify_paths(setup->ssl) == 1 ||
               security_fail(failure, "cannot use the system's certificates: %s", openssl_reason());
    }
    const struct key_store_passwords passwords = {settings->values[TLS_TRUSTSTORE_PASSWORD], NULL,
                                                  true};
    struct key_store store = {0};
    bool is_loaded =
        has_not_both(settings, TLS_TRUSTSTORE_LOCATION, TLS_TRUSTSTORE_CERTIFICATES, failure) &&
        read_store(settings, source, &passwords, &store, failure) &&
        check_not_empty(setup, &store, settings->names[source], failure) &&
        (use_trusted(setup, store.trusted) ||
         security_fail(failure, "%s: %s", settings->names[source], openssl_reason()));
    key_store_free(&store);
    return is_loaded;
}

static bool read_verify_mode(const struct tls_setup *setup, const struct tls_values *settings,
                             int *mode, struct security_failure *failure)
{
    const char *wanted = settings->values[TLS_CLIENT_AUTH];
    if (!setup->is_server || (wanted != NULL && strcasecmp(wanted, "requested") == 0)) {
        *mode = SSL_VERIFY_PEER;
    } else if (wanted == NULL || strcasecmp(wanted, "none") == 0) {
        *mode = SSL_VERIFY_NONE;
    } else if (strcasecmp(wanted, "required") == 0) {
        *mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    } else {
        return security_fail(failure, "%s: %s must be required, requested or none",
                             settings->names[TLS_CLIENT_AUTH], wanted);
    }
    return true;
}

static bool read_options(struct tls_setup *setup, const struct tls_values *settings,
                         struct security_failure *failure)
{
    const char *weak = settings->values[TLS_ALLOW_WEAK];
    const char *manager = settings->values[TLS_KEYMANAGER_ALGORITHM];
    setup->is_pkix = manager != NULL &&
                     (strcasecmp(manager, "PKIX") == 0 || strcasecmp(manager, "NewSunX509") == 0);
    if (manager != NULL && !setup->is_pkix && strcasecmp(manager, "SunX509") != 0) {
        tls_setup_warn(setup, "%s: %s is unknown, so keys are chosen as by SunX509.",
                       settings->names[TLS_KEYMANAGER_ALGORITHM], manager);
    }
    setup->allows_weak = weak == NULL || strcasecmp(weak, "true") == 0;
    return setup->allows_weak || strcasecmp(weak, "false") == 0 ||
           security_fail(failure, "%s: %s must be true or false", settings->names[TLS_ALLOW_WEAK],
                         weak);
}

/* Sessions are not resumed, so every connection proves itself against the current trust store. */
static bool create_ssl(struct tls_setup *setup, struct security_failure *failure)
{
    assert(setup->ssl == NULL);
    SSL_CTX *ssl = openssl.SSL_CTX_new(openssl.TLS_method());
    if (ssl == NULL) {
        return security_fail(failure, "OpenSSL cannot start: %s", openssl_reason());
    }
    setup->ssl = ssl;
    openssl.SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
                                         SSL_OP_IGNORE_UNEXPECTED_EOF |
                                         SSL_OP_CIPHER_SERVER_PREFERENCE);
    openssl.SSL_CTX_set_num_tickets(ssl, 0);
    openssl.SSL_CTX_ctrl(ssl, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
    openssl.SSL_CTX_ctrl(ssl, SSL_CTRL_MODE,
                         SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                             SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN,
                         NULL);
    openssl.SSL_CTX_ctrl(ssl, SSL_CTRL_SET_READ_AHEAD, 1, NULL);
    openssl.SSL_CTX_ctrl(ssl, SSL_CTRL_SET_DH_AUTO, 1, NULL);
    return true;
}

struct tls_setup *tls_setup_new(const struct tls_values *settings, bool is_server,
                                struct security_failure *failure)
{
    struct tls_setup *setup = memory_new_zero(1, sizeof *setup);
    int mode = SSL_VERIFY_PEER;
    atomic_init(&setup->references, 1);
    setup->is_server = is_server;
    bool is_built = read_options(setup, settings, failure) &&
                    read_verify_mode(setup, settings, &mode, failure) &&
                    create_ssl(setup, failure) && tls_suites_apply(setup, settings, failure) &&
                    load_keys(setup, settings, failure) &&
                    load_trust(setup, settings, mode != SSL_VERIFY_NONE, failure);
    if (is_built) {
        setup->requires_certificate = (mode & SSL_VERIFY_FAIL_IF_NO_PEER_CERT) != 0;
        openssl.SSL_CTX_set_verify(setup->ssl, mode, NULL);
        tls_handshake_prepare(setup);
        is_built = !is_server || use_server_keys(setup, failure);
    }
    if (!is_built) {
        tls_setup_unref(setup);
        return NULL;
    }
    return setup;
}

void tls_setup_unref(struct tls_setup *setup)
{
    if (setup == NULL || atomic_fetch_sub(&setup->references, 1) > 1) {
        return;
    }
    openssl.SSL_CTX_free(setup->ssl);
    key_store_free(&setup->keys);
    buffer_free(&setup->warnings);
    free(setup);
}
