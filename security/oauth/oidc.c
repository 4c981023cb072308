/* Each step reads the discovery document again, because steps are minutes apart. An ID token comes
 * straight from the provider, so only its claims are checked (OpenID Connect Core, 3.1.3.7). */
#include "security/oauth/oidc.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "io/random.h"
#include "security/openssl.h"
#include "security/scram.h"
#include "security/setting.h"

enum { SECRET_BYTES = 32 };

struct oidc {
    struct oauth_endpoint discovery;
    char *issuer;
    char *client_id;
    char *secret; /* null: a public client */
    char *scopes;
    bool uses_id_token;
};

static bool has_openid_scope(const char *scopes)
{
    struct view rest = view_text(scopes);
    struct view scope;
    bool has = false;
    while (!has && setting_take_item(&rest, ' ', &scope)) {
        has = view_is(scope, "openid");
    }
    return has;
}

static bool open_discovery(struct oidc *oidc, const struct sasl_settings *settings,
                           struct security_failure *failure)
{
    struct sasl_setting url = setting_of(settings, "ottla.http.oidc.discovery.url");
    struct buffer text = {0};
    if (url.value == NULL) {
        size_t length = strlen(oidc->issuer);
        buffer_append(&text, oidc->issuer, length - (oidc->issuer[length - 1] == '/'));
        buffer_append(&text, OAUTH_DISCOVERY_PATH, sizeof OAUTH_DISCOVERY_PATH);
        url = (struct sasl_setting){"sasl.oauthbearer.expected.issuer", (const char *)text.data};
    }
    bool is_open = oauth_endpoint_open(&oidc->discovery, url, "sasl.login.retry.backoff.ms",
                                       "sasl.login.retry.backoff.max.ms", settings, failure);
    buffer_free(&text);
    return is_open && (oidc->discovery.path == NULL ||
                       security_fail(failure, "%s must not be a file: URL", url.name));
}

struct oidc *oidc_open(const char *issuer, const struct sasl_settings *settings,
                       struct security_failure *failure)
{
    struct oidc *oidc = memory_new_zero(1, sizeof *oidc);
    oidc->issuer = memory_copy_text(issuer);
    oidc->client_id = setting_copy(setting_of(settings, "ottla.http.oidc.client.id"), NULL);
    oidc->secret = setting_copy(setting_of(settings, "ottla.http.oidc.client.secret"), NULL);
    oidc->scopes = setting_copy(setting_of(settings, "ottla.http.oidc.scopes"), "openid profile");
    oidc->uses_id_token =
        view_is(view_text(setting_of(settings, "ottla.http.oidc.token").value), "id");
    if ((has_openid_scope(oidc->scopes) ||
         security_fail(failure, "ottla.http.oidc.scopes must include openid")) &&
        openssl_load(failure) && open_discovery(oidc, settings, failure)) {
        return oidc;
    }
    oidc_free(oidc);
    return NULL;
}

void oidc_free(struct oidc *oidc)
{
    if (oidc != NULL) {
        oauth_endpoint_free(&oidc->discovery);
        free(oidc->issuer);
        free(oidc->client_id);
        free(oidc->secret);
        free(oidc->scopes);
        free(oidc);
    }
}

bool oidc_takes_id_token(const struct oidc *oidc, const struct jwt *jwt)
{
    return oidc != NULL && oidc->uses_id_token &&
           jwt_claim_has(jwt, "aud", view_text(oidc->client_id));
}

static const char *text_in(const json_t *object, const char *name)
{
    return json_string_value(json_object_get(object, name));
}

/* A response that is no JSON object reads as an empty one. Null on a failure. */
static json_t *ask(const struct oidc *oidc, const char *url, const struct oauth_form *form,
                   struct oidc_call *call)
{
    struct oauth_request request = {url, form, call->is_cancelled};
    struct buffer content = {0};
    json_t *response = NULL;
    if (oauth_endpoint_request(&oidc->discovery, &request, &content, &call->failure)) {
        response = json_loadb((const char *)content.data, content.length, 0, NULL);
        response = response != NULL ? response : json_object();
    } else {
        call->is_unavailable = request.is_retriable;
        security_fail(&call->failure, "%s: %s",
                      form != NULL ? "the provider's token endpoint"
                                   : "the provider's discovery document",
                      call->failure.text);
    }
    buffer_free(&content);
    return response;
}

static json_t *discover(const struct oidc *oidc, struct oidc_call *call)
{
    json_t *document = ask(oidc, oidc->discovery.url, NULL, call);
    const char *issuer = text_in(document, "issuer");
    if (document != NULL && !view_is(view_text(issuer), oidc->issuer)) {
        security_fail(&call->failure, "the provider's issuer is '%.200s', not '%.200s'",
                      issuer != NULL ? issuer : "", oidc->issuer);
        json_decref(document);
        return NULL;
    }
    return document;
}

static void add_field(struct buffer *form, const char *name, const char *value)
{
    if (form->length > 0 && form->data[form->length - 1] != '?') {
        buffer_append(form, "&", 1);
    }
    buffer_append(form, name, strlen(name));
    buffer_append(form, "=", 1);
    oauth_append_encoded(form, value);
}

static json_t *encoded(const uint8_t bytes[SECRET_BYTES])
{
    struct buffer text = {0};
    jwt_encode_base64((struct view){bytes, SECRET_BYTES}, &text);
    json_t *string = json_stringn((const char *)text.data, text.length);
    buffer_free(&text);
    return string;
}

static json_t *new_secret(void)
{
    uint8_t bytes[SECRET_BYTES];
    random_fill(bytes, sizeof bytes);
    return encoded(bytes);
}

static json_t *start_at(const struct oidc *oidc, const char *endpoint, const char *redirect,
                        bool prompts, struct oidc_call *call)
{
    json_t *start = json_pack("{sososo}", "state", new_secret(), "verifier", new_secret(), "nonce",
                              new_secret());
    uint8_t hash[SECRET_BYTES];
    if (!scram_hash(SASL_SCRAM_SHA_256, view_text(text_in(start, "verifier")), hash)) {
        security_fail(&call->failure, "OpenSSL has no SHA-256");
        json_decref(start);
        return NULL;
    }
    json_t *challenge = encoded(hash);
    struct buffer url = {0};
    buffer_append(&url, endpoint, strlen(endpoint));
    if (strchr(endpoint, '?') == NULL) {
        buffer_append(&url, "?", 1);
    }
    add_field(&url, "response_type", "code");
    add_field(&url, "client_id", oidc->client_id);
    add_field(&url, "redirect_uri", redirect);
    add_field(&url, "scope", oidc->scopes);
    add_field(&url, "state", text_in(start, "state"));
    add_field(&url, "nonce", text_in(start, "nonce"));
    add_field(&url, "code_challenge", json_string_value(challenge));
    add_field(&url, "code_challenge_method", "S256");
    if (prompts) {
        add_field(&url, "prompt", "login");
    }
    json_object_set_new(start, "url", json_stringn((const char *)url.data, url.length));
    json_decref(challenge);
    buffer_free(&url);
    return start;
}

json_t *oidc_start(const struct oidc *oidc, const char *redirect, bool prompts,
                   struct oidc_call *call)
{
    json_t *document = discover(oidc, call);
    const char *endpoint = document != NULL
                               ? oauth_discovered_url(&oidc->discovery, document,
                                                      "authorization_endpoint", &call->failure)
                               : NULL;
    json_t *start = endpoint != NULL ? start_at(oidc, endpoint, redirect, prompts, call) : NULL;
    json_decref(document);
    return start;
}

static bool takes_basic(const json_t *document)
{
    const json_t *methods = json_object_get(document, "token_endpoint_auth_methods_supported");
    bool takes = methods == NULL;
    for (size_t i = 0; i < json_array_size(methods); i++) {
        takes |= view_is(view_text(json_string_value(json_array_get(methods, i))),
                         "client_secret_basic");
    }
    return takes;
}

/* Sends the form as this client to the endpoint of that name, and frees it. */
static json_t *post(const struct oidc *oidc, const json_t *document, const char *name,
                    struct buffer *form, struct oidc_call *call)
{
    const char *url = document != NULL
                          ? oauth_discovered_url(&oidc->discovery, document, name, &call->failure)
                          : NULL;
    struct buffer login = {0};
    add_field(form, "client_id", oidc->client_id);
    if (oidc->secret != NULL && takes_basic(document)) {
        oauth_append_encoded(&login, oidc->client_id);
        buffer_append(&login, ":", 1);
        oauth_append_encoded(&login, oidc->secret);
        buffer_append(&login, "", 1);
    } else if (oidc->secret != NULL) {
        add_field(form, "client_secret", oidc->secret);
    }
    const struct oauth_form request = {(const char *)login.data, buffer_view(form)};
    json_t *response = url != NULL ? ask(oidc, url, &request, call) : NULL;
    buffer_free(&login);
    buffer_free(form);
    return response;
}

static bool check_id_token(const struct oidc *oidc, const char *token, const char *nonce,
                           struct security_failure *failure)
{
    if (token == NULL) {
        return security_fail(failure, "the provider sent no ID token");
    }
    struct jwt jwt;
    bool is_valid = jwt_parse(view_text(token), &jwt, failure) &&
                    ((jwt_claim_has(&jwt, "iss", view_text(oidc->issuer)) &&
                      jwt_claim_has(&jwt, "aud", view_text(oidc->client_id)) &&
                      jwt_claim_has(&jwt, "nonce", view_text(nonce))) ||
                     security_fail(failure, "the ID token has another issuer, audience or nonce"));
    jwt_free(&jwt);
    return is_valid;
}

/* `nonce` is null for a refresh. */
static json_t *get_tokens(const struct oidc *oidc, struct buffer *form, const char *nonce,
                          struct oidc_call *call)
{
    const char *name = oidc->uses_id_token ? "id_token" : "access_token";
    json_t *document = discover(oidc, call);
    json_t *response = post(oidc, document, "token_endpoint", form, call);
    json_t *tokens = NULL;
    if (response != NULL && text_in(response, name) == NULL) {
        security_fail(&call->failure, "the provider sent no %s", name);
    } else if (response != NULL &&
               (nonce == NULL ||
                check_id_token(oidc, text_in(response, "id_token"), nonce, &call->failure))) {
        tokens = json_pack("{ssss?}", "token", text_in(response, name), "refresh_token",
                           text_in(response, "refresh_token"));
    }
    json_decref(response);
    json_decref(document);
    return tokens;
}

json_t *oidc_redeem(const struct oidc *oidc, const struct oidc_code *code, struct oidc_call *call)
{
    struct buffer form = {0};
    add_field(&form, "grant_type", "authorization_code");
    add_field(&form, "code", code->code);
    add_field(&form, "redirect_uri", code->redirect);
    add_field(&form, "code_verifier", code->verifier);
    return get_tokens(oidc, &form, code->nonce, call);
}

json_t *oidc_refresh(const struct oidc *oidc, const char *refresh_token, struct oidc_call *call)
{
    struct buffer form = {0};
    add_field(&form, "grant_type", "refresh_token");
    add_field(&form, "refresh_token", refresh_token);
    return get_tokens(oidc, &form, NULL, call);
}

bool oidc_revoke(const struct oidc *oidc, const char *refresh_token, struct oidc_call *call)
{
    json_t *document = discover(oidc, call);
    bool is_done = document != NULL;
    if (text_in(document, "revocation_endpoint") != NULL) {
        struct buffer form = {0};
        add_field(&form, "token", refresh_token);
        add_field(&form, "token_type_hint", "refresh_token");
        json_t *response = post(oidc, document, "revocation_endpoint", &form, call);
        is_done = response != NULL;
        json_decref(response);
    }
    json_decref(document);
    return is_done;
}
