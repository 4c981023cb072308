/* Each step reads the discovery document again, because steps are minutes apart. An ID token comes
 * straight from the provider, so only its claims are checked (OpenID Connect Core, 3.1.3.7). */
#include "security/oauth/oidc.h"

#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "io/clock.h"
#include "io/random.h"
#include "security/openssl.h"
#include "security/scram.h"
#include "security/setting.h"

enum { SECRET_BYTES = 32, KEY_BYTES = 64 };
enum { DEVICE_INTERVAL_S = 5, DEVICE_MAX_INTERVAL_S = 60, DEVICE_MAX_S = 1800 };

struct oidc {
    struct oauth_endpoint discovery;
    char *issuer;
    char *client_id;
    char *secret; /* null: a public client */
    char *scopes;
    char *parameters; /* "name=value,..."; null: none */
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

static bool open_discovery(struct oidc *oidc, struct sasl_setting url, const char *issuer_key,
                           const struct sasl_settings *settings, struct security_failure *failure)
{
    struct buffer text = {0};
    if (url.value == NULL) {
        size_t length = strlen(oidc->issuer);
        buffer_append(&text, oidc->issuer, length - (oidc->issuer[length - 1] == '/'));
        buffer_append(&text, OAUTH_DISCOVERY_PATH, sizeof OAUTH_DISCOVERY_PATH);
        url = (struct sasl_setting){issuer_key, (const char *)text.data};
    }
    bool is_open = oauth_endpoint_open(&oidc->discovery, url, "sasl.login.retry.backoff.ms",
                                       "sasl.login.retry.backoff.max.ms", settings, failure);
    buffer_free(&text);
    return is_open && (oidc->discovery.path == NULL ||
                       security_fail(failure, "%s must not be a file: URL", url.name));
}

/* The flow's own parameters protect it. */
static bool check_parameters(struct sasl_setting setting, struct security_failure *failure)
{
    static const char *const own[] = {"response_type", "response_mode",  "client_id",
                                      "redirect_uri",  "scope",          "state",
                                      "nonce",         "code_challenge", "code_challenge_method"};
    struct view rest = view_text(setting.value);
    struct view name;
    struct view value;
    while (setting_take_pair(&rest, &name, &value)) {
        for (size_t i = 0; i < sizeof own / sizeof *own; i++) {
            if (view_is(name, own[i])) {
                return security_fail(failure, "%s must not set %s", setting.name, own[i]);
            }
        }
    }
    return setting_check_pairs(setting, failure);
}

struct oidc *oidc_open(struct sasl_setting issuer, const char *prefix,
                       const struct sasl_settings *settings, struct security_failure *failure)
{
    enum { ID, SECRET, SCOPES, TOKEN, PARAMETERS, DISCOVERY, COUNT };
    static const char *const names[COUNT] = {"client.id", "client.secret", "scopes",
                                             "token",     "parameters",    "discovery.url"};
    char keys[COUNT][KEY_BYTES];
    struct sasl_setting given[COUNT];
    for (int i = 0; i < COUNT; i++) {
        (void)snprintf(keys[i], KEY_BYTES, "%s%s", prefix, names[i]);
        given[i] = setting_of(settings, keys[i]);
    }
    struct oidc *oidc = memory_new_zero(1, sizeof *oidc);
    struct view token = view_text(given[TOKEN].value != NULL ? given[TOKEN].value : "access");
    oidc->issuer = memory_copy_text(issuer.value);
    oidc->client_id = setting_copy(given[ID], NULL);
    oidc->secret = setting_copy(given[SECRET], NULL);
    oidc->scopes = setting_copy(given[SCOPES], "openid profile");
    oidc->parameters = setting_copy(given[PARAMETERS], NULL);
    oidc->uses_id_token = view_is(token, "id");
    if (oidc->client_id == NULL) {
        security_fail(failure, "%s must be set", keys[ID]);
    } else if (!has_openid_scope(oidc->scopes)) {
        security_fail(failure, "%s must include openid", keys[SCOPES]);
    } else if (!oidc->uses_id_token && !view_is(token, "access")) {
        security_fail(failure, "%s must be access or id", keys[TOKEN]);
    } else if (check_parameters(given[PARAMETERS], failure) && openssl_load(failure) &&
               open_discovery(oidc, given[DISCOVERY], issuer.name, settings, failure)) {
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
        free(oidc->parameters);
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
        json_t *body = json_loadb((const char *)content.data, content.length, 0, NULL);
        const char *error = text_in(body, "error");
        (void)snprintf(call->error, sizeof call->error, "%s", error != NULL ? error : "");
        json_decref(body);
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

/* Returns the verifier. Null on a failure. */
static json_t *add_challenge(struct buffer *form, struct oidc_call *call)
{
    json_t *verifier = new_secret();
    uint8_t hash[SECRET_BYTES];
    if (!scram_hash(SASL_SCRAM_SHA_256, view_text(json_string_value(verifier)), hash)) {
        security_fail(&call->failure, "OpenSSL has no SHA-256");
        json_decref(verifier);
        return NULL;
    }
    json_t *challenge = encoded(hash);
    oauth_append_field(form, "code_challenge", json_string_value(challenge));
    oauth_append_field(form, "code_challenge_method", "S256");
    json_decref(challenge);
    return verifier;
}

/* The parameter `prompt` is a list, so a configured one gets `login` added. */
static void add_parameters(const struct oidc *oidc, struct buffer *url, bool prompts)
{
    struct view rest = view_text(oidc->parameters);
    struct view name;
    struct view value;
    oauth_append_pairs(url, oidc->parameters, prompts ? "prompt" : NULL);
    if (!prompts) {
        return;
    }
    oauth_append_field(url, "prompt", "login");
    while (setting_take_pair(&rest, &name, &value)) {
        if (view_is(name, "prompt") && !view_is(value, "none") && !view_is(value, "login")) {
            char *text = view_copy_text(value);
            oauth_append_encoded(url, " ");
            oauth_append_encoded(url, text);
            free(text);
        }
    }
}

static json_t *start_at(const struct oidc *oidc, const char *endpoint, const char *redirect,
                        bool prompts, struct oidc_call *call)
{
    json_t *start = json_pack("{soso}", "state", new_secret(), "nonce", new_secret());
    struct buffer url = {0};
    buffer_append(&url, endpoint, strlen(endpoint));
    if (strchr(endpoint, '?') == NULL) {
        buffer_append(&url, "?", 1);
    }
    oauth_append_field(&url, "response_type", "code");
    oauth_append_field(&url, "client_id", oidc->client_id);
    oauth_append_field(&url, "redirect_uri", redirect);
    oauth_append_field(&url, "scope", oidc->scopes);
    oauth_append_field(&url, "state", text_in(start, "state"));
    oauth_append_field(&url, "nonce", text_in(start, "nonce"));
    if (json_object_set_new(start, "verifier", add_challenge(&url, call)) == 0) {
        add_parameters(oidc, &url, prompts);
        json_object_set_new(start, "url", json_stringn((const char *)url.data, url.length));
    } else {
        json_decref(start);
        start = NULL;
    }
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

/* Sends the form as this client to the endpoint of that name, and frees it. A secret goes into the
 * form unless `uses_basic`. */
static json_t *post(const struct oidc *oidc, const json_t *document, const char *name,
                    bool uses_basic, struct buffer *form, struct oidc_call *call)
{
    const char *url = document != NULL
                          ? oauth_discovered_url(&oidc->discovery, document, name, &call->failure)
                          : NULL;
    struct buffer login = {0};
    /* Okta takes a client id beside Basic for a second credential. */
    if (oidc->secret != NULL && uses_basic) {
        oauth_append_encoded(&login, oidc->client_id);
        buffer_append(&login, ":", 1);
        oauth_append_encoded(&login, oidc->secret);
        buffer_append(&login, "", 1);
    } else {
        oauth_append_field(form, "client_id", oidc->client_id);
    }
    if (oidc->secret != NULL && login.length == 0) {
        oauth_append_field(form, "client_secret", oidc->secret);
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

/* `nonce` is null without a redirect. */
static json_t *get_tokens(const struct oidc *oidc, struct buffer *form, const char *nonce,
                          struct oidc_call *call)
{
    const char *name = oidc->uses_id_token ? "id_token" : "access_token";
    json_t *document = discover(oidc, call);
    json_t *response = post(oidc, document, "token_endpoint", takes_basic(document), form, call);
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
    oauth_append_field(&form, "grant_type", "authorization_code");
    oauth_append_field(&form, "code", code->code);
    oauth_append_field(&form, "redirect_uri", code->redirect);
    oauth_append_field(&form, "code_verifier", code->verifier);
    return get_tokens(oidc, &form, code->nonce, call);
}

static json_t *refresh(const struct oidc *oidc, const char *refresh_token, bool has_scope,
                       struct oidc_call *call)
{
    struct buffer form = {0};
    oauth_append_field(&form, "grant_type", "refresh_token");
    oauth_append_field(&form, "refresh_token", refresh_token);
    if (has_scope) {
        oauth_append_field(&form, "scope", oidc->scopes);
    }
    return get_tokens(oidc, &form, NULL, call);
}

/* Without `scope` a refresh keeps what was granted, which may be less than was asked for (RFC 6749,
 * section 6). Entra ID rejects that form for an application's own scope, with AADSTS90009. */
json_t *oidc_refresh(const struct oidc *oidc, const char *refresh_token, struct oidc_call *call)
{
    json_t *tokens = refresh(oidc, refresh_token, false, call);
    if (tokens == NULL && !call->is_unavailable && call->error[0] != '\0') {
        *call = (struct oidc_call){call->is_cancelled};
        tokens = refresh(oidc, refresh_token, true, call);
    }
    return tokens;
}

static int64_t seconds_in(const json_t *response, const char *name, int64_t otherwise, int64_t max)
{
    int64_t seconds = json_integer_value(json_object_get(response, name));
    return min_i64(seconds > 0 ? seconds : otherwise, max);
}

/* Returns the provider's response with the `verifier` added, or null. */
static json_t *ask_for_device(const struct oidc *oidc, const json_t *document, bool uses_basic,
                              struct oidc_call *call)
{
    struct buffer form = {0};
    oauth_append_field(&form, "scope", oidc->scopes);
    oauth_append_pairs(&form, oidc->parameters, NULL);
    json_t *verifier = add_challenge(&form, call);
    json_t *response = post(oidc, verifier != NULL ? document : NULL,
                            "device_authorization_endpoint", uses_basic, &form, call);
    json_object_set_new(response, "verifier", verifier);
    return response;
}

/* Dex and Google read the client only from the form here, although they offer Basic, and Dex fails
 * only when the person confirms. So the form comes first. */
bool oidc_start_device(const struct oidc *oidc, struct oidc_device *device, struct oidc_call *call)
{
    /* Google has a name of its own. */
    static const char *const urls[] = {"verification_uri_complete", "verification_uri",
                                       "verification_url"};
    json_t *document = discover(oidc, call);
    json_t *response = ask_for_device(oidc, document, false, call);
    bool is_rejected = document != NULL && response == NULL && !call->is_unavailable;
    if (is_rejected && oidc->secret != NULL && takes_basic(document)) {
        *call = (struct oidc_call){call->is_cancelled};
        response = ask_for_device(oidc, document, true, call);
    }
    json_decref(document);
    *device = (struct oidc_device){
        .user_code = text_in(response, "user_code"),
        .interval_ms =
            (int)seconds_in(response, "interval", DEVICE_INTERVAL_S, DEVICE_MAX_INTERVAL_S) * 1000,
        .is_pending = true,
        .end_ms = clock_monotonic_ms() +
                  (uint64_t)seconds_in(response, "expires_in", DEVICE_MAX_S, DEVICE_MAX_S) * 1000,
        .response = response};
    for (size_t i = 0; i < sizeof urls / sizeof *urls && device->url == NULL; i++) {
        device->url = text_in(response, urls[i]);
    }
    if (device->url != NULL && device->user_code != NULL &&
        text_in(response, "device_code") != NULL) {
        return true;
    }
    if (response != NULL) {
        security_fail(&call->failure, "the provider sent no device code");
    }
    json_decref(response);
    return false;
}

void oidc_device_free(struct oidc_device *device)
{
    json_decref(device->response);
}

json_t *oidc_poll_device(const struct oidc *oidc, struct oidc_device *device,
                         struct oidc_call *call)
{
    struct buffer form = {0};
    oauth_append_field(&form, "grant_type", "urn:ietf:params:oauth:grant-type:device_code");
    oauth_append_field(&form, "device_code", text_in(device->response, "device_code"));
    oauth_append_field(&form, "code_verifier", text_in(device->response, "verifier"));
    *call = (struct oidc_call){call->is_cancelled};
    json_t *tokens = get_tokens(oidc, &form, NULL, call);
    bool slows_down = strcmp(call->error, "slow_down") == 0 || call->is_unavailable;
    if (slows_down) {
        device->interval_ms = (int)min_i64(device->interval_ms + DEVICE_INTERVAL_S * 1000,
                                           DEVICE_MAX_INTERVAL_S * 1000L);
    }
    device->is_pending = slows_down || strcmp(call->error, "authorization_pending") == 0;
    if (device->is_pending && clock_monotonic_ms() >= device->end_ms) {
        device->is_pending = false;
        security_fail(&call->failure, "the code has expired");
    }
    return tokens;
}

bool oidc_revoke(const struct oidc *oidc, const char *refresh_token, struct oidc_call *call)
{
    json_t *document = discover(oidc, call);
    bool is_done = document != NULL;
    if (text_in(document, "revocation_endpoint") != NULL) {
        struct buffer form = {0};
        oauth_append_field(&form, "token", refresh_token);
        oauth_append_field(&form, "token_type_hint", "refresh_token");
        json_t *response =
            post(oidc, document, "revocation_endpoint", takes_basic(document), &form, call);
        is_done = response != NULL;
        json_decref(response);
    }
    json_decref(document);
    return is_done;
}
