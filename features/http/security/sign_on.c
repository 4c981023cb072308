/* The page keeps the state and the tokens; the client's secret stays here. A token is validated
 * before the page gets it, so that the user sees the reason for a rejection. */
#include "features/http/security/sign_on.h"

#include <event2/buffer.h>
#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "features/http/connections.h"
#include "features/http/security/verify.h"
#include "broker/security/audit.h"
#include "io/clock.h"
#include "security/oauth/oidc.h"
#include "security/oauth/server.h"

#define PREFIX "/sign-on"

enum { BODY_MAX_BYTES = 64 * 1024, TOKEN_MAX_BYTES = HTTP_MAX_HEAD_BYTES - HTTP_MAX_HEADER_BYTES };

struct step {
    struct http_api_call *call;
    const struct oidc *oidc;
    const json_t *body;
    struct oidc_call provider;
    int status; /* of a failure */
    struct http_login login;
};

static const struct oidc *oidc_of(const struct sasl_listener *sasl)
{
    return sasl != NULL ? oauth_server_oidc(sasl->servers[SASL_OAUTHBEARER]) : NULL;
}

bool sign_on_is_offered(const struct sasl_listener *sasl)
{
    return oidc_of(sasl) != NULL;
}

bool sign_on_is_path(struct evhttp_request *request)
{
    if (http_service_of(request) != HTTP_SERVICE_API) {
        return false;
    }
    const char *path = http_service_path(request);
    return strcmp(path, PREFIX) == 0 || strncmp(path, PREFIX "/", strlen(PREFIX "/")) == 0;
}

bool sign_on_check(const struct config *config, const struct sasl_listener *sasl)
{
    static const enum config_key others[] = {
        CONFIG_OTTLA_HTTP_OIDC_CLIENT_SECRET, CONFIG_OTTLA_HTTP_OIDC_DISCOVERY_URL,
        CONFIG_OTTLA_HTTP_OIDC_PARAMETERS, CONFIG_OTTLA_HTTP_OIDC_SCOPES,
        CONFIG_OTTLA_HTTP_OIDC_TOKEN};
    bool is_wanted = config_text(config, CONFIG_OTTLA_HTTP_OIDC_CLIENT_ID).length > 0;
    for (size_t i = 0; !is_wanted && i < sizeof others / sizeof *others; i++) {
        if (config_origin(config, others[i]) != CONFIG_ORIGIN_DEFAULT) {
            log_warn("config", "%s has no effect without ottla.http.oidc.client.id.",
                     config_keys[others[i]].name);
        }
    }
    if (is_wanted && !sign_on_is_offered(sasl)) {
        log_error("config", "ottla.http.oidc.client.id needs OAUTHBEARER on the listener of "
                            "ottla.http.listener.name, with sasl.oauthbearer.jwks.endpoint.url and "
                            "sasl.oauthbearer.expected.issuer.");
        return false;
    }
    return true;
}

void sign_on_respond_off(struct evhttp_request *request)
{
    if (strcmp(http_service_path(request), PREFIX) != 0) {
        http_respond_error(request, HTTP_NOTFOUND, "ottla.http.oidc.client.id is not set.");
        return;
    }
    evbuffer_add_printf(evhttp_request_get_output_buffer(request), "{\"is_offered\":false}\n");
    http_respond(request, HTTP_OK, "application/json");
}

/* Null, with a failure, if the body lacks it. */
static const char *field(struct step *step, const char *name)
{
    const char *value = json_string_value(json_object_get(step->body, name));
    if (value == NULL) {
        step->status = HTTP_BADREQUEST;
        security_fail(&step->provider.failure, "the body has no text in \"%s\"", name);
    }
    return value;
}

/* The Host header has been checked. The scheme may be that of a proxy. */
static const char *redirect_of(struct step *step)
{
    const char *url = field(step, "redirect_uri");
    const char *host = strstr(step->call->origin, "://");
    if (url == NULL) {
        return NULL;
    }
    const char *rest = strstr(url, "://");
    if ((strncmp(url, "http://", strlen("http://")) == 0 || http_tls_is_https(url)) &&
        strncasecmp(rest, host, strlen(host)) == 0 && rest[strlen(host)] == '/') {
        return url;
    }
    step->status = HTTP_BADREQUEST;
    security_fail(
        &step->provider.failure,
        "the page's URL has another host than the Host header; a proxy must pass that on");
    return NULL;
}

static json_t *start(struct step *step)
{
    const char *redirect = redirect_of(step);
    bool prompts = json_is_true(json_object_get(step->body, "prompts"));
    return redirect != NULL ? oidc_start(step->oidc, redirect, prompts, &step->provider) : NULL;
}

/* Takes the tokens, which may be null. */
static json_t *validated(struct step *step, json_t *tokens)
{
    const char *token = json_string_value(json_object_get(tokens, "token"));
    if (token == NULL) {
        return NULL;
    }
    http_credentials_verify(step->call->service,
                            &(struct http_credentials){.secret = token, .is_over_http = true},
                            &step->login);
    if (step->login.is_valid && strlen(token) <= TOKEN_MAX_BYTES) {
        json_object_set_new(tokens, "expires_in_ms",
                            json_integer(step->login.term.end_ms - clock_wall_ms()));
        return tokens;
    }
    security_fail(&step->provider.failure, "%s",
                  step->login.is_valid ? "the token has more than 48 KiB"
                                       : step->login.failure.text);
    json_decref(tokens);
    return NULL;
}

static json_t *redeem(struct step *step)
{
    const struct oidc_code code = {field(step, "code"), redirect_of(step), field(step, "verifier"),
                                   field(step, "nonce")};
    if (step->status == HTTP_BADREQUEST) {
        return NULL;
    }
    json_t *tokens = validated(step, oidc_redeem(step->oidc, &code, &step->provider));
    const char *address = (const char *)step->call->principal.address.data;
    const char *failure = tokens == NULL ? step->provider.failure.text : NULL;
    audit_login(&(struct audit_login){VIEW_LITERAL("HTTP"), address, "OIDC",
                                      view_text(step->login.user), failure});
    if (failure != NULL) {
        log_event(LOG_EVENT_LOGIN, "http", "The sign-in from %s failed: %s.", address, failure);
    }
    return tokens;
}

static json_t *refresh(struct step *step)
{
    const char *token = field(step, "refresh_token");
    return token != NULL ? validated(step, oidc_refresh(step->oidc, token, &step->provider)) : NULL;
}

static json_t *revoke_token(struct step *step)
{
    const char *token = field(step, "refresh_token");
    return token != NULL && oidc_revoke(step->oidc, token, &step->provider) ? json_object() : NULL;
}

static json_t *run(struct step *step)
{
    static const struct {
        const char *path;
        json_t *(*run)(struct step *step);
    } steps[] = {{PREFIX "/start", start},
                 {PREFIX "/code", redeem},
                 {PREFIX "/refresh", refresh},
                 {PREFIX "/revoke", revoke_token}};
    const struct http_api_call *call = step->call;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        if (strcmp(call->path, steps[i].path) == 0 && strcmp(call->method, "POST") == 0) {
            return steps[i].run(step);
        }
    }
    step->status = HTTP_NOTFOUND;
    security_fail(&step->provider.failure, "no such step of the sign-in");
    return NULL;
}

/* A reason may quote a claim that was cut within a character. */
static json_t *error_of(struct step *step)
{
    char *text = step->provider.failure.text;
    json_t *message = json_string(text);
    for (char *at = text; message == NULL && *at != '\0'; at++) {
        *at = (char)((uint8_t)*at < 0x80 ? *at : '?');
    }
    bool is_unavailable = step->provider.is_unavailable;
    step->call->status = is_unavailable ? HTTP_SERVUNAVAIL : step->status;
    return json_pack("{s{ssso}}", "error", "code",
                     is_unavailable ? "PROVIDER_UNAVAILABLE" : "SIGN_ON_FAILED", "message",
                     message != NULL ? message : json_string(text));
}

static void respond(struct http_api_call *call, json_t *result)
{
    char *text = json_dumps(result, JSON_COMPACT);
    call->content_type = "application/json";
    buffer_append(&call->response, text, strlen(text));
    free(text);
    json_decref(result);
}

static void handle(struct http_api_call *call)
{
    json_t *body = call->body.length <= BODY_MAX_BYTES
                       ? json_loadb((const char *)call->body.data, call->body.length, 0, NULL)
                       : NULL;
    struct step step = {call, oidc_of(call->service), body, {&call->is_abandoned}, HTTP_FORBIDDEN};
    json_t *result = run(&step);
    call->status = HTTP_OK;
    respond(call, result != NULL ? result : error_of(&step));
    http_login_free(&step.login);
    json_decref(body);
}

/* The form must appear while all threads wait for the provider. */
static enum http_shortcut try_shortcut(struct http_api_call *call)
{
    if (strcmp(call->path, PREFIX) != 0) {
        return SHORTCUT_NONE;
    }
    call->status = HTTP_OK;
    respond(call, json_pack("{sb}", "is_offered", true));
    return SHORTCUT_TAKEN;
}

const struct http_api sign_on_api = {.handle = handle, .try_shortcut = try_shortcut};
