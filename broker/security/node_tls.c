/* One lock covers the table and the dynamic settings. Connections do not take it. */
#include "broker/security/node_tls.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "broker/config/value.h"
#include "broker/security/dynamic_stores.h"
#include "io/config_file.h"
#include "io/problems.h"

struct entry {
    struct tls_use use;
    struct tls_context *context;
};

struct node_tls {
    const struct config *config;
    const char *directory;
    pthread_mutex_t lock;
    struct entry *entries;
    size_t count;
    struct buffer dynamic; /* dynamic_stores.h */
    bool has_dynamic;      /* it was read from the file, or came from the metadata log */
};

/* The texts are in the arena. */
struct settings {
    struct arena arena;
    struct tls_setting of[TLS_KEY_COUNT];
};

struct node_tls *node_tls_new(const struct config *config, const char *directory)
{
    struct node_tls *tls = memory_new_zero(1, sizeof *tls);
    tls->config = config;
    tls->directory = directory;
    pthread_mutex_init(&tls->lock, NULL);
    return tls;
}

void node_tls_free(struct node_tls *tls)
{
    if (tls == NULL) {
        return;
    }
    for (size_t i = 0; i < tls->count; i++) {
        tls_context_free(tls->entries[i].context);
    }
    free(tls->entries);
    buffer_free(&tls->dynamic);
    pthread_mutex_destroy(&tls->lock);
    free(tls);
}

/* As in Kafka, a SASL listener asks for certificates only by a key of its own. */
static struct view client_auth_of(const struct node_tls *tls, struct tls_use use)
{
    struct listener_value found =
        listener_value(tls->config, view_text(use.listener), CONFIG_SSL_CLIENT_AUTH);
    return use.has_sasl && !found.is_own ? VIEW_LITERAL("none") : found.value;
}

bool node_tls_requires_certificate(const struct node_tls *tls, struct tls_use use)
{
    return view_is_any_case(client_auth_of(tls, use), "required");
}

static const char *text_in(struct settings *settings, struct view text)
{
    return (const char *)arena_copy(&settings->arena, text).data;
}

static bool is_set(struct tls_setting setting)
{
    return setting.value != NULL && setting.value[0] != '\0';
}

/* Without a trust store of its own, Kafka uses the one that the JVM is given, if it exists. */
static void use_java_trust_store(const struct config *config, struct tls_setting *settings)
{
    const struct java_property *properties = config_java_properties(config);
    const char *path = java_options_value(properties, JAVA_TRUST_STORE);
    if (path == NULL || is_set(settings[TLS_TRUSTSTORE_LOCATION]) ||
        is_set(settings[TLS_TRUSTSTORE_CERTIFICATES])) {
        return;
    }
    if (config_file_is_absent(path)) {
        log_warn("security", "-D%s: %s does not exist, so the system's authorities are trusted.",
                 JAVA_TRUST_STORE, path);
        return;
    }
    settings[TLS_TRUSTSTORE_LOCATION] = (struct tls_setting){"-D" JAVA_TRUST_STORE, path};
    settings[TLS_TRUSTSTORE_PASSWORD].value =
        java_options_value(properties, JAVA_TRUST_STORE_PASSWORD);
}

static void read_settings(const struct node_tls *tls, struct tls_use use, struct view dynamic,
                          struct settings *settings)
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
        [TLS_PROTOCOL] = CONFIG_SSL_PROTOCOL,
        [TLS_KEYMANAGER_ALGORITHM] = CONFIG_SSL_KEYMANAGER_ALGORITHM,
        [TLS_ALLOW_WEAK] = CONFIG_OTTLA_SSL_ALLOW_WEAK_CERTIFICATES,
        [TLS_CIPHER_SUITES] = CONFIG_SSL_CIPHER_SUITES,
        [TLS_CLIENT_AUTH] = CONFIG_SSL_CLIENT_AUTH,
        [TLS_ENDPOINT_IDENTIFICATION_ALGORITHM] = CONFIG_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM,
    };
    struct view listener = view_text(use.listener);
    arena_init(&settings->arena, SIZE_MAX / 2);
    for (int i = 0; i < TLS_KEY_COUNT; i++) {
        struct listener_value found = listener_value(tls->config, listener, keys[i]);
        struct store_setting set = dynamic_stores_find(dynamic, listener, keys[i]);
        assert(view_is(view_text(config_keys[keys[i]].name), tls_key_name((enum tls_key)i)));
        if (set.value.data != NULL) {
            found = (struct listener_value){set.name, config_trim(set.value), true};
        }
        settings->of[i] =
            (struct tls_setting){text_in(settings, found.name), text_in(settings, found.value)};
    }
    use_java_trust_store(tls->config, settings->of);
    bool only_requests = use.side == TLS_SIDE_HTTP && node_tls_requires_certificate(tls, use);
    settings->of[TLS_CLIENT_AUTH].value =
        only_requests ? "requested" : text_in(settings, client_auth_of(tls, use));
}

static struct tls_context *new_context(const struct node_tls *tls, struct tls_use use,
                                       struct view dynamic, struct security_failure *failure)
{
    struct settings settings;
    read_settings(tls, use, dynamic, &settings);
    struct tls_context *context = tls_context_new(settings.of, use.side != TLS_SIDE_DIAL, failure);
    arena_free(&settings.arena);
    return context;
}

static bool has_warning(const struct tls_context *context, const char *text)
{
    const char *warning = NULL;
    do {
        warning = tls_context_next_warning(context, warning);
    } while (warning != NULL && strcmp(warning, text) != 0);
    return warning != NULL;
}

/* Most contexts share their settings, so a warning that an earlier one has is not repeated. */
static void log_warnings(const struct node_tls *tls, const struct entry *entry)
{
    const char *warning = NULL;
    assert(entry >= tls->entries && entry < tls->entries + tls->count);
    while ((warning = tls_context_next_warning(entry->context, warning)) != NULL) {
        const struct entry *earlier = tls->entries;
        while (earlier < entry && !has_warning(earlier->context, warning)) {
            earlier++;
        }
        if (earlier == entry) {
            log_warn("security", "%s", warning);
        }
    }
    if (tls_context_has_expired(entry->context)) {
        log_warn("security",
                 "The certificate of listener %s has expired, so clients will reject it. "
                 "Replace the key store; it is reloaded without a restart.",
                 entry->use.listener);
    }
}

/* `settings` is null if they have not changed. */
static void reload(const struct node_tls *tls, const struct entry *entry,
                   const struct tls_setting *settings)
{
    static const char *const sides[] = {[TLS_SIDE_LISTENER] = "of",
                                        [TLS_SIDE_HTTP] = "for HTTP of",
                                        [TLS_SIDE_DIAL] = "for connections to"};
    struct security_failure failure;
    enum tls_reload result = tls_context_reload(entry->context, settings, &failure);
    if (result == TLS_RELOADED) {
        problem_clear(PROBLEM_CERTIFICATE_RELOAD, entry);
        log_info("security", "Reloaded the certificates %s listener %s.", sides[entry->use.side],
                 entry->use.listener);
        log_warnings(tls, entry);
    } else if (result == TLS_RELOAD_FAILED) {
        problem_hold(PROBLEM_CERTIFICATE_RELOAD, ABOUT(entry, view_text(entry->use.listener)),
                     "Cannot reload the certificates %s listener %s: %s. The previous ones "
                     "stay in use until the file changes again.",
                     sides[entry->use.side], entry->use.listener, failure.text);
    }
}

static void reconfigure(const struct node_tls *tls, const struct entry *entry)
{
    assert(tls->has_dynamic);
    struct settings settings;
    read_settings(tls, entry->use, buffer_view(&tls->dynamic), &settings);
    reload(tls, entry, settings.of);
    arena_free(&settings.arena);
}

/* As in Kafka, the static stores serve if the dynamic ones cannot be loaded: only a running node
 * takes the request that corrects them. */
struct tls_context *node_tls_add(struct node_tls *tls, struct tls_use use,
                                 struct security_failure *failure)
{
    assert(use.listener != NULL);
    struct security_failure second;
    pthread_mutex_lock(&tls->lock);
    if (!tls->has_dynamic) {
        dynamic_stores_read(tls->directory, &tls->dynamic);
        tls->has_dynamic = true;
    }
    struct tls_context *context = new_context(tls, use, buffer_view(&tls->dynamic), failure);
    bool falls_back = context == NULL && tls->dynamic.length > 0;
    context = falls_back ? new_context(tls, use, VIEW_EMPTY, &second) : context;
    if (context != NULL) {
        tls->entries = memory_resize(tls->entries, tls->count + 1, sizeof *tls->entries);
        struct entry *entry = &tls->entries[tls->count++];
        *entry = (struct entry){use, context};
        log_warnings(tls, entry);
        if (falls_back) {
            reconfigure(tls, entry); /* logs the failure, and watches the dynamic files */
        }
    }
    pthread_mutex_unlock(&tls->lock);
    return context;
}

void node_tls_reload(struct node_tls *tls)
{
    if (pthread_mutex_trylock(&tls->lock) != 0) {
        return;
    }
    for (size_t i = 0; i < tls->count; i++) {
        reload(tls, &tls->entries[i], NULL);
    }
    pthread_mutex_unlock(&tls->lock);
}

static bool concerns(const struct entry *entry, struct view settings)
{
    struct store_setting setting;
    enum config_key key;
    while (dynamic_stores_next(&settings, &setting)) {
        if (dynamic_stores_is_of(setting.name, view_text(entry->use.listener), &key)) {
            return true;
        }
    }
    return false;
}

/* Builds the settings after the changes, and lists those that are set or removed. */
static void merge(const struct node_tls *tls, const struct store_setting *changes, size_t count,
                  bool replaces, struct buffer *merged, struct buffer *touched)
{
    struct view rest = buffer_view(&tls->dynamic);
    struct store_setting setting;
    assert(count <= STORE_SETTINGS_MAX);
    while (dynamic_stores_next(&rest, &setting)) {
        bool is_replaced = replaces;
        for (size_t i = 0; i < count; i++) {
            is_replaced |= view_equal(changes[i].name, setting.name);
        }
        dynamic_stores_add(is_replaced ? touched : merged, setting.name, setting.value);
    }
    for (size_t i = 0; i < count; i++) {
        if (changes[i].value.data != NULL) {
            dynamic_stores_add(merged, changes[i].name, changes[i].value);
            dynamic_stores_add(touched, changes[i].name, VIEW_EMPTY);
        }
    }
}

static bool is_enabled(const struct node_tls *tls, const struct entry *entry, enum config_key key)
{
    return view_is_any_case(listener_value(tls->config, view_text(entry->use.listener), key).value,
                            "true");
}

static bool validate_entry(const struct node_tls *tls, const struct entry *entry,
                           struct view dynamic, struct security_failure *failure)
{
    assert(entry->context != NULL);
    const struct tls_renewal_rules rules = {
        .allows_new_subject = is_enabled(tls, entry, CONFIG_SSL_ALLOW_DN_CHANGES),
        .allows_lost_names = is_enabled(tls, entry, CONFIG_SSL_ALLOW_SAN_CHANGES),
        .is_inter_broker = entry->use.is_inter_broker};
    reload(tls, entry, NULL);
    struct tls_context *next = new_context(tls, entry->use, dynamic, failure);
    bool is_valid = next != NULL && tls_context_may_replace(entry->context, next, &rules, failure);
    tls_context_free(next);
    return is_valid || security_fail(failure, "Cannot change the stores of listener %s: %s",
                                     entry->use.listener, failure->text);
}

bool node_tls_validate(struct node_tls *tls, const struct store_setting *changes, size_t count,
                       bool replaces, struct security_failure *failure)
{
    struct buffer merged = {0};
    struct buffer touched = {0};
    bool is_valid = true;
    pthread_mutex_lock(&tls->lock);
    merge(tls, changes, count, replaces, &merged, &touched);
    for (size_t i = 0; i < tls->count && is_valid; i++) {
        is_valid = !concerns(&tls->entries[i], buffer_view(&touched)) ||
                   validate_entry(tls, &tls->entries[i], buffer_view(&merged), failure);
    }
    pthread_mutex_unlock(&tls->lock);
    buffer_free(&merged);
    buffer_free(&touched);
    return is_valid;
}

static void log_unused(const struct node_tls *tls)
{
    struct view rest = buffer_view(&tls->dynamic);
    struct store_setting setting;
    while (dynamic_stores_next(&rest, &setting)) {
        bool is_used = false;
        for (size_t i = 0; i < tls->count; i++) {
            enum config_key key;
            is_used |=
                dynamic_stores_is_of(setting.name, view_text(tls->entries[i].use.listener), &key);
        }
        if (!is_used) {
            log_warn("security",
                     "The dynamic config %.*s has no effect: this node has no TLS listener of that "
                     "name.",
                     VIEW_PRINT(setting.name));
        }
    }
}

void node_tls_update(struct node_tls *tls, const struct store_setting *settings, size_t count)
{
    struct buffer own = {0};
    for (size_t i = 0; i < count; i++) {
        int64_t id = -1;
        if (config_number_parse(settings[i].broker, &id) &&
            id == config_int(tls->config, CONFIG_NODE_ID)) {
            dynamic_stores_add(&own, settings[i].name, settings[i].value);
        }
    }
    pthread_mutex_lock(&tls->lock);
    tls->has_dynamic = true;
    if (!view_equal(buffer_view(&own), buffer_view(&tls->dynamic))) {
        struct buffer previous = tls->dynamic;
        tls->dynamic = own;
        own = previous;
        dynamic_stores_write(tls->directory, buffer_view(&tls->dynamic));
        for (size_t i = 0; i < tls->count; i++) {
            reconfigure(tls, &tls->entries[i]);
        }
        log_unused(tls);
    }
    pthread_mutex_unlock(&tls->lock);
    buffer_free(&own);
}
