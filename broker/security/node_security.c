/* One table holds the listeners' entries and those for outgoing connections. The latter are added
 * when first needed, because other nodes name their own listeners; no entry is ever removed. */
#include "broker/security/node_security.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/key_status.h"
#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "broker/security/credentials.h"

enum { ENTRIES_MOST = 3 * LISTENER_LIMIT, RELOAD_EVERY_MS = 1000 };

enum entry_kind { ENTRY_LISTENER, ENTRY_HTTP, ENTRY_DIAL };

struct entry {
    char *name; /* of the listener */
    enum security_protocol protocol;
    bool is_server;
    bool is_http;
    struct tls_context *tls;
    struct listener_security listener;
    struct dial_security dial;
    struct security_failure failure;
};

struct node_security {
    const struct config *config;
    struct view controller_name; /* of the listener on which controllers are reached */
    struct credentials *credentials;
    pthread_mutex_t lock; /* for adding entries and reading their count */
    struct entry *entries[ENTRIES_MOST];
    int count;
    const struct dial_security *controller;
    uint64_t next_reload_ms;
};

static struct tls_context *make_tls(const struct config *config, struct entry *entry)
{
    static const enum config_key keys[TLS_KEY_COUNT] = {
        [TLS_KEYSTORE_LOCATION] = CONFIG_SSL_KEYSTORE_LOCATION,
        [TLS_KEYSTORE_PASSWORD] = CONFIG_SSL_KEYSTORE_PASSWORD,
        [TLS_KEYSTORE_KEY] = CONFIG_SSL_KEYSTORE_KEY,
        [TLS_KEYSTORE_CERTIFICATE_CHAIN] = CONFIG_SSL_KEYSTORE_CERTIFICATE_CHAIN,
        [TLS_KEY_PASSWORD] = CONFIG_SSL_KEY_PASSWORD,
        [TLS_TRUSTSTORE_LOCATION] = CONFIG_SSL_TRUSTSTORE_LOCATION,
        [TLS_TRUSTSTORE_PASSWORD] = CONFIG_SSL_TRUSTSTORE_PASSWORD,
        [TLS_TRUSTSTORE_CERTIFICATES] = CONFIG_SSL_TRUSTSTORE_CERTIFICATES,
        [TLS_ENABLED_PROTOCOLS] = CONFIG_SSL_ENABLED_PROTOCOLS,
        [TLS_CIPHER_SUITES] = CONFIG_SSL_CIPHER_SUITES,
        [TLS_CLIENT_AUTH] = CONFIG_SSL_CLIENT_AUTH,
        [TLS_ENDPOINT_IDENTIFICATION_ALGORITHM] = CONFIG_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM,
    };
    struct tls_setting settings[TLS_KEY_COUNT];
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        struct listener_value found = listener_value(config, view_text(entry->name), keys[i]);
        assert(view_is(view_text(config_keys[keys[i]].name), tls_key_name((enum tls_key)i)));
        settings[i].name = (const char *)arena_copy(&arena, found.name).data;
        settings[i].value = (const char *)arena_copy(&arena, found.value).data;
        /* As in Kafka, a SASL listener asks for certificates only by a key of its own. */
        if (i == TLS_CLIENT_AUTH && entry->protocol == SECURITY_SASL_SSL && !found.is_own) {
            settings[i].value = "none";
        }
    }
    const char **client_auth = &settings[TLS_CLIENT_AUTH].value;
    if (entry->is_http && *client_auth != NULL && strcasecmp(*client_auth, "required") == 0) {
        *client_auth = "requested";
        entry->listener.requires_certificate = true;
    }
    struct tls_context *tls = tls_context_new(settings, entry->is_server, &entry->failure);
    arena_free(&arena);
    return tls;
}

static void warn_if_expired(const struct entry *entry)
{
    if (entry->is_server && tls_context_has_expired(entry->tls)) {
        log_warn("security",
                 "The certificate of listener %s has expired, so clients will reject it. "
                 "Replace the key store; it is reloaded without a restart.",
                 entry->name);
    }
}

static bool prepare_server(const struct config *config, struct entry *entry)
{
    struct listener_value rules =
        listener_value(config, view_text(entry->name), CONFIG_SSL_PRINCIPAL_MAPPING_RULES);
    assert(entry->is_server && entry->tls != NULL);
    entry->listener.tls = entry->tls;
    entry->listener.principal_rules =
        principal_rules_new(rules.value.length > 0 ? rules.value : VIEW_LITERAL("DEFAULT"),
                            config_fallback(config, rules.name), &entry->failure);
    if (entry->listener.principal_rules != NULL) {
        principal_rules_warn(entry->listener.principal_rules, rules.name);
    }
    warn_if_expired(entry);
    return entry->listener.principal_rules != NULL ||
           security_fail(&entry->failure, "%.*s: %s", VIEW_PRINT(rules.name), entry->failure.text);
}

static bool prepare_tls(const struct config *config, struct entry *entry)
{
    entry->tls = make_tls(config, entry);
    entry->dial.tls = entry->tls;
    return entry->tls != NULL && (!entry->is_server || prepare_server(config, entry));
}

static bool prepare_login(struct node_security *security, struct entry *entry, struct view name,
                          struct security_failure *failure)
{
    enum config_key key = view_equal(name, security->controller_name)
                              ? CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL
                              : CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL;
    assert(entry->dial.sasl == NULL);
    entry->dial.sasl = sasl_node_login_open(security->config, name, key, security->credentials,
                                            &entry->dial.mechanism, failure);
    return entry->dial.sasl != NULL;
}

/* Kafka's controllers never connect to brokers, so their configurations have no login for that. */
static bool prepare_sasl(struct node_security *security, struct entry *entry)
{
    struct view name = view_text(entry->name);
    struct security_failure second;
    if (entry->is_server) {
        entry->listener.sasl =
            sasl_listener_open(security->config, name, security->credentials, &entry->failure);
        return entry->listener.sasl != NULL;
    }
    return prepare_login(security, entry, name, &entry->failure) ||
           (config_is_controller_only(security->config) &&
            prepare_login(security, entry, security->controller_name, &second));
}

/* An entry that has failed stays in the table, with dial.failure set. */
static struct entry *add_entry(struct node_security *security, struct view name,
                               enum security_protocol protocol, enum entry_kind kind)
{
    bool is_server = kind != ENTRY_DIAL;
    assert(protocol != SECURITY_PLAINTEXT && security->count < ENTRIES_MOST);
    struct entry *entry = memory_new_zero(1, sizeof *entry);
    security->entries[security->count++] = entry;
    entry->name = view_copy_text(name);
    entry->protocol = protocol;
    entry->is_server = is_server;
    entry->is_http = kind == ENTRY_HTTP;
    if ((protocol != SECURITY_SASL_PLAINTEXT && !prepare_tls(security->config, entry)) ||
        (protocol != SECURITY_SSL && !prepare_sasl(security, entry))) {
        entry->dial.failure = entry->failure.text;
        log_error("security", "Cannot %s listener %s: %s.", is_server ? "secure" : "connect to",
                  entry->name, entry->failure.text);
    }
    return entry;
}

const struct dial_security *node_security_dial(struct node_security *security, struct view name,
                                               enum security_protocol protocol)
{
    static const struct dial_security too_many = {.failure =
                                                      "the nodes use too many listener names"};
    if (protocol == SECURITY_PLAINTEXT) {
        return NULL;
    }
    const struct dial_security *dial = NULL;
    pthread_mutex_lock(&security->lock);
    for (int i = 0; i < security->count && dial == NULL; i++) {
        const struct entry *entry = security->entries[i];
        bool is_same =
            !entry->is_server && entry->protocol == protocol && view_is(name, entry->name);
        dial = is_same ? &entry->dial : NULL;
    }
    if (dial == NULL) {
        dial = security->count < ENTRIES_MOST
                   ? &add_entry(security, name, protocol, ENTRY_DIAL)->dial
                   : &too_many;
    }
    pthread_mutex_unlock(&security->lock);
    return dial;
}

const struct dial_security *node_security_dial_controller(const struct node_security *security)
{
    return security != NULL ? security->controller : NULL;
}

struct credentials *node_security_credentials(const struct node_security *security)
{
    assert(security != NULL);
    return security->credentials;
}

static bool can_dial(struct node_security *security, const struct listener *listener)
{
    const struct dial_security *dial =
        listener != NULL ? node_security_dial(security, listener->name, listener->protocol) : NULL;
    return dial == NULL || dial->failure == NULL;
}

static void log_unused_keys(const struct config *config, const struct listeners *listeners)
{
    bool has_tls = false;
    bool has_sasl = false;
    for (int i = 0; i <= listeners->count; i++) {
        enum security_protocol protocol =
            (i < listeners->count ? &listeners->items[i] : &listeners->to_controllers)->protocol;
        has_tls |= protocol == SECURITY_SSL || protocol == SECURITY_SASL_SSL;
        has_sasl |= protocol == SECURITY_SASL_PLAINTEXT || protocol == SECURITY_SASL_SSL;
    }
    if (!has_tls) {
        config_log_unused(config, "ssl.", "No listener uses TLS, so these keys protect no client");
    }
    if (!has_sasl) {
        config_log_unused(config, "sasl.",
                          "No listener uses SASL, so these keys protect no client");
    }
}

enum status node_security_open(const struct config *config, struct listeners *listeners,
                               bool in_cluster, const atomic_bool *is_serving,
                               struct node_security **security)
{
    assert(*security == NULL);
    struct node_security *made = memory_new_zero(1, sizeof *made);
    made->config = config;
    made->controller_name = listeners->to_controllers.name;
    made->credentials = credentials_new(config, is_serving);
    pthread_mutex_init(&made->lock, NULL);
    *security = made;
    log_unused_keys(config, listeners);
    for (int i = 0; i < listeners->count; i++) {
        struct listener *listener = &listeners->items[i];
        if (listener->protocol == SECURITY_PLAINTEXT) {
            continue;
        }
        const struct entry *entry =
            add_entry(made, listener->name, listener->protocol, ENTRY_LISTENER);
        if (entry->dial.failure != NULL) {
            return STATUS_INVALID;
        }
        listener->security = &entry->listener;
    }
    if (!in_cluster) {
        return STATUS_OK;
    }
    const struct listener *controller = &listeners->to_controllers;
    made->controller = node_security_dial(made, controller->name, controller->protocol);
    return can_dial(made, controller) && can_dial(made, listeners_inter_broker(listeners))
               ? STATUS_OK
               : STATUS_INVALID;
}

const struct listener_security *node_security_add_http(struct node_security *security,
                                                       const struct listener *like)
{
    const struct entry *entry = add_entry(security, like->name, like->protocol, ENTRY_HTTP);
    return entry->dial.failure == NULL ? &entry->listener : NULL;
}

void node_security_free(struct node_security *security)
{
    if (security == NULL) {
        return;
    }
    for (int i = 0; i < security->count; i++) {
        struct entry *entry = security->entries[i];
        tls_context_free(entry->tls);
        principal_rules_free(entry->listener.principal_rules);
        sasl_listener_free(entry->listener.sasl);
        sasl_provider_free(entry->dial.sasl);
        free(entry->name);
        free(entry);
    }
    credentials_free(security->credentials);
    pthread_mutex_destroy(&security->lock);
    free(security);
}

static void reload(const struct entry *entry)
{
    struct security_failure failure;
    enum tls_reload result =
        entry->tls != NULL ? tls_context_reload(entry->tls, &failure) : TLS_UNCHANGED;
    const char *side = entry->is_server ? "of" : "for connections to";
    side = entry->is_http ? "for HTTP of" : side;
    if (result == TLS_RELOADED) {
        log_info("security", "Reloaded the certificates %s listener %s.", side, entry->name);
        warn_if_expired(entry);
    } else if (result == TLS_RELOAD_FAILED) {
        log_error("security",
                  "Cannot reload the certificates %s listener %s: %s. The previous ones "
                  "stay in use until the file changes again.",
                  side, entry->name, failure.text);
    }
}

void node_security_tick(struct node_security *security, uint64_t now_ms)
{
    assert(security != NULL);
    if (now_ms < security->next_reload_ms) {
        return;
    }
    security->next_reload_ms = now_ms + RELOAD_EVERY_MS;
    pthread_mutex_lock(&security->lock);
    int count = security->count;
    pthread_mutex_unlock(&security->lock);
    for (int i = 0; i < count; i++) {
        reload(security->entries[i]);
    }
}
