/* Runs both sides of a SASL exchange within the process. */
#include "features/http/security/verify.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "security/jaas.h"

static const enum sasl_mechanism password_mechanisms[] = {SASL_PLAIN, SASL_SCRAM_SHA_256,
                                                          SASL_SCRAM_SHA_512};

enum { PASSWORD_MECHANISMS = sizeof password_mechanisms / sizeof *password_mechanisms };

bool http_takes_basic(const struct sasl_listener *sasl)
{
    bool takes = false;
    for (int i = 0; i < PASSWORD_MECHANISMS; i++) {
        takes |= sasl->servers[password_mechanisms[i]] != NULL;
    }
    return takes;
}

bool http_takes_bearer(const struct sasl_listener *sasl)
{
    return sasl->servers[SASL_OAUTHBEARER] != NULL;
}

void http_login_free(struct http_login *login)
{
    free(login->user);
    free(login->groups);
    login->user = login->groups = NULL;
}

/* Takes the server's result, and frees it. */
static void conclude(struct sasl_exchange *server, enum sasl_outcome outcome,
                     struct http_login *login)
{
    assert(!login->is_valid && (outcome != SASL_DONE || server->user != NULL));
    login->is_valid = outcome == SASL_DONE;
    login->failure = server->failure;
    login->term = server->term;
    http_login_free(login);
    login->user = server->user;
    login->groups = server->groups;
    server->user = server->groups = NULL;
    sasl_exchange_free(server);
}

static struct sasl_setting no_setting(const struct sasl_settings *settings, const char *key)
{
    (void)settings;
    return (struct sasl_setting){.name = key};
}

static enum sasl_outcome converse(struct sasl_exchange *client, struct sasl_exchange *server)
{
    struct buffer message = {0};
    struct buffer reply = {0};
    enum sasl_outcome outcome = SASL_CONTINUE;
    for (struct view input = VIEW_NULL; outcome == SASL_CONTINUE; input = buffer_view(&reply)) {
        message.length = 0;
        if (client->step(client, input, &message) != SASL_CONTINUE) {
            server->failure = client->failure;
            outcome = SASL_FAILED;
        } else {
            reply.length = 0;
            outcome = server->step(server, buffer_view(&message), &reply);
        }
    }
    buffer_free(&message);
    buffer_free(&reply);
    return outcome;
}

static void try_password(const struct sasl_listener *sasl, enum sasl_mechanism mechanism,
                         const struct http_credentials *credentials, struct http_login *login)
{
    const struct jaas_option options[] = {
        {"username", credentials->user}, {"password", credentials->secret}, {"tokenauth", "true"}};
    const struct jaas_entry entry = {
        .module = "", .options = options, .option_count = credentials->is_delegated ? 3 : 2};
    const struct sasl_settings settings = {no_setting, &entry, "the Authorization header"};
    struct sasl_provider *provider = sasl_client_open(mechanism, &settings, &login->failure);
    if (provider != NULL) {
        struct sasl_exchange *client = provider->begin(provider, "localhost");
        struct sasl_exchange *server = sasl_listener_begin(sasl, mechanism);
        assert(server != NULL);
        conclude(server, converse(client, server), login);
        sasl_exchange_free(client);
    }
    sasl_provider_free(provider);
}

static void try_token(const struct sasl_listener *sasl, const struct http_credentials *credentials,
                      struct http_login *login)
{
    const char *parts[] = {"n,,\1auth=Bearer ", credentials->secret, "\1\1"};
    struct buffer message = {0};
    struct buffer reply = {0};
    struct sasl_exchange *server = sasl_listener_begin(sasl, SASL_OAUTHBEARER);
    assert(server != NULL);
    server->is_over_http = credentials->is_over_http;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        buffer_append(&message, parts[i], strlen(parts[i]));
    }
    /* The only challenge of this mechanism is its error message. */
    conclude(server, server->step(server, buffer_view(&message), &reply), login);
    buffer_free(&message);
    buffer_free(&reply);
}

void http_credentials_verify(const struct sasl_listener *sasl,
                             const struct http_credentials *credentials, struct http_login *login)
{
    *login = (struct http_login){0};
    security_fail(&login->failure, "sasl.enabled.mechanisms has no mechanism for this scheme");
    if (credentials->user == NULL && http_takes_bearer(sasl)) {
        login->mechanism = SASL_OAUTHBEARER;
        try_token(sasl, credentials, login);
    }
    struct security_failure reasons = {0};
    for (int i = 0; i < PASSWORD_MECHANISMS && credentials->user != NULL && !login->is_valid; i++) {
        if (sasl->servers[password_mechanisms[i]] != NULL) {
            login->mechanism = password_mechanisms[i];
            try_password(sasl, password_mechanisms[i], credentials, login);
            security_fail(&reasons, "%s%s%s: %s", reasons.text, reasons.text[0] != '\0' ? "; " : "",
                          sasl_mechanism_name(password_mechanisms[i]), login->failure.text);
            login->failure = reasons;
        }
    }
}
