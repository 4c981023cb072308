/* A token from the provider serves all logins until it expires or a server rejects it, and a
 * thread fetches the next one before then. A file is read for each login. */
#include "security/oauth/client.h"

#include <assert.h>
#include <math.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "security/jaas.h"
#include "security/oauth/endpoint.h"
#include "security/oauth/jwt.h"
#include "security/oauth/saved_login.h"
#include "security/refresher.h"
#include "security/setting.h"

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
#define TOKEN_LETTERS LETTERS "0123456789-._~+/="

enum { REFRESH_PERCENT = 80, MIN_REFRESH_MS = 1000, RETRY_MS = 10000 };

struct oauth_client {
    struct sasl_provider provider;
    struct buffer extensions; /* "name=value\1" for each */
    json_t *claims;           /* of an unsigned token; null: the token is the endpoint's */
    int64_t lifetime_s;
    struct oauth_endpoint endpoint;
    struct oidc *person; /* refreshes the endpoint's file; null: nothing does */
    struct buffer login; /* ends with a zero */
    struct buffer body;
    struct refresher refresher;
    struct buffer token;
    struct security_failure failure; /* of the last fetch; empty: it succeeded */
    atomic_llong reuse_until_ms;
};

struct login {
    struct sasl_exchange exchange;
    struct oauth_client *client;
};

static bool store_token(struct oauth_client *client, struct view text,
                        struct security_failure *failure)
{
    struct view token = VIEW_NULL;
    bool is_valid = setting_take_item(&text, '\0', &token);
    for (size_t i = 0; i < token.length; i++) {
        is_valid = is_valid && strchr(TOKEN_LETTERS, token.data[i]) != NULL;
    }
    if (is_valid) {
        client->token.length = 0;
        buffer_append(&client->token, token.data, token.length);
    }
    return is_valid || security_fail(failure, "%s: found no access token", client->endpoint.key);
}

/* 0 for an opaque token, which is therefore not reused. */
static int64_t expiry_of(struct view token)
{
    struct security_failure ignored;
    struct jwt jwt;
    int64_t expires_ms = 0;
    bool is_known = jwt_parse(token, &jwt, &ignored) && jwt_time(&jwt, "exp", &expires_ms);
    jwt_free(&jwt);
    return is_known ? expires_ms : 0;
}

static bool read_token_file(struct oauth_client *client, struct security_failure *failure)
{
    struct buffer content = {0};
    bool is_read =
        (client->person == NULL || saved_login_refresh(client->person, client->endpoint.path,
                                                       &client->endpoint.is_cancelled, failure)) &&
        oauth_endpoint_read(&client->endpoint, NULL, &content, failure) &&
        store_token(client, buffer_view(&content), failure);
    buffer_free(&content);
    return is_read;
}

/* Releases the lock during the request. */
static bool fetch_token(struct oauth_client *client, struct security_failure *failure)
{
    const struct oauth_form form = {(const char *)client->login.data, buffer_view(&client->body)};
    struct buffer content = {0};
    pthread_mutex_unlock(&client->refresher.lock);
    bool is_fetched = oauth_endpoint_read(&client->endpoint, &form, &content, failure);
    pthread_mutex_lock(&client->refresher.lock);
    if (is_fetched) {
        struct view text = buffer_view(&content);
        json_t *response = json_loadb((const char *)text.data, text.length, 0, NULL);
        const char *token = json_string_value(json_object_get(response, "access_token"));
        token = token != NULL ? token : json_string_value(json_object_get(response, "id_token"));
        is_fetched = store_token(client, view_text(token), failure);
        json_decref(response);
    }
    buffer_free(&content);
    return is_fetched;
}

/* Once the token has expired, only a login causes a fetch. */
static uint64_t refresh(struct refresher *refresher)
{
    struct oauth_client *client = container_of(refresher, struct oauth_client, refresher);
    struct security_failure failure;
    bool is_fetched = fetch_token(client, &failure);
    if (is_fetched) {
        client->reuse_until_ms = expiry_of(buffer_view(&client->token));
        failure.text[0] = '\0';
        problem_clear(PROBLEM_OAUTH_REFRESH, client);
    }
    int64_t delay_ms = (client->reuse_until_ms - clock_wall_ms()) / 100 * REFRESH_PERCENT;
    if (!is_fetched && delay_ms > 0 && !atomic_load(refresher->is_cancelled)) {
        problem_hold(PROBLEM_OAUTH_REFRESH, ABOUT(client, VIEW_LITERAL("token")),
                     "Cannot refresh the OAuth token; keeping the previous one. %s", failure.text);
    }
    client->failure = failure;
    if (delay_ms < MIN_REFRESH_MS) {
        return REFRESH_ON_DEMAND;
    }
    return (uint64_t)(is_fetched || delay_ms < RETRY_MS ? delay_ms : RETRY_MS);
}

/* With the lock held. */
static bool renew_token(struct oauth_client *client, struct security_failure *failure)
{
    int64_t now_ms = clock_wall_ms();
    if (now_ms < client->reuse_until_ms) {
        assert(client->token.length > 0);
        return true;
    }
    if (client->endpoint.path != NULL) {
        return read_token_file(client, failure);
    }
    if (client->claims == NULL) {
        return refresher_wait(&client->refresher, failure) &&
               (client->failure.text[0] == '\0' ||
                security_fail(failure, "%s", client->failure.text));
    }
    client->token.length = 0;
    /* Rounded down, and a second early: the server's default allows for no clock skew. */
    json_object_set_new(client->claims, "iat", json_integer(now_ms / 1000 - 1));
    json_object_set_new(client->claims, "exp",
                        json_integer((now_ms + 999) / 1000 + client->lifetime_s));
    jwt_write_unsecured(client->claims, &client->token);
    return true;
}

static enum sasl_outcome take_verdict(struct sasl_exchange *exchange, struct view input,
                                      struct buffer *output)
{
    assert(output->length == 0);
    if (exchange->failure.text[0] != '\0') {
        return SASL_FAILED;
    }
    if (input.length == 0) {
        return SASL_DONE;
    }
    container_of(exchange, struct login, exchange)->client->reuse_until_ms = 0;
    security_fail(&exchange->failure, "the server rejected the token");
    buffer_append_text(output, "\1");
    return SASL_CONTINUE;
}

static enum sasl_outcome send_token(struct sasl_exchange *exchange, struct view input,
                                    struct buffer *output)
{
    struct oauth_client *client = container_of(exchange, struct login, exchange)->client;
    assert(input.data == NULL && output->length == 0);
    pthread_mutex_lock(&client->refresher.lock);
    struct security_failure failure;
    bool has_token = renew_token(client, &failure);
    if (has_token) {
        assert(client->token.length > 0);
        buffer_append_text(output, "n,,\1auth=Bearer ");
        buffer_append(output, client->token.data, client->token.length);
        buffer_append_text(output, "\1");
        buffer_append(output, buffer_view(&client->extensions).data, client->extensions.length);
        buffer_append_text(output, "\1");
    } else {
        exchange->failure = failure;
    }
    pthread_mutex_unlock(&client->refresher.lock);
    exchange->step = take_verdict;
    exchange->may_block = false;
    return has_token ? SASL_CONTINUE : SASL_FAILED;
}

static struct sasl_exchange *begin(struct sasl_provider *provider, const char *host)
{
    struct login *login = memory_new_zero(1, sizeof *login);
    login->client = container_of(provider, struct oauth_client, provider);
    login->exchange.step = send_token;
    login->exchange.may_block = login->client->claims == NULL;
    (void)host;
    return &login->exchange;
}

static void cancel(struct sasl_provider *provider)
{
    refresher_cancel(&container_of(provider, struct oauth_client, provider)->refresher);
}

static void client_free(struct sasl_provider *provider)
{
    struct oauth_client *client = container_of(provider, struct oauth_client, provider);
    refresher_free(&client->refresher);
    buffer_free(&client->extensions);
    json_decref(client->claims);
    oauth_endpoint_free(&client->endpoint);
    oidc_free(client->person);
    buffer_free(&client->login);
    buffer_free(&client->body);
    buffer_free(&client->token);
    problem_clear(PROBLEM_OAUTH_REFRESH, client);
    free(client);
}

/* The rest of the name if it starts with the prefix, else null. */
static const char *after(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : NULL;
}

static bool read_extensions(struct oauth_client *client, const struct sasl_settings *settings,
                            const char *prefix, struct security_failure *failure)
{
    for (size_t i = 0; settings->jaas != NULL && i < settings->jaas->option_count; i++) {
        const struct jaas_option *option = &settings->jaas->options[i];
        const char *name = after(option->name, prefix);
        if (name == NULL) {
            continue;
        }
        if (name[0] == '\0' || name[strspn(name, LETTERS)] != '\0' || strcmp(name, "auth") == 0 ||
            strchr(option->value, '\1') != NULL) {
            return security_fail(failure, "%s: the option %s is not a valid SASL extension",
                                 settings->jaas_source, option->name);
        }
        buffer_append_text(&client->extensions, name);
        buffer_append_text(&client->extensions, "=");
        buffer_append_text(&client->extensions, option->value);
        buffer_append_text(&client->extensions, "\1");
    }
    return true;
}

/* The first character of a list is its separator. */
static json_t *list_claim(const char *text)
{
    json_t *list = json_array();
    struct view rest = view_text(text);
    struct view item;
    while (setting_take_item(&rest, text[0], &item)) {
        json_array_append_new(list, json_stringn((const char *)item.data, item.length));
    }
    return list;
}

/* False if the option is a claim with an invalid value. */
static bool add_claim(json_t *claims, const struct jaas_option *option)
{
    const char *text = after(option->name, "unsecuredLoginStringClaim_");
    const char *list = after(option->name, "unsecuredLoginListClaim_");
    const char *number = after(option->name, "unsecuredLoginNumberClaim_");
    if (number != NULL) {
        char *end;
        double value = strtod(option->value, &end);
        return *end == '\0' && isfinite(value) &&
               json_object_set_new(claims, number, json_real(value)) == 0;
    }
    return (text == NULL || json_object_set_new(claims, text, json_string(option->value)) == 0) &&
           (list == NULL || json_object_set_new(claims, list, list_claim(option->value)) == 0);
}

static bool open_unsecured(struct oauth_client *client, const struct sasl_settings *settings,
                           struct security_failure *failure)
{
    const char *user_claim = setting_of_option(settings, "unsecuredLoginPrincipalClaimName").value;
    user_claim = user_claim != NULL ? user_claim : "sub";
    client->claims = json_object();
    client->lifetime_s = 3600;
    for (size_t i = 0; settings->jaas != NULL && i < settings->jaas->option_count; i++) {
        if (!add_claim(client->claims, &settings->jaas->options[i])) {
            return security_fail(failure, "%s: the option %s has an invalid value",
                                 settings->jaas_source, settings->jaas->options[i].name);
        }
    }
    if (!json_is_string(json_object_get(client->claims, user_claim))) {
        return security_fail(failure,
                             "OAUTHBEARER needs sasl.oauthbearer.token.endpoint.url, or in %s an "
                             "OAuthBearerLoginModule with the option unsecuredLoginStringClaim_%s",
                             settings->jaas_source, user_claim);
    }
    return setting_number(setting_of_option(settings, "unsecuredLoginLifetimeSeconds"), 1,
                          &client->lifetime_s, failure) &&
           read_extensions(client, settings, "unsecuredLoginExtension_", failure);
}

/* Kafka 4.1 moved these from the login module's options to keys. */
static const char *key_or_option(const struct sasl_settings *settings, const char *key,
                                 const char *option)
{
    const char *value = setting_of(settings, key).value;
    return value != NULL ? value : setting_of_option(settings, option).value;
}

static bool read_credentials(struct oauth_client *client, const struct sasl_settings *settings,
                             struct security_failure *failure)
{
    const char *id =
        key_or_option(settings, "sasl.oauthbearer.client.credentials.client.id", "clientId");
    const char *secret = key_or_option(
        settings, "sasl.oauthbearer.client.credentials.client.secret", "clientSecret");
    const char *scope = key_or_option(settings, "sasl.oauthbearer.scope", "scope");
    if (id == NULL || secret == NULL) {
        return security_fail(failure,
                             "%s needs sasl.oauthbearer.client.credentials.client.id and "
                             ".client.secret, or the options clientId and clientSecret in %s; "
                             "JWT assertions are not supported",
                             client->endpoint.key, settings->jaas_source);
    }
    assert(client->login.length == 0 && client->body.length == 0);
    bool is_encoded = setting_is_true(setting_of(settings, "sasl.oauthbearer.header.urlencode"));
    (is_encoded ? oauth_append_encoded : buffer_append_text)(&client->login, id);
    buffer_append_text(&client->login, ":");
    (is_encoded ? oauth_append_encoded : buffer_append_text)(&client->login, secret);
    buffer_append_text(&client->body, "grant_type=client_credentials");
    if (scope != NULL) {
        oauth_append_field(&client->body, "scope", scope);
    }
    struct sasl_setting parameters = setting_of(settings, "ottla.oauth.token.parameters");
    oauth_append_pairs(&client->body, parameters.value, NULL);
    buffer_append(&client->login, "", 1);
    return setting_check_pairs(parameters, failure);
}

static bool open_person(struct oauth_client *client, const struct sasl_settings *settings,
                        struct security_failure *failure)
{
    client->person = saved_login_open(settings, failure);
    return client->person != NULL || failure->text[0] == '\0';
}

static bool open_endpoint(struct oauth_client *client, struct sasl_setting url,
                          const struct sasl_settings *settings, struct security_failure *failure)
{
    if (url.value == NULL) {
        return security_fail(failure, "%s must be set to get a token", url.name);
    }
    return oauth_endpoint_open(&client->endpoint, url, "sasl.login.retry.backoff.ms",
                               "sasl.login.retry.backoff.max.ms", settings, failure) &&
           (client->endpoint.path != NULL ? open_person(client, settings, failure)
                                          : read_credentials(client, settings, failure)) &&
           read_extensions(client, settings, "extension_", failure);
}

struct sasl_provider *oauth_client_open(const struct sasl_settings *settings,
                                        struct security_failure *failure)
{
    struct sasl_setting handler = setting_of(settings, "sasl.login.callback.handler.class");
    struct sasl_setting retriever = setting_of(settings, "sasl.oauthbearer.jwt.retriever.class");
    struct sasl_setting url = setting_of(settings, "sasl.oauthbearer.token.endpoint.url");
    bool wants_endpoint = setting_is_kafka_class(handler, "OAuthBearerLoginCallbackHandler");
    bool wants_none = setting_is_kafka_class(handler, "OAuthBearerUnsecuredLoginCallbackHandler");
    bool is_handler_known = handler.value == NULL || wants_endpoint || wants_none;
    if (!is_handler_known ||
        (retriever.value != NULL && !setting_is_kafka_class(retriever, "DefaultJwtRetriever") &&
         !setting_is_kafka_class(retriever, "ClientCredentialsJwtRetriever") &&
         !setting_is_kafka_class(retriever, "FileJwtRetriever"))) {
        struct sasl_setting unknown = is_handler_known ? retriever : handler;
        security_fail(failure,
                      "%s: Ottla cannot load the Java class %s; it gets tokens by client "
                      "credentials or from a file, see sasl.oauthbearer.token.endpoint.url",
                      unknown.name, unknown.value);
        return NULL;
    }
    struct oauth_client *client = memory_new_zero(1, sizeof *client);
    client->provider = (struct sasl_provider){begin, client_free, cancel};
    refresher_init(&client->refresher, refresh, &client->endpoint.is_cancelled);
    wants_none |= !wants_endpoint && (url.value == NULL ||
                                      jaas_option(settings->jaas, "unsecuredLoginStringClaim_sub"));
    if (wants_none) {
        oauth_warn_without_endpoint(url, settings);
    }
    if (wants_none ? open_unsecured(client, settings, failure)
                   : open_endpoint(client, url, settings, failure)) {
        return &client->provider;
    }
    client_free(&client->provider);
    return NULL;
}

bool oauth_client_token(const struct sasl_settings *settings, struct buffer *token,
                        struct security_failure *failure)
{
    struct sasl_provider *provider = oauth_client_open(settings, failure);
    if (provider == NULL) {
        return false;
    }
    struct oauth_client *client = container_of(provider, struct oauth_client, provider);
    pthread_mutex_lock(&client->refresher.lock);
    bool has_token = renew_token(client, failure);
    if (has_token) {
        buffer_append(token, client->token.data, client->token.length);
    }
    pthread_mutex_unlock(&client->refresher.lock);
    client_free(provider);
    return has_token;
}
