/* Protocol versions and cipher suites by Java's names. As in Java 17, a list may name some that are
 * disabled; they are skipped, with one warning for each list. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "security/tls_setup.h"

enum { SUITE_NAME_BYTES = 128 };
enum version { VERSION_1_2, VERSION_1_3, VERSION_COUNT };

static void append_item(struct buffer *list, const char *separator, struct view item)
{
    buffer_append(list, separator, list->length > 0 ? strlen(separator) : 0);
    buffer_append(list, item.data, item.length);
}

/* Blanks separate items as commas do. */
static bool next_item(const char **list, struct view *item)
{
    *list += strspn(*list, ", \t\r\n");
    *item = (struct view){(const uint8_t *)*list, strcspn(*list, ", \t\r\n")};
    *list += item->length;
    return item->length > 0;
}

static void report_skipped(struct tls_setup *setup, const char *key, struct buffer *skipped)
{
    if (skipped->length > 0) {
        tls_setup_warn(setup, "%s: skipped the names that are disabled or unknown: %.*s.", key,
                       VIEW_PRINT(buffer_view(skipped)));
    }
    buffer_free(skipped);
}

static bool read_protocols(struct tls_setup *setup, const struct tls_values *settings,
                           bool enabled[VERSION_COUNT], struct security_failure *failure)
{
    const char *list = settings->values[TLS_ENABLED_PROTOCOLS];
    const char *protocol = settings->values[TLS_PROTOCOL];
    struct buffer skipped = {0};
    struct view item;
    enabled[VERSION_1_2] = enabled[VERSION_1_3] = list == NULL;
    while (list != NULL && next_item(&list, &item)) {
        if (view_is(item, "TLSv1.2") || view_is(item, "TLSv1.3")) {
            enabled[view_is(item, "TLSv1.2") ? VERSION_1_2 : VERSION_1_3] = true;
        } else {
            append_item(&skipped, ", ", item);
        }
    }
    report_skipped(setup, settings->names[TLS_ENABLED_PROTOCOLS], &skipped);
    /* The default suites of such a Java client include none of TLS 1.3. */
    if (!setup->is_server && protocol != NULL && strcmp(protocol, "TLSv1.2") == 0 &&
        settings->values[TLS_CIPHER_SUITES] == NULL && enabled[VERSION_1_2]) {
        enabled[VERSION_1_3] = false;
    }
    return enabled[VERSION_1_2] || enabled[VERSION_1_3] ||
           security_fail(failure, "%s: it must have TLSv1.2 or TLSv1.3",
                         settings->names[TLS_ENABLED_PROTOCOLS]);
}

/* OpenSSL's name of the suite; null if it lacks it or Java 17 disables it. Java's older names start
 * with SSL_ where IANA's have TLS_. */
static const char *openssl_name(struct view item)
{
    static const char *const disabled[] = {"_NULL_", "_anon_", "_RC4_", "DES", "_EXPORT", "_MD5"};
    char name[SUITE_NAME_BYTES];
    (void)snprintf(name, sizeof name, "%.*s", VIEW_PRINT(item));
    if (strncmp(name, "SSL_", strlen("SSL_")) == 0) {
        name[0] = 'T';
        name[1] = 'L';
        name[2] = 'S';
    }
    for (size_t i = 0; i < sizeof disabled / sizeof *disabled; i++) {
        if (strstr(name, disabled[i]) != NULL) {
            return NULL;
        }
    }
    const char *found = openssl.OPENSSL_cipher_name(name);
    return strcmp(found, "(NONE)") != 0 ? found : NULL;
}

static bool set_list(SSL_CTX *ssl, enum version version, struct buffer *names)
{
    assert(names->length > 0);
    buffer_append(names, "", 1);
    return version == VERSION_1_2
               ? openssl.SSL_CTX_set_cipher_list(ssl, (const char *)names->data) == 1
               : openssl.SSL_CTX_set_ciphersuites(ssl, (const char *)names->data) == 1;
}

/* A version without a suite in the list is turned off, as in Java. */
static bool set_suites(struct tls_setup *setup, const struct tls_values *settings,
                       bool enabled[VERSION_COUNT], struct security_failure *failure)
{
    const char *list = settings->values[TLS_CIPHER_SUITES];
    struct buffer names[VERSION_COUNT] = {{0}};
    struct buffer skipped = {0};
    struct view item;
    assert(list != NULL);
    while (next_item(&list, &item)) {
        const char *name = openssl_name(item);
        bool is_1_2 = memmem(item.data, item.length, "_WITH_", strlen("_WITH_")) != NULL;
        if (name == NULL) {
            append_item(&skipped, ", ", item);
        } else if (strstr(name, "_SCSV") == NULL) { /* a signal, which OpenSSL sends by itself */
            append_item(&names[is_1_2 ? VERSION_1_2 : VERSION_1_3], ":", view_text(name));
        }
    }
    report_skipped(setup, settings->names[TLS_CIPHER_SUITES], &skipped);
    for (int i = 0; i < VERSION_COUNT; i++) {
        enabled[i] &= names[i].length > 0 && set_list(setup->ssl, (enum version)i, &names[i]);
        buffer_free(&names[i]);
    }
    openssl.ERR_clear_error();
    return enabled[VERSION_1_2] || enabled[VERSION_1_3] ||
           security_fail(failure, "%s: no suite is usable with the enabled TLS versions: %s",
                         settings->names[TLS_CIPHER_SUITES], settings->values[TLS_CIPHER_SUITES]);
}

static void append_names(struct buffer *names, const STACK_OF(SSL_CIPHER) * suites)
{
    const OPENSSL_STACK *list = (const OPENSSL_STACK *)suites;
    for (int i = 0; i < openssl.OPENSSL_sk_num(list); i++) {
        const char *name = openssl.SSL_CIPHER_get_name(openssl.OPENSSL_sk_value(list, i));
        append_item(names, ":", view_text(name));
    }
}

/* OpenSSL's built-in list lacks the suites for DSA keys, and "DEFAULT:..." cannot add them. A list
 * from the system's openssl.cnf is a policy, and stays as it is. */
static bool add_dsa_suites(SSL_CTX *ssl, struct security_failure *failure)
{
    struct buffer names = {0};
    struct buffer built_in = {0};
    SSL *probe = openssl.SSL_new(ssl);
    if (probe != NULL && openssl.SSL_set_cipher_list(probe, "DEFAULT") == 1) {
        append_names(&built_in, openssl.SSL_get_ciphers(probe));
    }
    openssl.SSL_free(probe);
    append_names(&names, openssl.SSL_CTX_get_ciphers(ssl));
    bool has_policy = !view_equal(buffer_view(&names), buffer_view(&built_in));
    append_item(&names, ":", VIEW_LITERAL("kDHE+aDSS+AES"));
    bool is_set = has_policy || set_list(ssl, VERSION_1_2, &names);
    buffer_free(&names);
    buffer_free(&built_in);
    return is_set || security_fail(failure, "OpenSSL has no cipher suite: %s", openssl_reason());
}

bool tls_suites_serve_dsa(const struct tls_setup *setup)
{
    struct buffer names = {0};
    append_names(&names, openssl.SSL_CTX_get_ciphers(setup->ssl));
    struct view all = buffer_view(&names);
    bool has_suite = memmem(all.data, all.length, "DHE-DSS-", strlen("DHE-DSS-")) != NULL;
    buffer_free(&names);
    return has_suite;
}

bool tls_suites_apply(struct tls_setup *setup, const struct tls_values *settings,
                      struct security_failure *failure)
{
    bool enabled[VERSION_COUNT];
    if (!read_protocols(setup, settings, enabled, failure) ||
        !(settings->values[TLS_CIPHER_SUITES] != NULL
              ? set_suites(setup, settings, enabled, failure)
              : !setup->allows_weak || add_dsa_suites(setup->ssl, failure))) {
        return false;
    }
    assert(enabled[VERSION_1_2] || enabled[VERSION_1_3]);
    openssl.SSL_CTX_ctrl(setup->ssl, SSL_CTRL_SET_MIN_PROTO_VERSION,
                         enabled[VERSION_1_2] ? TLS1_2_VERSION : TLS1_3_VERSION, NULL);
    openssl.SSL_CTX_ctrl(setup->ssl, SSL_CTRL_SET_MAX_PROTO_VERSION,
                         enabled[VERSION_1_3] ? TLS1_3_VERSION : TLS1_2_VERSION, NULL);
    return true;
}
