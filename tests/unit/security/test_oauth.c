/* OAUTHBEARER's messages and the claims of a token. tests/cluster/test_oauth.py has signatures. */
#include <string.h>

#include "base/log.h"
#include "security/oauth/claims.h"
#include "security/jaas.h"
#include "security/oauth/client.h"
#include "security/oauth/jwks.h"
#include "security/oauth/server.h"
#include "security/openssl.h"
#include "tests/unit/runner.h"

#define USER "unsecuredLoginStringClaim_sub=\"a,b\" "
/* {"alg":"none"} and {"sub":"a,b","exp":99999999999} */
#define TOKEN "eyJhbGciOiJub25lIn0.eyJzdWIiOiJhLGIiLCJleHAiOjk5OTk5OTk5OTk5fQ."

static struct sasl_setting unset(const struct sasl_settings *settings, const char *key)
{
    (void)settings;
    return (struct sasl_setting){key, NULL};
}

static struct sasl_provider *open_side(bool is_server, const char *options)
{
    struct sasl_settings settings = {unset, NULL, "sasl.jaas.config"};
    struct security_failure failure;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    log_set_level(LOG_OFF);
    ck_assert(jaas_parse_value(arena_format(&arena, "Module required %s;", options), &arena,
                               &settings.jaas, &failure));
    struct sasl_provider *side =
        (is_server ? oauth_server_open : oauth_client_open)(&settings, &failure);
    arena_free(&arena);
    return side;
}

/* The server's first outcome. A challenge must be `error`, and be followed by a failure. */
static enum sasl_outcome answer(const char *options, struct view message, const char *error)
{
    struct sasl_provider *server = open_side(true, options);
    struct sasl_exchange *exchange = server->begin(server, NULL);
    struct buffer output = {0};
    enum sasl_outcome outcome = exchange->step(exchange, message, &output);
    ck_assert(view_is(buffer_view(&output), error));
    output.length = 0;
    if (outcome == SASL_CONTINUE) {
        ck_assert_int_eq(exchange->step(exchange, message, &output), SASL_FAILED);
    } else if (outcome == SASL_DONE) {
        ck_assert_str_eq(exchange->user, "a,b");
        ck_assert_int_gt(exchange->term.end_ms, 0);
    }
    buffer_free(&output);
    sasl_exchange_free(exchange);
    sasl_provider_free(server);
    return outcome;
}

static enum sasl_outcome log_in(const char *client_options, const char *server_options,
                                const char *error)
{
    struct sasl_provider *client = open_side(false, client_options);
    struct sasl_exchange *exchange = client->begin(client, "host");
    struct buffer message = {0};
    ck_assert_int_eq(exchange->step(exchange, VIEW_NULL, &message), SASL_CONTINUE);
    enum sasl_outcome outcome = answer(server_options, buffer_view(&message), error);
    buffer_free(&message);
    sasl_exchange_free(exchange);
    sasl_provider_free(client);
    return outcome;
}

START_TEST(first_messages)
{
    static const char *const valid[] = {
        "n,,\1auth=Bearer " TOKEN "\1\1",
        "n,a=a=2Cb,\1host=h\1auth=bearer  " TOKEN "\1trace=1\1\1",
        "n,a=,\1auth=Bearer " TOKEN "\1\1",
    };
    static const char *const invalid[] = {
        "",
        "\1",
        "n,,\1\1",
        "n,,\1auth=Bearer " TOKEN "\1",
        "n,,\1auth=Basic " TOKEN "\1\1",
        "p=tls-unique,,\1auth=Bearer " TOKEN "\1\1",
        "n,a=admin,\1auth=Bearer " TOKEN "\1\1",
        "n,a=a,\1auth=Bearer " TOKEN "\1\1",
    };
    for (size_t i = 0; i < sizeof valid / sizeof *valid; i++) {
        ck_assert_int_eq(answer("", view_text(valid[i]), ""), SASL_DONE);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        ck_assert_int_eq(answer("", view_text(invalid[i]), ""), SASL_FAILED);
    }
    ck_assert_int_eq(answer("", view_text("n,,\1auth=Bearer " TOKEN "AAAA\1\1"),
                            "{\"status\":\"invalid_token\"}"),
                     SASL_CONTINUE);
}
END_TEST

START_TEST(unsigned_tokens_and_scopes)
{
    const char *required = "unsecuredValidatorRequiredScope=\"read write\"";
    ck_assert_int_eq(log_in(USER "unsecuredLoginExtension_trace=1", "", ""), SASL_DONE);
    ck_assert_int_eq(log_in(USER "unsecuredLoginListClaim_scope=\"|write|read\"", required, ""),
                     SASL_DONE);
    ck_assert_int_eq(log_in(USER "unsecuredLoginStringClaim_scope=\"write read\"", required, ""),
                     SASL_DONE);
    ck_assert_int_eq(log_in(USER "unsecuredLoginStringClaim_scope=read", required,
                            "{\"status\":\"insufficient_scope\"}"),
                     SASL_CONTINUE);
    ck_assert_ptr_null(open_side(false, ""));
    ck_assert_ptr_null(open_side(false, USER "unsecuredLoginExtension_auth=x"));
    ck_assert_ptr_null(open_side(false, USER "unsecuredLoginNumberClaim_n=x"));
}
END_TEST

/* At second 1000, with 30 s of skew. `reason` is null if the claims are valid. */
static void judges(const char *claims, const char *reason)
{
    const struct jwt_rules rules = {(char[]){"I"}, (char[]){"a, b"}, 30000};
    const struct claim_rules names = {{(char[]){"sub"}, (char[]){""}}, {NULL, (char[]){""}}};
    struct security_failure failure = {0};
    struct buffer text = {0};
    struct jwt jwt;
    json_t *object = json_pack("{ss ss ss si}", "sub", "u", "iss", "I", "aud", "b", "exp", 2000);
    ck_assert_int_eq(json_object_update_new(object, json_loads(claims, 0, NULL)), 0);
    jwt_write_unsecured(object, &text);
    ck_assert(jwt_parse(buffer_view(&text), &jwt, &failure));
    char *user = jwt_check_claims(&jwt, &rules, 1000000, &failure)
                     ? claim_rules_apply(&names, &jwt, &failure)
                     : NULL;
    ck_assert_pstr_eq(user, reason ? NULL : "u");
    free(user);
    ck_assert_msg(reason == NULL || strstr(failure.text, reason), "%s: %s", claims, failure.text);
    jwt_free(&jwt);
    json_decref(object);
    buffer_free(&text);
}

START_TEST(claims)
{
    judges("{\"exp\": 970.5, \"nbf\": 1030, \"iat\": 1030, \"aud\": [1, \"x\", \"a\"]}", NULL);
    judges("{\"exp\": 1e300}", NULL);
    judges("{\"exp\": 970}", "expired 30 s ago");
    judges("{\"exp\": -1e300}", "expired");
    judges("{\"exp\": \"2000\"}", "no expiration time");
    judges("{\"nbf\": 1031}", "not valid yet");
    judges("{\"iat\": 1031}", "not valid yet");
    judges("{\"iss\": [\"I\"]}", "issuer");
    judges("{\"aud\": \"a, b\"}", "audience");
    judges("{\"aud\": []}", "audience");
    judges("{\"sub\": \" \"}", "no user name");
    judges("{\"sub\": 7}", "no user name");
}
END_TEST

START_TEST(unusable_key_sets)
{
    static const char *const cases[][2] = {
        {"<html>", "not JSON"},
        {"{\"keys\": []}", "not a JWKS"},
        {"{\"keys\": [1, {\"kty\": \"oct\", \"k\": \"AAAA\"}]}", "no signature key"},
        {"{\"keys\": [{\"kty\": \"RSA\", \"n\": \"8AAB\", \"e\": \"AQAB\"}]}", "no signature key"},
        {"{\"keys\": [{\"crv\": \"P-256\", \"x\": \"AQ\", \"y\": \"AQ\"}]}", "no signature key"},
    };
    struct security_failure failure;
    ck_assert(openssl_load(&failure));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_ptr_null(jwks_parse(view_text(cases[i][0]), &failure));
        ck_assert_msg(strstr(failure.text, cases[i][1]) != NULL, "%s", failure.text);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("oauth");
    TCase *tests = tcase_create("all");
    tcase_add_test(tests, first_messages);
    tcase_add_test(tests, unsigned_tokens_and_scopes);
    tcase_add_test(tests, claims);
    tcase_add_test(tests, unusable_key_sets);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
