/* Turns the keys of a listener into providers. */
#include "broker/security/sasl_listener.h"

#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/listener_keys.h"
#include "broker/config/value.h"
#include "broker/security/credentials.h"
#include "broker/security/sasl_settings.h"
#include "security/jaas.h"
#include "security/kerberos/server.h"
#include "security/oauth/server.h"
#include "security/plain.h"
#include "security/scram.h"
#include "security/setting.h"

#define HANDLER_KEY "sasl.server.callback.handler.class"

static bool parse_mechanism(struct view key, struct view text, enum sasl_mechanism *mechanism,
                            struct security_failure *failure)
{
    uint8_t upper[32];
    text = config_trim(text);
    size_t length = text.length < sizeof upper ? text.length : sizeof upper;
    for (size_t i = 0; i < length; i++) {
        upper[i] = (uint8_t)toupper(text.data[i]);
    }
    return sasl_mechanism_parse((struct view){upper, length}, mechanism) ||
           security_fail(failure,
                         "%.*s: \"%.*s\" is none of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, "
                         "OAUTHBEARER and GSSAPI",
                         VIEW_PRINT(key), VIEW_PRINT(text));
}

/* A Java class that checks passwords cannot be run, and must not be replaced in silence. */
static bool has_stock_handler(const struct listener_settings *own, const char *stock,
                              struct security_failure *failure)
{
    struct sasl_setting handler = own->settings.find(&own->settings, HANDLER_KEY);
    const char *dot = handler.value != NULL ? strrchr(handler.value, '.') : NULL;
    return handler.value == NULL || handler.value[0] == '\0' ||
           !listener_settings_is_own(own, handler.name, HANDLER_KEY) ||
           (dot != NULL && strcmp(dot + 1, stock) == 0) ||
           security_fail(failure, "%s: the Java class %s cannot be run; remove the key",
                         handler.name, handler.value);
}

static struct sasl_provider *open_server(const struct listener_settings *own,
                                         struct credentials *credentials,
                                         struct security_failure *failure)
{
    switch (own->mechanism) {
    case SASL_PLAIN:
        return has_stock_handler(own, "PlainServerCallbackHandler", failure)
                   ? plain_server_open(&own->settings, failure)
                   : NULL;
    case SASL_SCRAM_SHA_256:
    case SASL_SCRAM_SHA_512:
        return has_stock_handler(own, "ScramServerCallbackHandler", failure)
                   ? scram_server_open(own->mechanism, credentials_directory(credentials), failure)
                   : NULL;
    case SASL_OAUTHBEARER:
        return oauth_server_open(&own->settings, failure);
    default:
        assert(own->mechanism == SASL_GSSAPI);
        return gssapi_server_open(&own->settings, failure);
    }
}

static bool read_max_session(const struct listener_settings *own, int64_t *ms,
                             struct security_failure *failure)
{
    struct sasl_setting limit =
        own->settings.find(&own->settings, config_keys[CONFIG_CONNECTIONS_MAX_REAUTH_MS].name);
    *ms = 0;
    return limit.value == NULL || (config_number_parse(view_text(limit.value), ms) && *ms >= 0) ||
           security_fail(failure, "%s: \"%s\" is not a number of milliseconds", limit.name,
                         limit.value);
}

static void warn_of_module(const struct listener_settings *own, const struct jaas_entry *module)
{
    bool is_known = false;
    for (int i = 0; i < SASL_MECHANISM_COUNT; i++) {
        is_known |= jaas_is_for(module, (enum sasl_mechanism)i);
    }
    if (!is_known) {
        log_warn("security", "%s: the login module %s cannot be run and has no effect.",
                 own->settings.jaas_source, module->module);
    }
    for (size_t i = 0; i < module->option_count; i++) {
        const struct jaas_option *option = &module->options[i];
        if (module->section != NULL && strstr(option->value, "${") != NULL) {
            log_warn("security",
                     "%s: %s refers to no Java system property that is set, so its ${...} is "
                     "taken literally.",
                     own->settings.jaas_source, option->name);
        }
        if (strncmp(option->name, "user_", strlen("user_")) == 0 &&
            !jaas_is_for(module, SASL_PLAIN)) {
            log_warn("security", "%s: only a PlainLoginModule defines users; %s has no effect.",
                     own->settings.jaas_source, option->name);
        }
    }
}

/* Kafka starts as long as there is some login module, and then rejects the mechanism's logins.
 * Returns the missing class in that case. Here, tokens need a module only if they are unsigned. */
static const char *missing_module(const struct listener_settings *own)
{
    const struct sasl_settings *settings = &own->settings;
    if (settings->jaas == NULL && own->mechanism == SASL_OAUTHBEARER) {
        struct sasl_setting handler = setting_of(settings, HANDLER_KEY);
        bool is_signed =
            handler.value != NULL
                ? !setting_is_kafka_class(handler, "OAuthBearerUnsecuredValidatorCallbackHandler")
                : setting_of(settings, "sasl.oauthbearer.jwks.endpoint.url").value != NULL;
        return is_signed ? NULL : "OAuthBearerLoginModule";
    }
    if (settings->jaas != NULL || settings->modules == NULL) {
        return NULL;
    }
    if (own->mechanism == SASL_GSSAPI) {
        bool has_service = setting_of(settings, "sasl.kerberos.service.name").value != NULL ||
                           jaas_any_option(settings->modules, "serviceName") != NULL;
        return has_service ? "Krb5LoginModule" : NULL;
    }
    return own->mechanism == SASL_PLAIN ? "PlainLoginModule" : NULL;
}

static const char *option_with(const struct jaas_entry *module, const char *prefix)
{
    for (size_t i = 0; module != NULL && i < module->option_count; i++) {
        if (strncmp(module->options[i].name, prefix, strlen(prefix)) == 0) {
            return module->options[i].name;
        }
    }
    return NULL;
}

/* A module without a JWKS URL takes unsigned tokens, unless a setting shows that the node is
 * meant to check signatures. Returns the name of that setting, or null. */
static const char *misplaced_keys(const struct listener_settings *own)
{
    const struct sasl_settings *settings = &own->settings;
    const char *of_strimzi = option_with(settings->jaas, "oauth.");
    struct view name;
    struct view value;
    if (own->mechanism != SASL_OAUTHBEARER || setting_of(settings, HANDLER_KEY).value != NULL ||
        setting_of(settings, "sasl.oauthbearer.jwks.endpoint.url").value != NULL) {
        return NULL;
    }
    if (of_strimzi != NULL || option_with(settings->jaas, "unsecured") != NULL) {
        return of_strimzi;
    }
    for (int i = 0; config_extra_at(own->config, i, &name, &value); i++) {
        if (value.length > 0 && memmem(name.data, name.length, "jwks", strlen("jwks")) != NULL) {
            return (const char *)arena_copy(own->arena, name).data;
        }
    }
    return getenv("OAUTH_JWKS_ENDPOINT_URI") != NULL ? "OAUTH_JWKS_ENDPOINT_URI" : NULL;
}

static bool enable(struct sasl_listener *listener, const struct listener_settings *own,
                   struct credentials *credentials, struct security_failure *failure)
{
    enum sasl_mechanism mechanism = own->mechanism;
    assert(mechanism < SASL_MECHANISM_COUNT);
    for (const struct jaas_entry *at = own->settings.modules; at != NULL; at = at->next) {
        warn_of_module(own, at);
    }
    const char *missing = missing_module(own);
    if (missing != NULL) {
        log_warn("security", "No client can log in with %s on listener %.*s: %s has no %s.",
                 sasl_mechanism_name(mechanism), VIEW_PRINT(own->listener),
                 own->settings.jaas_source, missing);
    }
    if (missing != NULL && mechanism != SASL_PLAIN) {
        return true;
    }
    const char *misplaced = misplaced_keys(own);
    if (misplaced != NULL) {
        log_warn("security",
                 "No client can log in with OAUTHBEARER on listener %.*s: %s is set, but does not "
                 "give this listener the keys that sign tokens. See "
                 "docs/reference/logins.md#oauth-and-openid-connect.",
                 VIEW_PRINT(own->listener), misplaced);
        return true;
    }
    if (listener->servers[mechanism] == NULL) {
        listener->servers[mechanism] = open_server(own, credentials, failure);
    }
    return listener->servers[mechanism] != NULL &&
           read_max_session(own, &listener->max_session_ms[mechanism], failure);
}

struct sasl_listener *sasl_listener_open(const struct config *config, struct view name,
                                         struct credentials *credentials,
                                         struct security_failure *failure)
{
    struct listener_value enabled = listener_value(config, name, CONFIG_SASL_ENABLED_MECHANISMS);
    struct sasl_listener *listener = memory_new_zero(1, sizeof *listener);
    struct view rest = enabled.value;
    struct view item = VIEW_EMPTY;
    struct arena arena;
    bool is_open;
    arena_init(&arena, SIZE_MAX / 2);
    setting_take_item(&rest, ',', &item);
    do {
        struct listener_settings own;
        enum sasl_mechanism mechanism;
        is_open = parse_mechanism(enabled.name, item, &mechanism, failure) &&
                  listener_settings_init(&own, config, name, mechanism, &arena, failure) &&
                  enable(listener, &own, credentials, failure);
    } while (is_open && setting_take_item(&rest, ',', &item));
    arena_free(&arena);
    if (is_open) {
        return listener;
    }
    if (!enabled.is_own &&
        config_origin(config, CONFIG_SASL_ENABLED_MECHANISMS) == CONFIG_ORIGIN_DEFAULT) {
        security_fail(failure, "sasl.enabled.mechanisms is not set, so it is GSSAPI: %s",
                      failure->text);
    }
    sasl_listener_free(listener);
    return NULL;
}

void sasl_listener_free(struct sasl_listener *listener)
{
    for (int i = 0; i < SASL_MECHANISM_COUNT && listener != NULL; i++) {
        sasl_provider_free(listener->servers[i]);
    }
    free(listener);
}

struct sasl_exchange *sasl_listener_begin(const struct sasl_listener *listener,
                                          enum sasl_mechanism mechanism)
{
    assert(mechanism < SASL_MECHANISM_COUNT);
    struct sasl_provider *server = listener->servers[mechanism];
    return server != NULL ? server->begin(server, NULL) : NULL;
}

struct sasl_provider *sasl_node_login_open(const struct config *config, struct view name,
                                           enum config_key key, struct credentials *credentials,
                                           enum sasl_mechanism *mechanism,
                                           struct security_failure *failure)
{
    struct view key_name = view_text(config_keys[key].name);
    struct sasl_provider *client = NULL;
    const char *user;
    const char *password;
    struct listener_settings own;
    struct arena arena;
    assert(key == CONFIG_SASL_MECHANISM_CONTROLLER_PROTOCOL ||
           key == CONFIG_SASL_MECHANISM_INTER_BROKER_PROTOCOL);
    if (!parse_mechanism(key_name, config_text(config, key), mechanism, failure)) {
        return NULL;
    }
    arena_init(&arena, SIZE_MAX / 2);
    if (listener_settings_init(&own, config, name, *mechanism, &arena, failure)) {
        client = sasl_client_open(*mechanism, &own.settings, failure);
    }
    if (client == NULL) {
        security_fail(failure, "%.*s is %s: %s", VIEW_PRINT(key_name),
                      sasl_mechanism_name(*mechanism), failure->text);
    } else if (scram_is_mechanism((int)*mechanism) &&
               jaas_user(&own.settings, "ScramLoginModule", &user, &password, failure)) {
        credentials_add_own(credentials, *mechanism, user, password);
    }
    arena_free(&arena);
    return client;
}
