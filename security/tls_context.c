/* Builds an SSL_CTX from the settings, and swaps it under a lock when the stores change. */
#include "security/tls_context.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/buffer.h"
#include "base/memory.h"
#include "security/key_store.h"

enum { CHAIN_MAX_LENGTH = 10, LIST_ITEM_BYTES = 128 };

/* Tells whether a file was written or replaced. */
struct stamp {
    ino_t inode;
    off_t size;
    struct timespec changed;
};

struct tls_context {
    char *names[TLS_KEY_COUNT];
    char *values[TLS_KEY_COUNT]; /* null: not set, or empty */
    bool is_server;
    bool verifies_host;
    bool has_expired;
    struct stamp stamps[2]; /* of the key store and the trust store */
    pthread_mutex_t lock;
    SSL_CTX *current;
};

const char *tls_key_name(enum tls_key key)
{
    static const char *const names[TLS_KEY_COUNT] = {
        [TLS_KEYSTORE_LOCATION] = "ssl.keystore.location",
        [TLS_KEYSTORE_PASSWORD] = "ssl.keystore.password",
        [TLS_KEYSTORE_KEY] = "ssl.keystore.key",
        [TLS_KEYSTORE_CERTIFICATE_CHAIN] = "ssl.keystore.certificate.chain",
        [TLS_KEY_PASSWORD] = "ssl.key.password",
        [TLS_TRUSTSTORE_LOCATION] = "ssl.truststore.location",
        [TLS_TRUSTSTORE_PASSWORD] = "ssl.truststore.password",
        [TLS_TRUSTSTORE_CERTIFICATES] = "ssl.truststore.certificates",
        [TLS_ENABLED_PROTOCOLS] = "ssl.enabled.protocols",
        [TLS_CIPHER_SUITES] = "ssl.cipher.suites",
        [TLS_CLIENT_AUTH] = "ssl.client.auth",
        [TLS_ENDPOINT_IDENTIFICATION_ALGORITHM] = "ssl.endpoint.identification.algorithm",
    };
    assert(key < TLS_KEY_COUNT);
    return names[key];
}

static bool read_file(const char *path, struct buffer *bytes, struct security_failure *failure)
{
    assert(bytes->length == 0);
    FILE *file = fopen(path, "rbe");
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
static bool read_store(const struct tls_context *context, enum tls_key key,
                       const struct key_store_passwords *passwords, struct key_store *store,
                       struct security_failure *failure)
{
    assert(key < TLS_KEY_COUNT);
    const char *value = context->values[key];
    if (value == NULL) {
        return true;
    }
    if (key != TLS_KEYSTORE_LOCATION && key != TLS_TRUSTSTORE_LOCATION) {
        return key_store_read(store, view_text(value), passwords, failure) ||
               security_fail(failure, "%s: %s", context->names[key], failure->text);
    }
    struct buffer bytes = {0};
    bool is_read = read_file(value, &bytes, failure) &&
                   key_store_read(store, buffer_view(&bytes), passwords, failure);
    buffer_free(&bytes);
    return is_read || security_fail(failure, "%s: cannot read %s: %s", context->names[key], value,
                                    failure->text);
}

static bool has_not_both(const struct tls_context *context, enum tls_key file, enum tls_key text,
                         struct security_failure *failure)
{
    return context->values[file] == NULL || context->values[text] == NULL ||
           security_fail(failure, "%s and %s are both set; remove one", context->names[file],
                         context->names[text]);
}

static X509 *find_issuer(const struct key_store *store, X509 *certificate)
{
    for (size_t i = 0; i < store->certificate_count; i++) {
        X509 *other = store->certificates[i];
        if (openssl.X509_cmp(other, certificate) != 0 &&
            openssl.X509_check_issued(other, certificate) == X509_V_OK) {
            return other;
        }
    }
    return NULL;
}

/* A store may hold unrelated certificates, in any order; Java's clients need an ordered chain. */
static bool use_key(struct tls_context *context, SSL_CTX *ssl, const struct key_store *store,
                    struct security_failure *failure)
{
    if (store->key == NULL) {
        return security_fail(failure, "it has no private key");
    }
    assert(store->certificate_count <= KEY_STORE_MAX_CERTIFICATES);
    X509 *own = NULL;
    for (size_t i = 0; i < store->certificate_count && own == NULL; i++) {
        own = openssl.X509_check_private_key(store->certificates[i], store->key) == 1
                  ? store->certificates[i]
                  : NULL;
    }
    openssl.ERR_clear_error();
    if (own == NULL) {
        return security_fail(failure, "no certificate belongs to the private key");
    }
    bool is_used = openssl.SSL_CTX_use_certificate(ssl, own) == 1 &&
                   openssl.SSL_CTX_use_PrivateKey(ssl, store->key) == 1;
    X509 *issuer = find_issuer(store, own);
    for (int i = 0; i < CHAIN_MAX_LENGTH && issuer != NULL && is_used; i++) {
        is_used = openssl.SSL_CTX_ctrl(ssl, SSL_CTRL_CHAIN_CERT, 1, issuer) == 1;
        issuer = find_issuer(store, issuer);
    }
    context->has_expired = openssl.X509_cmp_current_time(openssl.X509_get0_notAfter(own)) < 0;
    return is_used ||
           security_fail(failure, "OpenSSL rejects its key or a certificate: %s", openssl_reason());
}

static bool load_key(struct tls_context *context, SSL_CTX *ssl, struct security_failure *failure)
{
    char *const *values = context->values;
    enum tls_key source =
        values[TLS_KEYSTORE_LOCATION] != NULL ? TLS_KEYSTORE_LOCATION : TLS_KEYSTORE_KEY;
    if (values[source] == NULL && values[TLS_KEYSTORE_CERTIFICATE_CHAIN] == NULL) {
        return !context->is_server ||
               security_fail(failure,
                             "%s: TLS needs a key and a certificate; set this key, or %s and %s",
                             context->names[TLS_KEYSTORE_LOCATION], tls_key_name(TLS_KEYSTORE_KEY),
                             tls_key_name(TLS_KEYSTORE_CERTIFICATE_CHAIN));
    }
    const struct key_store_passwords passwords = {values[TLS_KEYSTORE_PASSWORD],
                                                  values[TLS_KEY_PASSWORD]};
    struct key_store store = {0};
    bool is_loaded =
        has_not_both(context, TLS_KEYSTORE_LOCATION, TLS_KEYSTORE_KEY, failure) &&
        read_store(context, source, &passwords, &store, failure) &&
        read_store(context, TLS_KEYSTORE_CERTIFICATE_CHAIN, &passwords, &store, failure) &&
        (use_key(context, ssl, &store, failure) ||
         security_fail(failure, "%s: %s", context->names[source], failure->text));
    key_store_free(&store);
    return is_loaded;
}

/* As in Java, any certificate of the store is an anchor, and without a store the system's are. */
static bool load_trust(const struct tls_context *context, SSL_CTX *ssl, bool verifies,
                       struct security_failure *failure)
{
    enum tls_key source = context->values[TLS_TRUSTSTORE_LOCATION] != NULL
                              ? TLS_TRUSTSTORE_LOCATION
                              : TLS_TRUSTSTORE_CERTIFICATES;
    if (context->values[source] == NULL) {
        return !verifies || openssl.SSL_CTX_set_default_verify_paths(ssl) == 1 ||
               security_fail(failure, "cannot use the system's certificates: %s", openssl_reason());
    }
    const struct key_store_passwords passwords = {context->values[TLS_TRUSTSTORE_PASSWORD], NULL,
                                                  true};
    struct key_store store = {0};
    X509_STORE *trusted = openssl.SSL_CTX_get_cert_store(ssl);
    bool is_loaded =
        has_not_both(context, TLS_TRUSTSTORE_LOCATION, TLS_TRUSTSTORE_CERTIFICATES, failure) &&
        read_store(context, source, &passwords, &store, failure) &&
        (store.certificate_count > 0 ||
         security_fail(failure, "%s: it has no certificate", context->names[source]));
    for (size_t i = 0; i < store.certificate_count && is_loaded; i++) {
        is_loaded = (openssl.X509_STORE_add_cert(trusted, store.certificates[i]) == 1 &&
                     (!context->is_server ||
                      openssl.SSL_CTX_add_client_CA(ssl, store.certificates[i]) == 1)) ||
                    security_fail(failure, "%s: %s", context->names[source], openssl_reason());
    }
    openssl.X509_STORE_set_flags(trusted, X509_V_FLAG_PARTIAL_CHAIN);
    key_store_free(&store);
    return is_loaded;
}

/* Copies the next item of a comma-separated list, cut to fit; false at the end. */
static bool next_item(const char **list, char item[LIST_ITEM_BYTES])
{
    *list += strspn(*list, ", \t");
    int length = (int)strcspn(*list, ", \t");
    (void)snprintf(item, LIST_ITEM_BYTES, "%.*s", length, *list);
    *list += length;
    return length > 0;
}

/* Older versions in the list are passed over, as current Java versions do. */
static bool set_protocols(const struct tls_context *context, SSL_CTX *ssl,
                          struct security_failure *failure)
{
    const char *list = context->values[TLS_ENABLED_PROTOCOLS];
    bool has_1_2 = list == NULL;
    bool has_1_3 = list == NULL;
    char item[LIST_ITEM_BYTES];
    while (list != NULL && next_item(&list, item)) {
        has_1_2 |= strcmp(item, "TLSv1.2") == 0;
        has_1_3 |= strcmp(item, "TLSv1.3") == 0;
    }
    if (!has_1_2 && !has_1_3) {
        return security_fail(failure, "%s: it must have TLSv1.2 or TLSv1.3",
                             context->names[TLS_ENABLED_PROTOCOLS]);
    }
    openssl.SSL_CTX_ctrl(ssl, SSL_CTRL_SET_MIN_PROTO_VERSION,
                         has_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION, NULL);
    openssl.SSL_CTX_ctrl(ssl, SSL_CTRL_SET_MAX_PROTO_VERSION,
                         has_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION, NULL);
    return true;
}

/* The names are IANA's. A version without a suite in the list is turned off, as in Java. */
static bool set_suites(const struct tls_context *context, SSL_CTX *ssl,
                       struct security_failure *failure)
{
    const char *list = context->values[TLS_CIPHER_SUITES];
    struct buffer names[2] = {{0}}; /* of TLS 1.2 and of TLS 1.3 */
    char item[LIST_ITEM_BYTES];
    bool is_set = true;
    while (list != NULL && is_set && next_item(&list, item)) {
        const char *name = openssl.OPENSSL_cipher_name(item);
        struct buffer *out = &names[strstr(item, "_WITH_") == NULL];
        is_set = strcmp(name, "(NONE)") != 0 ||
                 security_fail(failure, "%s is no known cipher suite", item);
        buffer_append(out, name, strlen(name));
        buffer_append(out, ":", 1);
    }
    for (int i = 0; i < 2 && list != NULL && is_set; i++) {
        if (names[i].length == 0) {
            openssl.SSL_CTX_set_options(ssl, i == 0 ? SSL_OP_NO_TLSv1_2 : SSL_OP_NO_TLSv1_3);
            continue;
        }
        assert(names[i].data[names[i].length - 1] == ':');
        names[i].data[names[i].length - 1] = '\0';
        is_set = (i == 0 ? openssl.SSL_CTX_set_cipher_list : openssl.SSL_CTX_set_ciphersuites)(
                     ssl, (const char *)names[i].data) == 1 ||
                 security_fail(failure, "%s", openssl_reason());
    }
    buffer_free(&names[0]);
    buffer_free(&names[1]);
    return is_set ||
           security_fail(failure, "%s: %s", context->names[TLS_CIPHER_SUITES], failure->text);
}

static bool read_verify_mode(const struct tls_context *context, int *mode,
                             struct security_failure *failure)
{
    const char *wanted = context->values[TLS_CLIENT_AUTH];
    if (!context->is_server || (wanted != NULL && strcasecmp(wanted, "requested") == 0)) {
        *mode = SSL_VERIFY_PEER;
    } else if (wanted == NULL || strcasecmp(wanted, "none") == 0) {
        *mode = SSL_VERIFY_NONE;
    } else if (strcasecmp(wanted, "required") == 0) {
        *mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    } else {
        return security_fail(failure, "%s: %s must be required, requested or none",
                             context->names[TLS_CLIENT_AUTH], wanted);
    }
    return true;
}

/* Sessions are not resumed, so every connection proves itself against the current trust store. */
static SSL_CTX *build(struct tls_context *context, struct security_failure *failure)
{
    int mode = SSL_VERIFY_PEER;
    SSL_CTX *ssl = openssl.SSL_CTX_new(openssl.TLS_method());
    if (ssl == NULL) {
        security_fail(failure, "OpenSSL cannot start: %s", openssl_reason());
        return NULL;
    }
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
    if (!read_verify_mode(context, &mode, failure) || !set_protocols(context, ssl, failure) ||
        !set_suites(context, ssl, failure) || !load_key(context, ssl, failure) ||
        !load_trust(context, ssl, mode != SSL_VERIFY_NONE, failure)) {
        openssl.SSL_CTX_free(ssl);
        return NULL;
    }
    openssl.SSL_CTX_set_verify(ssl, mode, NULL);
    return ssl;
}

/* Notes the files' stamps; returns whether one differs from the last. */
static bool restamp(struct tls_context *context)
{
    const char *paths[] = {context->values[TLS_KEYSTORE_LOCATION],
                           context->values[TLS_TRUSTSTORE_LOCATION]};
    bool has_changed = false;
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct stat status;
        struct stamp now = {0};
        const struct stamp *last = &context->stamps[i];
        if (paths[i] != NULL && stat(paths[i], &status) == 0) {
            now = (struct stamp){status.st_ino, status.st_size, status.st_ctim};
        }
        has_changed |= now.inode != last->inode || now.size != last->size ||
                       now.changed.tv_sec != last->changed.tv_sec ||
                       now.changed.tv_nsec != last->changed.tv_nsec;
        context->stamps[i] = now;
    }
    return has_changed;
}

static bool read_host_check(struct tls_context *context, const struct tls_setting *setting,
                            struct security_failure *failure)
{
    context->verifies_host = setting->value == NULL || setting->value[0] != '\0';
    return context->is_server || setting->value == NULL || setting->value[0] == '\0' ||
           strcasecmp(setting->value, "https") == 0 ||
           security_fail(failure, "%s: %s must be https or empty", setting->name, setting->value);
}

struct tls_context *tls_context_new(const struct tls_setting settings[TLS_KEY_COUNT],
                                    bool is_server, struct security_failure *failure)
{
    if (!openssl_load(failure)) {
        return NULL;
    }
    struct tls_context *context = memory_new_zero(1, sizeof *context);
    context->is_server = is_server;
    pthread_mutex_init(&context->lock, NULL);
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        const char *value = settings[i].value;
        assert(settings[i].name != NULL);
        context->names[i] = memory_copy_text(settings[i].name);
        context->values[i] = value != NULL && value[0] != '\0' ? memory_copy_text(value) : NULL;
    }
    restamp(context);
    if (read_host_check(context, &settings[TLS_ENDPOINT_IDENTIFICATION_ALGORITHM], failure)) {
        context->current = build(context, failure);
    }
    if (context->current == NULL) {
        tls_context_free(context);
        return NULL;
    }
    return context;
}

void tls_context_free(struct tls_context *context)
{
    if (context == NULL) {
        return;
    }
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        free(context->names[i]);
        free(context->values[i]);
    }
    openssl.SSL_CTX_free(context->current);
    pthread_mutex_destroy(&context->lock);
    free(context);
}

enum tls_reload tls_context_reload(struct tls_context *context, struct security_failure *failure)
{
    assert(context->current != NULL);
    if (!restamp(context)) {
        return TLS_UNCHANGED;
    }
    SSL_CTX *fresh = build(context, failure);
    if (fresh == NULL) {
        return TLS_RELOAD_FAILED;
    }
    pthread_mutex_lock(&context->lock);
    SSL_CTX *old = context->current;
    assert(fresh != old);
    context->current = fresh;
    pthread_mutex_unlock(&context->lock);
    openssl.SSL_CTX_free(old);
    return TLS_RELOADED;
}

bool tls_context_has_expired(const struct tls_context *context)
{
    return context->has_expired;
}

struct ssl_st *tls_context_new_session(struct tls_context *context)
{
    pthread_mutex_lock(&context->lock);
    assert(context->current != NULL);
    SSL *session = openssl.SSL_new(context->current);
    pthread_mutex_unlock(&context->lock);
    return session;
}

bool tls_context_is_server(const struct tls_context *context)
{
    return context->is_server;
}

bool tls_context_verifies_host(const struct tls_context *context)
{
    return context->verifies_host;
}
