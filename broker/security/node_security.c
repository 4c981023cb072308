/* One table holds the listeners' entries and those for outgoing connections. The latter are added
 * when first needed, because other nodes name their own listeners; no entry is ever removed. */
#include "broker/security/node_security.h"

#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/key_status.h"
#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "broker/security/credentials.h"
#include "security/oauth/server.h"

enum { ENTRIES_MOST = 4 * LISTENER_LIMIT, RELOAD_EVERY_MS = 1000 };

struct entry {
    char *name; /* of the listener */
    enum security_protocol protocol;
    bool is_server;
    struct tls_context *tls;
    struct listener_security listener;
    struct dial_security dial;
    struct security_failure failure;
};

struct node_security {
    const struct config *config;
    struct view controller_name; /* of the listener on which controllers are reached */
    struct view inter_broker_name;
    struct node_tls *tls;
    struct credentials *credentials;
    pthread_mutex_t lock; /* for adding entries and reading their count */
    struct entry *entries[ENTRIES_MOST];
    int count;
    const struct dial_security *controller;
    uint64_t next_reload_ms;
};

static bool prepare_server(const struct config *config, struct entry *entry)
{
    struct listener_value rules =
        listener_value(config, view_text(entry->name), CONFIG_SSL_PRINCIPAL_MAPPING_RULES);
    assert(entry->is_server && entry->tls != NULL);
    entry->listener.tls = entry->tls;
    entry->listener.principal_rules = principal_rules_new(
        rules.value.length > 0 ? rules.value : VIEW_LITERAL("DEFAULT"), &entry->failure);
    if (entry->listener.principal_rules != NULL) {
        principal_rules_warn(entry->listener.principal_rules, rules.name);
    }
    return entry->listener.principal_rules != NULL ||
           security_fail(&entry->failure, "%.*s: %s", VIEW_PRINT(rules.name), entry->failure.text);
}

static bool prepare_tls(struct node_security *security, struct entry *entry, enum tls_side side)
{
    const struct tls_use use = {.listener = entry->name,
                                .side = side,
                                .has_sasl = entry->protocol == SECURITY_SASL_SSL,
                                .is_inter_broker =
                                    view_is(security->inter_broker_name, entry->name)};
    entry->tls = node_tls_add(security->tls, use, &entry->failure);
    entry->dial.tls = entry->tls;
    entry->listener.requires_certificate =
        side == TLS_SIDE_HTTP && node_tls_requires_certificate(security->tls, use);
    return entry->tls != NULL && (!entry->is_server || prepare_server(security->config, entry));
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

/* A controller-only node without a login for the inter-broker listener tries its own. */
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
                               enum security_protocol protocol, enum tls_side side)
{
    bool is_server = side != TLS_SIDE_DIAL;
    assert(protocol != SECURITY_PLAINTEXT && security->count < ENTRIES_MOST);
    struct entry *entry = memory_new_zero(1, sizeof *entry);
    security->entries[security->count++] = entry;
    entry->name = view_copy_text(name);
    entry->protocol = protocol;
    entry->is_server = is_server;
    if ((protocol != SECURITY_SASL_PLAINTEXT && !prepare_tls(security, entry, side)) ||
        (protocol != SECURITY_SSL && !prepare_sasl(security, entry))) {
        entry->dial.failure = entry->failure.text;
        /* A controller that does have to dial a broker logs the failure with that link. */
        bool is_needed = is_server || !config_is_controller_only(security->config) ||
                         view_equal(name, security->controller_name);
        log_at(is_needed ? LOG_ERROR : LOG_DEBUG, "security", "Cannot %s listener %s: %s.",
               is_server ? "secure" : "connect to", entry->name, entry->failure.text);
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
                   ? &add_entry(security, name, protocol, TLS_SIDE_DIAL)->dial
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

struct node_tls *node_security_tls(const struct node_security *security)
{
    assert(security != NULL);
    return security->tls;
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
    const char *mqtt = config_string(config, CONFIG_OTTLA_MQTT_LISTENERS);
    bool is_named = config_text(config, CONFIG_OTTLA_MQTT_LISTENER_NAME).length > 0;
    has_tls |= strcasestr(mqtt, "tls:") != NULL || strcasestr(mqtt, "wss:") != NULL;
    has_sasl |= mqtt[0] != '\0' && is_named;
    /* `redpanda start` ends the map with the HTTP ports that have their own security. */
    const char *http =
        strstr(config_string(config, CONFIG_LISTENER_SECURITY_PROTOCOL_MAP), "REDPANDA_HTTP_");
    has_tls |= http != NULL && strstr(http, "SSL") != NULL;
    has_sasl |= http != NULL && strstr(http, "SASL") != NULL;
    if (!has_tls) {
        config_log_unused(config, "ssl.", "No listener uses TLS, so these keys protect no client");
    }
    if (!has_sasl) {
        config_log_unused(config, "sasl.",
                          "No listener uses SASL, so these keys protect no client");
    }
}

enum status node_security_open(const struct config *config, struct listeners *listeners,
                               const char *directory, bool in_cluster,
                               const atomic_bool *is_serving, struct node_security **security)
{
    assert(*security == NULL);
    struct node_security *made = memory_new_zero(1, sizeof *made);
    made->config = config;
    made->controller_name = listeners->to_controllers.name;
    const struct listener *inter_broker = listeners_inter_broker(listeners);
    made->inter_broker_name = inter_broker != NULL ? inter_broker->name : VIEW_EMPTY;
    made->tls = node_tls_new(config, directory);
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
            add_entry(made, listener->name, listener->protocol, TLS_SIDE_LISTENER);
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
    inter_broker = config_is_controller_only(config) ? NULL : inter_broker;
    return can_dial(made, controller) && can_dial(made, inter_broker) ? STATUS_OK : STATUS_INVALID;
}

const struct listener_security *node_security_add_http(struct node_security *security,
                                                       const struct listener *like)
{
    const struct entry *entry = add_entry(security, like->name, like->protocol, TLS_SIDE_HTTP);
    return entry->dial.failure == NULL ? &entry->listener : NULL;
}

const struct listener_security *node_security_add_listener(struct node_security *security,
                                                           const struct listener *like)
{
    const struct entry *entry = NULL;
    for (int i = 0; i < security->count && entry == NULL; i++) {
        const struct entry *at = security->entries[i];
        entry = at->is_server && at->protocol == like->protocol && view_is(like->name, at->name)
                    ? at
                    : NULL;
    }
    if (entry == NULL) {
        entry = add_entry(security, like->name, like->protocol, TLS_SIDE_LISTENER);
    }
    assert(!entry->listener.requires_certificate); /* HTTP's entry is added later */
    return entry->dial.failure == NULL ? &entry->listener : NULL;
}

void node_security_cancel_logins(struct node_security *security)
{
    if (security == NULL) {
        return;
    }
    pthread_mutex_lock(&security->lock);
    for (int i = 0; i < security->count; i++) {
        struct sasl_provider *provider = security->entries[i]->dial.sasl;
        if (provider != NULL && provider->cancel != NULL) {
            provider->cancel(provider);
        }
    }
    pthread_mutex_unlock(&security->lock);
}

void node_security_free(struct node_security *security)
{
    if (security == NULL) {
        return;
    }
    for (int i = 0; i < security->count; i++) {
        struct entry *entry = security->entries[i];
        principal_rules_free(entry->listener.principal_rules);
        sasl_listener_free(entry->listener.sasl);
        sasl_provider_free(entry->dial.sasl);
        free(entry->name);
        free(entry);
    }
    node_tls_free(security->tls);
    credentials_free(security->credentials);
    pthread_mutex_destroy(&security->lock);
    free(security);
}

void node_security_tick(struct node_security *security, uint64_t now_ms)
{
    assert(security != NULL);
    if (now_ms < security->next_reload_ms) {
        return;
    }
    security->next_reload_ms = now_ms + RELOAD_EVERY_MS;
    node_tls_reload(security->tls);
}

bool node_security_reads_groups(struct node_security *security)
{
    bool reads = false;
    pthread_mutex_lock(&security->lock);
    for (int i = 0; i < security->count; i++) {
        const struct sasl_listener *sasl = security->entries[i]->listener.sasl;
        reads |= sasl != NULL && oauth_server_reads_groups(sasl->servers[SASL_OAUTHBEARER]);
    }
    pthread_mutex_unlock(&security->lock);
    return reads;
}
