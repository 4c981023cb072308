/* OAUTHBEARER's first message, JWTs, key sets, and Kerberos name rules. The input is used as each
 * of them, and also as the claims of a token, which base64 would hide from the fuzzer. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "security/kerberos/rules.h"
#include "security/oauth/jwks.h"
#include "security/oauth/server.h"
#include "security/openssl.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct sasl_setting find(const struct sasl_settings *settings, const char *key)
{
    (void)settings;
    return (struct sasl_setting){key, strcmp(key, "ottla.oauth.groups.claim") == 0 ? "a.b" : NULL};
}

static void serve(struct view message)
{
    struct security_failure failure;
    struct buffer output = {0};
    struct sasl_provider *server =
        oauth_server_open(&(struct sasl_settings){find, NULL, "JAAS"}, &failure);
    struct sasl_exchange *exchange = server->begin(server, NULL);
    bool is_done = exchange->step(exchange, message, &output) == SASL_DONE;
    assert(is_done ? strlen(exchange->user) <= SASL_USER_MAX_BYTES
                   : exchange->failure.text[0] != '\0');
    assert(exchange->groups == NULL || strlen(exchange->groups) <= SASL_GROUPS_MAX_BYTES);
    buffer_free(&output);
    sasl_exchange_free(exchange);
    sasl_provider_free(server);
}

static void serve_claims(struct view text)
{
    json_t *claims = json_loadb((const char *)text.data, text.length, 0, NULL);
    struct buffer message = {0};
    if (claims != NULL) {
        buffer_append(&message, "n,,\1auth=Bearer ", strlen("n,,\1auth=Bearer "));
        jwt_write_unsecured(claims, &message);
        buffer_append(&message, "\1\1", 2);
        serve(buffer_view(&message));
    }
    json_decref(claims);
    buffer_free(&message);
}

/* The key set's own text is the signature. */
static void verify(struct view text)
{
    static const char *const algorithms[] = {"RS256", "PS512", "ES256", "ES512", "EdDSA", "none"};
    struct security_failure failure;
    struct jwks *keys = jwks_parse(text, &failure);
    for (size_t i = 0; keys != NULL && i < sizeof algorithms / sizeof *algorithms; i++) {
        const struct jwt jwt = {.algorithm = algorithms[i],
                                .signed_text = text,
                                .signature = {text.data, text.length < 64 ? text.length : 64}};
        assert(jwks_verify(keys, &jwt, &failure) != JWKS_VALID);
    }
    jwks_free(keys);
}

static void map(struct view text, struct view principal)
{
    struct security_failure failure;
    struct kerberos_rules *rules = kerberos_rules_new(text, "R", &failure);
    char *user = rules != NULL ? kerberos_rules_apply(rules, principal) : NULL;
    assert(user == NULL || (user[0] != '\0' && strpbrk(user, "/@") == NULL));
    free(user);
    kerberos_rules_free(rules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct view bytes = size > 0 ? (struct view){data, size} : VIEW_EMPTY;
    struct security_failure failure;
    log_set_level(LOG_OFF);
    assert(openssl_load(&failure));
    serve(bytes);
    serve_claims(bytes);
    verify(bytes);
    map(bytes, VIEW_LITERAL("alice@R"));
    map(bytes, VIEW_LITERAL("kafka/host.example@OTHER"));
    map(VIEW_LITERAL("RULE:[2:$1$2$0](a.*)s/(.)b/$1$1/g/U,DEFAULT"), bytes);
    return 0;
}
