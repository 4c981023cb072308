/* A TLS context reads the stores, so the formats and messages are those of a Kafka client. */
#include "security/http_tls.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "base/log.h"
#include "security/stores/key_choice.h"
#include "security/subject.h"
#include "security/tls_setup.h"

enum part { PART_TRUST, PART_IDENTITY, PART_HOST_CHECK, PART_COUNT };

/* The keys that can take effect. A part is in use if one of its sources is set. */
static const struct rule {
    enum tls_key key;
    enum part part;
    bool is_source;
    const char *name; /* in place of `key`, for one that the store's content makes redundant */
} rules[] = {
    {TLS_TRUSTSTORE_LOCATION, PART_TRUST, true},
    {TLS_TRUSTSTORE_CERTIFICATES, PART_TRUST, true},
    {TLS_TRUSTSTORE_PASSWORD, PART_TRUST},
    {TLS_KEY_COUNT, PART_TRUST, false, "ssl.truststore.type"},
    {TLS_KEYSTORE_LOCATION, PART_IDENTITY, true},
    {TLS_KEYSTORE_KEY, PART_IDENTITY, true},
    {TLS_KEYSTORE_CERTIFICATE_CHAIN, PART_IDENTITY, true},
    {TLS_KEYSTORE_PASSWORD, PART_IDENTITY},
    {TLS_KEY_PASSWORD, PART_IDENTITY},
    {TLS_KEY_COUNT, PART_IDENTITY, false, "ssl.keystore.type"},
    {TLS_ENDPOINT_IDENTIFICATION_ALGORITHM, PART_HOST_CHECK, true},
};

bool http_tls_is_https(const char *url)
{
    return url != NULL && strncasecmp(url, "https://", strlen("https://")) == 0;
}

/* Null for a key that has no counterpart in the HTTP client. */
static const struct rule *rule_of(const struct http_tls_keys *keys, struct tls_setting setting)
{
    assert(strncmp(setting.name, keys->prefix, strlen(keys->prefix)) == 0);
    for (const struct rule *rule = rules; rule < rules + sizeof rules / sizeof *rules; rule++) {
        const char *name = rule->name != NULL ? rule->name : tls_key_name(rule->key);
        if (strcmp(setting.name + strlen(keys->prefix), name) == 0) {
            return rule;
        }
    }
    return NULL;
}

/* An empty value is none, except that it turns the host name check off. */
static bool is_set(const struct rule *rule, struct tls_setting setting)
{
    return setting.value[0] != '\0' || (rule != NULL && rule->part == PART_HOST_CHECK);
}

/* Fills in the settings that take effect, and warns of the others. False if there are none. */
static bool select_settings(const struct http_tls_keys *keys, bool has_bundle,
                            struct tls_setting selected[TLS_KEY_COUNT])
{
    bool is_in_use[PART_COUNT] = {false};
    bool has_any = false;
    for (size_t i = 0; i < keys->count; i++) {
        const struct rule *rule = rule_of(keys, keys->settings[i]);
        if (rule != NULL && rule->is_source && is_set(rule, keys->settings[i])) {
            is_in_use[rule->part] = true;
        }
    }
    for (size_t i = 0; i < keys->count; i++) {
        const struct tls_setting setting = keys->settings[i];
        const struct rule *rule = rule_of(keys, setting);
        if (!is_set(rule, setting)) {
            continue;
        }
        if (!keys->has_https) {
            log_warn("security", "%s has no effect without an https URL in %s.", setting.name,
                     keys->url_key);
        } else if (rule == NULL) {
            log_warn("security", "%s has no effect on HTTP requests.", setting.name);
        } else if (rule->part == PART_TRUST && has_bundle) {
            log_warn("security", "%s has no effect, because %s is set.", setting.name,
                     keys->bundle.name);
        } else if (!is_in_use[rule->part]) {
            log_warn("security", "%s has no effect without a %s store.", setting.name,
                     rule->part == PART_TRUST ? "trust" : "key");
        } else if (rule->name == NULL) {
            selected[rule->key] = setting;
            has_any = true;
        }
    }
    return has_any;
}

/* The key of `entry`, which may be null, and then its certificate and the others. */
static bool write_pem(const struct key_entry *entry, const STACK_OF(X509) * others,
                      struct arena *arena, struct view *pem)
{
    BIO *memory = openssl.BIO_new(openssl.BIO_s_mem());
    bool is_written = memory != NULL;
    if (is_written && entry != NULL) {
        is_written =
            openssl.PEM_write_bio_PrivateKey(memory, entry->key, NULL, NULL, 0, NULL, NULL) == 1 &&
            openssl.PEM_write_bio_X509(memory, entry->certificate) == 1;
    }
    for (int i = 0; i < certificates_count(others) && is_written; i++) {
        is_written = openssl.PEM_write_bio_X509(memory, certificates_at(others, i)) == 1;
    }
    char *text = NULL;
    long length = is_written ? openssl.BIO_ctrl(memory, BIO_CTRL_INFO, 0, (void *)&text) : 0;
    if (length > 0) {
        *pem = arena_copy(arena, (struct view){(const uint8_t *)text, (size_t)length});
    }
    openssl.BIO_free(memory);
    return length > 0;
}

/* libcurl takes one key, before the server has named its authorities. */
static const struct key_entry *choose_key(const struct key_store *store, const char *prefix)
{
    const struct key_entry *entry = key_choose(store, &(struct key_request){0});
    if (entry != NULL && store->key_count > 1) {
        struct buffer subject = {0};
        subject_write(openssl.X509_get_subject_name(entry->certificate), &subject);
        log_warn("security", "%s%s has several keys; only that of %.*s is used.", prefix,
                 tls_key_name(TLS_KEYSTORE_LOCATION), VIEW_PRINT(buffer_view(&subject)));
        buffer_free(&subject);
    }
    return entry;
}

static bool convert(const struct tls_setup *setup, const char *prefix, struct arena *arena,
                    struct http_tls *tls)
{
    const struct key_entry *entry = choose_key(&setup->keys, prefix);
    bool is_converted = entry == NULL || write_pem(entry, entry->issuers, arena, &tls->identity);
    if (is_converted && setup->has_trust_store) {
        STACK_OF(X509) *trusted =
            openssl.X509_STORE_get1_all_certs(openssl.SSL_CTX_get_cert_store(setup->ssl));
        is_converted = write_pem(NULL, trusted, arena, &tls->trusted);
        certificates_free(trusted);
    }
    return is_converted;
}

bool http_tls_read(const struct http_tls_keys *keys, struct arena *arena, struct http_tls *tls,
                   struct security_failure *failure)
{
    struct tls_setting selected[TLS_KEY_COUNT];
    *tls = (struct http_tls){0};
    if (keys->bundle.value != NULL && keys->bundle.value[0] != '\0') {
        http_tls_set_bundle(tls, keys->bundle, arena);
    }
    if (tls->bundle != NULL && !keys->has_https) {
        log_warn("security", "%s has no effect without an https URL in %s.", keys->bundle.name,
                 keys->url_key);
    }
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        selected[i] = (struct tls_setting){tls_key_name((enum tls_key)i)};
    }
    if (!select_settings(keys, tls->bundle != NULL, selected)) {
        return true;
    }
    struct tls_context *context = tls_context_new(selected, false, failure);
    if (context == NULL) {
        return false;
    }
    for (const char *text = NULL; (text = tls_context_next_warning(context, text)) != NULL;) {
        log_warn("security", "%s", text);
    }
    struct tls_setup *setup = tls_context_setup(context);
    tls->skips_host_check = !tls_context_verifies_host(context);
    bool is_read = convert(setup, keys->prefix, arena, tls) ||
                   security_fail(failure, "%sssl.*: cannot convert the stores to PEM: %s",
                                 keys->prefix, openssl_reason());
    tls_setup_unref(setup);
    tls_context_free(context);
    return is_read;
}

void http_tls_set_bundle(struct http_tls *tls, struct tls_setting bundle, struct arena *arena)
{
    assert(tls->bundle == NULL && tls->trusted.length == 0);
    tls->bundle = (const char *)arena_format(arena, "%s", bundle.value).data;
    tls->bundle_error =
        (const char *)arena_format(arena, "%s: cannot read PEM certificates from %s", bundle.name,
                                   bundle.value)
            .data;
}
