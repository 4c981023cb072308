/* A rejected token gets a JSON error as a challenge. The client acknowledges it, and only then
 * does the exchange fail (RFC 7628, section 3.2.3). Extensions are read and not used. */
#include "security/oauth/server.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/list.h"
#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "security/oauth/claims.h"
#include "security/oauth/endpoint.h"
#include "security/oauth/groups.h"
#include "security/oauth/key_cache.h"
#include "security/oauth/oidc.h"
#include "security/oauth/strimzi.h"
#include "security/setting.h"

#define BEARER "auth=Bearer "
#define INVALID_TOKEN "{\"status\":\"invalid_token\"}"
#define INSUFFICIENT_SCOPE "{\"status\":\"insufficient_scope\"}"

struct oauth_server {
    struct sasl_provider provider;
    struct key_cache *keys; /* null: tokens are unsigned */
    struct jwt_rules rules;
    struct claim_rules claims;
    bool is_strimzi;
    char *scope_claim;
    char *required_scopes; /* space-separated; null: none */
    char *groups_claim;    /* null: none */
    char groups_delimiter;
    struct oidc *oidc; /* null: none */
};

struct login {
    struct sasl_exchange exchange;
    const struct oauth_server *server;
};

struct first_message {
    struct view acts_as; /* with the escapes of RFC 5801 */
    struct view token;
};

static bool parse_message(struct view input, struct first_message *message)
{
    const uint8_t *mark = input.length > 0 ? memchr(input.data, 1, input.length) : NULL;
    size_t length = mark != NULL ? (size_t)(mark - input.data) : 0;
    if (length < 3 || (input.data[0] != 'n' && input.data[0] != 'y') || input.data[1] != ',' ||
        input.data[length - 1] != ',' || memcmp(input.data + input.length - 2, "\1\1", 2) != 0 ||
        (length > 3 && (length < 5 || memcmp(input.data + 2, "a=", 2) != 0))) {
        return false;
    }
    assert(length < input.length);
    *message = (struct first_message){length > 3 ? view_slice(input, 4, length - 5) : VIEW_EMPTY};
    struct view pairs = view_slice(input, length, input.length - length);
    struct view pair;
    while (setting_take_item(&pairs, '\1', &pair)) {
        if (pair.length > strlen(BEARER) &&
            strncasecmp((const char *)pair.data, BEARER, strlen(BEARER)) == 0) {
            struct view rest = view_slice(pair, strlen(BEARER), pair.length - strlen(BEARER));
            return setting_take_item(&rest, '\1', &message->token);
        }
    }
    return false;
}

static bool is_escaped_name(struct view escaped, const char *name)
{
    size_t at = 0;
    for (; *name != '\0'; name++) {
        const char letter[] = {*name, '\0'};
        const char *code = *name == ',' ? "=2C" : *name == '=' ? "=3D" : letter;
        if (escaped.length - at < strlen(code) ||
            memcmp(escaped.data + at, code, strlen(code)) != 0) {
            return false;
        }
        at += strlen(code);
    }
    return at == escaped.length;
}

/* The claim is an array of scopes, or one string with blanks between them. */
static bool has_scope(const struct jwt *jwt, const char *claim, struct view wanted)
{
    struct view scopes = view_text(json_string_value(json_object_get(jwt->claims, claim)));
    struct view scope;
    bool has = jwt_claim_has(jwt, claim, wanted);
    while (!has && setting_take_item(&scopes, ' ', &scope)) {
        has = view_equal(scope, wanted);
    }
    return has;
}

static bool check_scopes(const struct oauth_server *server, const struct jwt *jwt,
                         struct security_failure *failure)
{
    struct view required = view_text(server->required_scopes);
    struct view scope;
    while (setting_take_item(&required, ' ', &scope)) {
        assert(server->scope_claim != NULL);
        if (!has_scope(jwt, server->scope_claim, scope)) {
            return security_fail(failure, "the token lacks the scope %.*s", VIEW_PRINT(scope));
        }
    }
    return true;
}

static bool check_signature(const struct oauth_server *server, const struct jwt *jwt,
                            struct security_failure *failure)
{
    if (server->keys != NULL) {
        return key_cache_verify(server->keys, jwt, failure);
    }
    return (strcmp(jwt->algorithm, "none") == 0 && jwt->signature.length == 0) ||
           security_fail(failure, "the token is signed, and sasl.oauthbearer.jwks.endpoint.url "
                                  "is not set");
}

/* The error for the client; null if the token is accepted. */
static const char *validate(struct login *login, const struct jwt *jwt)
{
    struct sasl_exchange *exchange = &login->exchange;
    const struct oauth_server *server = login->server;
    if (!check_signature(server, jwt, &exchange->failure)) {
        return INVALID_TOKEN;
    }
    int64_t now_ms = clock_wall_ms();
    struct jwt_rules rules = server->rules;
    if (exchange->is_over_http && oidc_takes_id_token(server->oidc, jwt)) {
        rules.audiences = NULL;
        rules.needs_bearer_type = false;
    }
    assert(exchange->user == NULL);
    if (jwt_check_claims(jwt, &rules, now_ms, &exchange->failure)) {
        exchange->user = claim_rules_apply(&server->claims, jwt, &exchange->failure);
    }
    if (exchange->user == NULL) {
        return INVALID_TOKEN;
    }
    jwt_time(jwt, "exp", &exchange->term.end_ms);
    exchange->term.end_ms += exchange->term.end_ms <= now_ms ? server->rules.skew_ms : 0;
    assert(exchange->term.end_ms > now_ms);
    if (server->groups_claim != NULL &&
        !jwt_read_groups(jwt, server->groups_claim, server->groups_delimiter, &exchange->groups,
                         &exchange->failure)) {
        return INVALID_TOKEN;
    }
    return check_scopes(server, jwt, &exchange->failure) ? NULL : INSUFFICIENT_SCOPE;
}

static enum sasl_outcome fail(struct sasl_exchange *exchange, struct view input,
                              struct buffer *output)
{
    assert(exchange->failure.text[0] != '\0' && output->length == 0);
    (void)input;
    return SASL_FAILED;
}

static enum sasl_outcome take_token(struct sasl_exchange *exchange, struct view input,
                                    struct buffer *output)
{
    struct first_message message;
    struct jwt jwt;
    assert(output->length == 0);
    exchange->step = fail;
    exchange->may_block = false;
    if (!parse_message(input, &message)) {
        security_fail(&exchange->failure, "the message has no bearer token");
        return SASL_FAILED;
    }
    const char *status = jwt_parse(message.token, &jwt, &exchange->failure)
                             ? validate(container_of(exchange, struct login, exchange), &jwt)
                             : INVALID_TOKEN;
    jwt_free(&jwt);
    if (status != NULL) {
        buffer_append(output, status, strlen(status));
        exchange->client_message = status;
        return SASL_CONTINUE;
    }
    if (message.acts_as.length > 0 && !is_escaped_name(message.acts_as, exchange->user)) {
        security_fail(&exchange->failure, "the authorization id is not the token's user");
        return SASL_FAILED;
    }
    return SASL_DONE;
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct login *login = memory_new_zero(1, sizeof *login);
    assert(host == NULL);
    login->server = container_of(provider, struct oauth_server, provider);
    login->exchange.step = take_token;
    login->exchange.may_block = true;
    return &login->exchange;
}

static void server_free(struct sasl_provider *provider)
{
    struct oauth_server *server = container_of(provider, struct oauth_server, provider);
    key_cache_free(server->keys);
    claim_rules_free(&server->claims);
    free(server->rules.issuer);
    free(server->rules.audiences);
    free(server->scope_claim);
    free(server->required_scopes);
    free(server->groups_claim);
    oidc_free(server->oidc);
    free(server);
}

static bool open_unsecured(struct oauth_server *server, const struct sasl_settings *settings,
                           struct security_failure *failure)
{
    log_warn("security",
             "OAUTHBEARER accepts unsigned tokens, so any client can log in as any user, and no "
             "issuer or audience is checked. Outside of tests, set %s.",
             setting_of(settings, "sasl.oauthbearer.jwks.endpoint.url").name);
    server->scope_claim =
        setting_copy(setting_of_option(settings, "unsecuredValidatorScopeClaimName"), "scope");
    server->required_scopes =
        setting_copy(setting_of_option(settings, "unsecuredValidatorRequiredScope"), NULL);
    return setting_number(setting_of_option(settings, "unsecuredValidatorAllowableClockSkewMs"), 0,
                          &server->rules.skew_ms, failure);
}

/* A provider signs tokens for other services too, so Kafka 4.4 requires both expectations. */
static bool read_expectation(const struct sasl_settings *settings, const char *key,
                             const char *waiver_key, char **value, struct security_failure *failure)
{
    struct sasl_setting expected = setting_of(settings, key);
    *value = setting_copy(expected, NULL);
    return *value != NULL || setting_is_true(setting_of(settings, waiver_key)) ||
           security_fail(failure,
                         "%s must be set with a JWKS; %s=true accepts tokens without this check",
                         expected.name, waiver_key);
}

static bool open_signed(struct oauth_server *server, struct sasl_setting url,
                        const struct sasl_settings *settings, struct security_failure *failure)
{
    int64_t skew_s = 30;
    if (url.value == NULL) {
        return security_fail(failure, "%s must be set to validate tokens", url.name);
    }
    if (!setting_number(setting_of(settings, "sasl.oauthbearer.clock.skew.seconds"), 0, &skew_s,
                        failure) ||
        !read_expectation(settings, "sasl.oauthbearer.expected.issuer",
                          "sasl.oauthbearer.allow.unverified.issuer", &server->rules.issuer,
                          failure) ||
        !read_expectation(settings, "sasl.oauthbearer.expected.audience",
                          "sasl.oauthbearer.allow.unverified.audience", &server->rules.audiences,
                          failure)) {
        return false;
    }
    server->rules.skew_ms = skew_s * 1000;
    if (server->rules.issuer != NULL &&
        setting_of(settings, "ottla.http.oidc.client.id").value != NULL) {
        server->oidc = oidc_open(setting_of(settings, "sasl.oauthbearer.expected.issuer"),
                                 "ottla.http.oidc.", settings, failure);
        if (server->oidc == NULL) {
            return false;
        }
    }
    server->keys = key_cache_open(url, settings, failure);
    return server->keys != NULL;
}

static bool open_tokens(struct oauth_server *server, bool is_signed,
                        const struct sasl_settings *settings, struct security_failure *failure)
{
    struct sasl_setting url = setting_of(settings, "sasl.oauthbearer.jwks.endpoint.url");
    server->groups_claim = setting_copy(setting_of(settings, "ottla.oauth.groups.claim"), NULL);
    struct sasl_setting user =
        is_signed ? setting_of(settings, "sasl.oauthbearer.sub.claim.name")
                  : setting_of_option(settings, "unsecuredValidatorPrincipalClaimName");
    if (!claim_rules_read(&server->claims, setting_copy(user, "sub"), server->is_strimzi, settings,
                          failure)) {
        return false;
    }
    if (is_signed) {
        return open_signed(server, url, settings, failure);
    }
    oauth_warn_without_endpoint(url, settings);
    return open_unsecured(server, settings, failure);
}

static bool open_as_strimzi(struct oauth_server *server, const struct sasl_settings *settings,
                            struct security_failure *failure)
{
    struct strimzi_settings strimzi;
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    bool is_open = strimzi_settings_init(&strimzi, settings, &arena, failure) &&
                   open_tokens(server, true, &strimzi.settings, failure);
    server->rules.needs_bearer_type = strimzi.needs_bearer_type;
    server->groups_delimiter = strimzi.groups_delimiter;
    arena_free(&arena);
    return is_open;
}

struct sasl_provider *oauth_server_open(const struct sasl_settings *settings,
                                        struct security_failure *failure)
{
    struct sasl_setting handler = setting_of(settings, "sasl.server.callback.handler.class");
    struct sasl_setting validator = setting_of(settings, "sasl.oauthbearer.jwt.validator.class");
    struct sasl_setting url = setting_of(settings, "sasl.oauthbearer.jwks.endpoint.url");
    bool wants_keys = setting_is_kafka_class(handler, "OAuthBearerValidatorCallbackHandler");
    bool wants_none =
        setting_is_kafka_class(handler, "OAuthBearerUnsecuredValidatorCallbackHandler");
    bool is_broker_validator = setting_is_kafka_class(validator, "BrokerJwtValidator");
    bool is_strimzi = view_is(view_text(handler.value), STRIMZI_HANDLER);
    bool is_handler_known = handler.value == NULL || wants_keys || wants_none || is_strimzi;
    if (!is_handler_known || (validator.value != NULL && !is_broker_validator &&
                              !setting_is_kafka_class(validator, "DefaultJwtValidator"))) {
        struct sasl_setting unknown = is_handler_known ? validator : handler;
        security_fail(failure,
                      "%s: Ottla cannot load the Java class %s; remove the key and set "
                      "sasl.oauthbearer.jwks.endpoint.url",
                      unknown.name, unknown.value);
        return NULL;
    }
    struct oauth_server *server = memory_new_zero(1, sizeof *server);
    server->provider = (struct sasl_provider){begin, server_free};
    server->is_strimzi = is_strimzi;
    bool is_signed = !wants_none && (wants_keys || is_broker_validator || url.value != NULL);
    if (is_strimzi ? open_as_strimzi(server, settings, failure)
                   : open_tokens(server, is_signed, settings, failure)) {
        return &server->provider;
    }
    server_free(&server->provider);
    return NULL;
}

static const struct oauth_server *server_of(const struct sasl_provider *provider)
{
    assert(provider->begin == begin);
    return (const struct oauth_server *)provider;
}

bool oauth_server_reads_groups(const struct sasl_provider *provider)
{
    return provider != NULL && server_of(provider)->groups_claim != NULL;
}

const struct oidc *oauth_server_oidc(const struct sasl_provider *provider)
{
    return provider != NULL ? server_of(provider)->oidc : NULL;
}
