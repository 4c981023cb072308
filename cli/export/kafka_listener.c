/* Ottla finds a listener's keys in several places and spellings, and Kafka in only one. So each
 * value is looked up as the broker does it, and written to that one place.
 *
 * No other key of these kinds passes under a listener's name. A mechanism that cannot be
 * translated is left out, and a listener that has none left gets PLAIN without users. */
#include "cli/export/kafka_listener.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/base64.h"
#include "broker/config/describe.h"
#include "broker/config/listener_keys.h"
#include "broker/config/process_settings.h"
#include "broker/security/sasl_settings.h"
#include "io/file_whole.h"
#include "security/jaas.h"
#include "security/oauth/endpoint.h"
#include "security/oauth/strimzi.h"
#include "security/setting.h"
#include "security/stores/key_store.h"

#define PACKAGE "org.apache.kafka.common.security."
#define JWKS_KEY "sasl.oauthbearer.jwks.endpoint.url"
#define HANDLER_KEY "sasl.server.callback.handler.class"
#define NODE_CLAIM "unsecuredLoginStringClaim_sub"
#define PKCS8_ENCRYPTED "BEGIN ENCRYPTED PRIVATE KEY-----"
#define PBES2_ID "\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d"

const char *kafka_listener_key(struct arena *arena, const char *listener, const char *key)
{
    char *prefix = text_mutable(arena, listener);
    for (char *at = prefix; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return text_format(arena, LISTENER_KEY_PREFIX "%s.%s", prefix, key);
}

static void set(const struct kafka_listener *to, const char *key, const char *value)
{
    struct arena *arena = to->plan->arena;
    props_set(arena, to->props, kafka_listener_key(arena, to->name, key), value);
}

static void lose(const struct kafka_listener *to, const char *subject, const char *effect)
{
    losses_add(&to->plan->review.losses, "Listener %s: %s %s.", to->name, subject, effect);
}

/* Kafka is started in another directory. Links stay, because a secret's target changes. */
static const char *absolute(struct arena *arena, const char *path)
{
    char directory[FILE_PATH_MAX];
    bool stays = path[0] == '/' || getcwd(directory, sizeof directory) == NULL;
    return stays ? path : text_format(arena, "%s/%s", directory, path);
}

/* TLS ----------------------------------------------------------------------------------------- */

struct store_keys {
    enum config_key location;
    enum config_key text;
    enum config_key type;
    enum config_key password;
};

/* Null if it is not set, or empty. */
static const char *static_value(const struct kafka_listener *to, enum config_key key)
{
    struct view value = listener_value(to->plan->config, to->source->name, key).value;
    return value.length > 0 ? text_of(to->plan->arena, value) : NULL;
}

/* A name in another spelling than Kafka's is a loss. */
static const char *dynamic_value(const struct kafka_listener *to, enum config_key key)
{
    struct arena *arena = to->plan->arena;
    const char *node = text_number(arena, config_int(to->plan->config, CONFIG_NODE_ID));
    const char *name = kafka_listener_key(arena, to->name, config_keys[key].name);
    struct image_config config;
    for (size_t cursor = 0; image_next_config(to->plan->image, &cursor, &config);) {
        if (config.resource_type == CONFIG_RESOURCE_BROKER && view_is(config.resource, node) &&
            listener_key_names(config.name, to->source->name, key) && !view_is(config.name, name)) {
            lose(to, text_of(arena, config.name),
                 text_format(arena, "is a dynamic config that Kafka reads only as %s", name));
        }
    }
    return text_or_null(arena, image_config(to->plan->image, CONFIG_RESOURCE_BROKER,
                                            view_text(node), view_text(name)));
}

/* Kafka reads only PKCS#8, and of its encryptions only those before PBES2. */
static bool has_foreign_key(struct arena *arena, const char *pem)
{
    const char *body = strstr(pem, PKCS8_ENCRYPTED);
    if (body == NULL) {
        return strstr(pem, "BEGIN PRIVATE KEY") == NULL;
    }
    struct view start;
    body = text_trim(arena, body + strlen(PKCS8_ENCRYPTED));
    return !base64_decode(arena, view_text(text_format(arena, "%.32s", body)), &start) ||
           memmem(start.data, start.length, PBES2_ID, strlen(PBES2_ID)) != NULL;
}

/* By its content. Java reads JKS and PKCS#12 under either name. Null, with a loss, if the file
 * cannot be read. */
static const char *store_type(const struct kafka_listener *to, struct store_keys keys,
                              const char *path, const char *text)
{
    struct arena *arena = to->plan->arena;
    const char *subject = path != NULL ? path : config_keys[keys.text].name;
    if (path != NULL) {
        struct buffer content = {0};
        enum status status = file_read_whole(path, KEY_STORE_MAX_BYTES, &content);
        text = (const char *)buffer_move_to_arena(&content, arena).data;
        if (status != STATUS_OK || text == NULL) {
            lose(to, subject, "cannot be read, so the type of this store is unknown");
            return NULL;
        }
    }
    if (strstr(text, "-BEGIN") == NULL) {
        return text_starts_with(text, "\xce\xce\xce\xce") ? "JCEKS" : "JKS";
    }
    if (keys.type == CONFIG_SSL_KEYSTORE_TYPE && has_foreign_key(arena, text)) {
        lose(to, subject,
             "has a private key that Kafka cannot read. Convert it with `openssl pkcs8 -topk8 "
             "-nocrypt`");
    }
    return "PEM";
}

static bool is_same_type(const char *given, const char *type)
{
    return given != NULL &&
           (strcmp(given, type) == 0 || (strcmp(given, "PKCS12") == 0 && strcmp(type, "JKS") == 0));
}

/* The metadata is the same on all nodes, and only this one can read its files. */
static void check_dynamic_store(const struct kafka_listener *to, struct store_keys keys,
                                const char *static_type)
{
    const char *path = dynamic_value(to, keys.location);
    const char *text = dynamic_value(to, keys.text);
    const char *given = dynamic_value(to, keys.type);
    const char *type = path != NULL || text != NULL ? store_type(to, keys, path, text) : NULL;
    if (type != NULL && !is_same_type(given != NULL ? given : static_type, type)) {
        lose(to, config_keys[keys.type].name,
             text_format(to->plan->arena, "must be the dynamic config %s for its dynamic store",
                         type));
    }
}

static void translate_store(const struct kafka_listener *to, struct store_keys keys)
{
    const struct java_property *java = config_java_properties(to->plan->config);
    const char *path = static_value(to, keys.location);
    const char *text = static_value(to, keys.text);
    const char *password = static_value(to, keys.password);
    const char *type = static_value(to, keys.type);
    if (path == NULL && text == NULL && keys.type == CONFIG_SSL_TRUSTSTORE_TYPE) {
        path = java_options_value(java, JAVA_TRUST_STORE);
        password = java_options_value(java, JAVA_TRUST_STORE_PASSWORD);
    }
    const char *found = path != NULL || text != NULL ? store_type(to, keys, path, text) : NULL;
    if (found != NULL && !is_same_type(type, found)) {
        type = found;
        set(to, config_keys[keys.type].name, type);
    }
    if (path != NULL && (path[0] != '/' || static_value(to, keys.location) == NULL)) {
        set(to, config_keys[keys.location].name, absolute(to->plan->arena, path));
    }
    bool takes_password = path != NULL && (type == NULL || strcmp(type, "PEM") != 0);
    if (takes_password && password != NULL) {
        set(to, config_keys[keys.password].name, password);
    } else if (takes_password && keys.type == CONFIG_SSL_KEYSTORE_TYPE) {
        lose(to, path, "has no password, which Kafka requires of such a key store");
    }
    check_dynamic_store(to, keys, type);
}

static void translate_tls(const struct kafka_listener *to)
{
    translate_store(to,
                    (struct store_keys){CONFIG_SSL_KEYSTORE_LOCATION, CONFIG_SSL_KEYSTORE_KEY,
                                        CONFIG_SSL_KEYSTORE_TYPE, CONFIG_SSL_KEYSTORE_PASSWORD});
    translate_store(
        to, (struct store_keys){CONFIG_SSL_TRUSTSTORE_LOCATION, CONFIG_SSL_TRUSTSTORE_CERTIFICATES,
                                CONFIG_SSL_TRUSTSTORE_TYPE, CONFIG_SSL_TRUSTSTORE_PASSWORD});
    if (static_value(to, CONFIG_SSL_PRINCIPAL_MAPPING_RULES) == NULL) {
        set(to, config_keys[CONFIG_SSL_PRINCIPAL_MAPPING_RULES].name, "DEFAULT");
    }
}

/* SASL ---------------------------------------------------------------------------------------- */

static void set_for(const struct kafka_listener *to, enum sasl_mechanism mechanism, const char *key,
                    const char *value)
{
    struct arena *arena = to->plan->arena;
    const char *prefix = text_format(arena, "%s.%s", to->name, sasl_mechanism_name(mechanism));
    props_set(arena, to->props, kafka_listener_key(arena, prefix, key), value);
}

static void set_module(const struct kafka_listener *to, enum sasl_mechanism mechanism,
                       struct props options)
{
    static const char *const classes[SASL_MECHANISM_COUNT] = {
        [SASL_PLAIN] = PACKAGE "plain.PlainLoginModule",
        [SASL_SCRAM_SHA_256] = PACKAGE "scram.ScramLoginModule",
        [SASL_SCRAM_SHA_512] = PACKAGE "scram.ScramLoginModule",
        [SASL_OAUTHBEARER] = PACKAGE "oauthbearer.OAuthBearerLoginModule",
        [SASL_GSSAPI] = "com.sun.security.auth.module.Krb5LoginModule"};
    struct arena *arena = to->plan->arena;
    struct strings words = {0};
    strings_add(arena, &words, text_format(arena, "%s required", classes[mechanism]));
    EACH(option, options) {
        bool is_word = true;
        for (const char *at = option->key; *at != '\0'; at++) {
            is_word &= isalnum((unsigned char)*at) || *at == '_' || *at == '.';
        }
        strings_add(arena, &words,
                    text_format(arena, is_word ? "%s=\"%s\"" : "\"%s\"=\"%s\"",
                                text_escape(arena, option->key, "\""),
                                text_escape(arena, option->value, "\"")));
    }
    set_for(to, mechanism, "sasl.jaas.config",
            text_format(arena, "%s;", strings_join(arena, words, " ")));
}

/* Kafka takes one module. Of PLAIN's users, the last one of the first module counts. */
static struct props module_options(const struct listener_settings *own)
{
    struct props options = {0};
    const char *user;
    const char *password;
    struct security_failure ignored;
    for (const struct jaas_entry *module = own->settings.jaas; module != NULL;
         module = own->mechanism == SASL_PLAIN ? jaas_find(module->next, SASL_PLAIN) : NULL) {
        EACH_OF(option, module->options, (int32_t)module->option_count) {
            if (props_take(&options, option->name) == NULL) {
                props_set(own->arena, &options, option->name, jaas_option(module, option->name));
            }
        }
    }
    if (own->mechanism < SASL_OAUTHBEARER &&
        jaas_user(&own->settings, "", &user, &password, &ignored)) {
        props_set(own->arena, &options, "username", user);
        props_set(own->arena, &options, "password", password);
    }
    return options;
}

static void allow_url(const struct kafka_listener *to, const char *url)
{
    const char *name = "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=";
    EACH(option, *to->java_options) {
        if (text_starts_with(*option, name)) {
            if (!text_is_listed(*option + strlen(name), url)) {
                *option = text_format(to->plan->arena, "%s,%s", *option, url);
            }
            return;
        }
    }
    strings_add(to->plan->arena, to->java_options, text_format(to->plan->arena, "%s%s", name, url));
}

/* Kafka reads no discovery document, so the provider is asked for the URL of its keys. */
static const char *discover_keys(const struct listener_settings *own, struct sasl_setting url,
                                 struct security_failure *failure)
{
    struct oauth_endpoint endpoint = {0};
    struct oauth_request request = {url.value, .is_cancelled = &endpoint.is_cancelled};
    struct buffer content = {0};
    const char *found = NULL;
    if (oauth_endpoint_open(&endpoint, url, "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
                            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", &own->settings,
                            failure) &&
        oauth_endpoint_request(&endpoint, &request, &content, failure)) {
        json_t *document = json_loadb((const char *)content.data, content.length, 0, NULL);
        found = text_or_null(
            own->arena, view_text(oauth_discovered_url(&endpoint, document, "jwks_uri", failure)));
        json_decref(document);
    }
    buffer_free(&content);
    oauth_endpoint_free(&endpoint);
    return found;
}

static bool asks_for_unsigned(const struct sasl_settings *settings, struct props options)
{
    struct sasl_setting handler = setting_of(settings, HANDLER_KEY);
    bool has_option = false;
    bool has_keys = setting_of(settings, JWKS_KEY).value != NULL;
    EACH(option, options) {
        has_option |= text_starts_with(option->key, "unsecured");
        has_keys |= text_starts_with(option->key, "oauth."); /* Strimzi's */
    }
    return setting_is_kafka_class(handler, "OAuthBearerUnsecuredValidatorCallbackHandler") ||
           (has_option && handler.value == NULL && !has_keys);
}

/* Without a validator class, Kafka accepts unsigned tokens whatever the other keys say. Returns
 * null, or why Kafka must accept no token. */
static const char *translate_validator(const struct kafka_listener *to,
                                       const struct listener_settings *own, struct props options)
{
    const struct sasl_settings *settings = &own->settings;
    struct sasl_setting url = setting_of(settings, JWKS_KEY);
    struct security_failure failure;
    for (enum config_key key = 0; key < BROKER_CONFIG_COUNT; key++) {
        const char *name = config_keys[key].name;
        if (config_keys[key].in_export == FATE_LOSS && text_starts_with(name, "ottla.oauth.") &&
            setting_of(settings, name).value != NULL) {
            return text_format(own->arena, "Kafka lacks %s", name);
        }
    }
    if (view_is(view_text(setting_of(settings, HANDLER_KEY).value), STRIMZI_HANDLER)) {
        lose(to, "Strimzi's validator",
             "needs its jars on Kafka, where no sasl.oauthbearer.* key applies to it");
        set_for(to, SASL_OAUTHBEARER, HANDLER_KEY, STRIMZI_HANDLER);
        return NULL;
    }
    if (asks_for_unsigned(settings, options)) {
        set_for(to, SASL_OAUTHBEARER, HANDLER_KEY,
                PACKAGE "oauthbearer.internals.unsecured."
                        "OAuthBearerUnsecuredValidatorCallbackHandler");
        losses_add(&to->plan->review.changes, "Listener %s accepts unsigned tokens, as before.",
                   to->name);
        return NULL;
    }
    if (url.value == NULL) {
        return "without " JWKS_KEY ", Kafka would accept unsigned tokens";
    }
    if (strstr(url.value, OAUTH_DISCOVERY_PATH) != NULL &&
        (url.value = discover_keys(own, url, &failure)) == NULL) {
        return text_format(own->arena, "the discovery document cannot be read: %s", failure.text);
    }
    set(to, JWKS_KEY, url.value);
    set_for(to, SASL_OAUTHBEARER, HANDLER_KEY,
            PACKAGE "oauthbearer.OAuthBearerValidatorCallbackHandler");
    allow_url(to, url.value);
    return NULL;
}

/* Kafka logs in with every module at its start, and one with options must give it a token. */
static void translate_token_login(const struct kafka_listener *to,
                                  const struct listener_settings *own, bool logs_in,
                                  struct props *options)
{
    const char *handler_key = "sasl.login.callback.handler.class";
    const char *url = setting_of(&own->settings, "sasl.oauthbearer.token.endpoint.url").value;
    bool has_claim = props_take(options, NODE_CLAIM) != NULL;
    if (logs_in && url != NULL &&
        (!has_claim || setting_is_kafka_class(setting_of(&own->settings, handler_key),
                                              "OAuthBearerLoginCallbackHandler"))) {
        set_for(to, SASL_OAUTHBEARER, handler_key,
                PACKAGE "oauthbearer.OAuthBearerLoginCallbackHandler");
        allow_url(to, url);
    } else if (options->count > 0 && !has_claim) {
        props_set(own->arena, options, NODE_CLAIM, "unused");
    }
}

/* Java's module keeps the key only on request, and Kafka needs the service's name. Returns null, or
 * why Kafka can accept no ticket. */
static const char *translate_kerberos(const struct kafka_listener *to,
                                      const struct listener_settings *own, struct props *options)
{
    struct arena *arena = own->arena;
    const char *principal = props_take(options, "principal");
    const char *keytab = props_take(options, "keyTab");
    const char *file =
        java_options_path(config_java_properties(own->config), JAVA_KERBEROS_FILE, arena);
    file = file != NULL ? file : getenv("KRB5_CONFIG");
    if (principal == NULL || strcmp(principal, "*") == 0) {
        return "Kafka needs a Krb5LoginModule that names one principal";
    }
    if (keytab != NULL && !text_starts_with(keytab, "file:")) {
        props_set(arena, options, "keyTab", absolute(arena, keytab));
    }
    props_set(arena, options, "useKeyTab", "true");
    props_set(arena, options, "storeKey", "true");
    if (setting_of(&own->settings, "sasl.kerberos.service.name").value == NULL &&
        props_take(options, "serviceName") == NULL) {
        set(to, "sasl.kerberos.service.name",
            text_format(arena, "%.*s", (int)strcspn(principal, "/@"), principal));
    }
    if (file != NULL) {
        strings_add(arena, to->java_options,
                    text_format(arena, "-D" JAVA_KERBEROS_FILE "=%s", absolute(arena, file)));
    }
    return NULL;
}

/* Only one mechanism reads each of its keys, so they can stand under the listener's name. */
static void copy_mechanism_keys(const struct kafka_listener *to,
                                const struct listener_settings *own, const char *prefix)
{
    for (enum config_key key = 0; key < BROKER_CONFIG_COUNT; key++) {
        const char *name = config_keys[key].name;
        bool is_reauth = key == CONFIG_CONNECTIONS_MAX_REAUTH_MS;
        if (!is_reauth && (prefix == NULL || !text_starts_with(name, prefix))) {
            continue;
        }
        struct sasl_setting found = own->settings.find(&own->settings, name);
        if (found.value == NULL || !listener_settings_is_own(own, found.name, name)) {
            continue;
        }
        if (is_reauth) {
            set_for(to, own->mechanism, name, found.value);
        } else {
            set(to, name, found.value);
        }
    }
}

/* Returns whether Kafka may offer the mechanism. */
static bool translate_mechanism(const struct kafka_listener *to, enum sasl_mechanism mechanism,
                                bool is_offered, struct props *options)
{
    static const char *const prefixes[SASL_MECHANISM_COUNT] = {
        [SASL_OAUTHBEARER] = "sasl.oauthbearer.", [SASL_GSSAPI] = "sasl.kerberos."};
    const char *name = sasl_mechanism_name(mechanism);
    struct listener_settings own;
    struct security_failure failure;
    const char *fault = failure.text;
    if (listener_settings_init(&own, to->plan->config, to->source->name, mechanism, to->plan->arena,
                               &failure)) {
        fault = NULL;
        *options = module_options(&own);
        copy_mechanism_keys(to, &own, prefixes[mechanism]);
    }
    if (fault == NULL && mechanism == SASL_OAUTHBEARER) {
        fault = is_offered ? translate_validator(to, &own, *options) : NULL;
        translate_token_login(to, &own, view_is(view_text(to->node_mechanism), name), options);
    } else if (fault == NULL && mechanism == SASL_GSSAPI) {
        fault = translate_kerberos(to, &own, options);
    }
    if (fault != NULL) {
        lose(to, name, text_format(to->plan->arena, "is turned off: %s", fault));
    } else {
        set_module(to, mechanism, *options);
    }
    return is_offered && fault == NULL;
}

/* Kafka's controllers know no SCRAM user before they have a quorum. */
static void add_plain_login(const struct kafka_listener *to, struct props *scram,
                            struct props *plain)
{
    struct arena *arena = to->plan->arena;
    const char *user = props_take(scram, "username");
    const char *password = props_take(scram, "password");
    if (user != NULL && password != NULL) {
        props_set(arena, plain, "username", user);
        props_set(arena, plain, "password", password);
        props_set(arena, plain, text_format(arena, "user_%s", user), password);
    }
    if (to->source->protocol != SECURITY_SASL_SSL) {
        lose(to, to->node_mechanism,
             "cannot form Kafka's quorum. The nodes log in with PLAIN, which shows their password "
             "to the network without TLS");
    }
}

/* A listener that is left without a mechanism gets PLAIN without users, and admits no client. */
static void translate_sasl(const struct kafka_listener *to)
{
    struct arena *arena = to->plan->arena;
    const char *given = static_value(to, CONFIG_SASL_ENABLED_MECHANISMS);
    const char *enabled = to->is_served && given != NULL ? text_upper(arena, given) : "";
    struct props options[SASL_MECHANISM_COUNT] = {0};
    struct strings offered = {0};
    for (enum sasl_mechanism mechanism = 0; mechanism < SASL_MECHANISM_COUNT; mechanism++) {
        const char *name = sasl_mechanism_name(mechanism);
        bool is_offered = text_is_listed(enabled, name);
        bool is_nodes = view_is(view_text(to->node_mechanism), name);
        if ((is_offered || is_nodes) &&
            translate_mechanism(to, mechanism, is_offered, &options[mechanism])) {
            strings_add(arena, &offered, name);
        }
        if (is_nodes && to->needs_plain) {
            add_plain_login(to, &options[mechanism], &options[SASL_PLAIN]);
        }
    }
    if (to->needs_plain || (to->is_served && offered.count == 0)) {
        set_module(to, SASL_PLAIN, options[SASL_PLAIN]);
        strings_add(arena, &offered, "PLAIN");
    }
    strings_sort_unique(&offered);
    if (to->is_served) {
        set(to, config_keys[CONFIG_SASL_ENABLED_MECHANISMS].name,
            strings_join(arena, offered, ","));
    }
}

void kafka_listener_translate(const struct kafka_listener *listener)
{
    enum security_protocol protocol = listener->source->protocol;
    for (enum config_key key = 0; key < BROKER_CONFIG_COUNT; key++) {
        if (listener_key_is_used(key) && config_keys[key].in_export == FATE_CARRIED &&
            key != CONFIG_SSL_KEYSTORE_PASSWORD && key != CONFIG_SSL_TRUSTSTORE_PASSWORD) {
            struct listener_value found =
                listener_value(listener->plan->config, listener->source->name, key);
            if (found.is_own) {
                set(listener, config_keys[key].name, text_of(listener->plan->arena, found.value));
            }
        }
    }
    if (protocol == SECURITY_SSL || protocol == SECURITY_SASL_SSL) {
        translate_tls(listener);
    }
    if (protocol == SECURITY_SASL_PLAINTEXT || protocol == SECURITY_SASL_SSL) {
        translate_sasl(listener);
    }
}
