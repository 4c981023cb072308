/* Every request logs in on its own, so a removed user or ACL takes effect at once. Only failures
 * are audited, because a scraper logs in every few seconds. */
#include "features/http/security/gate.h"

#include <assert.h>
#include <event2/http.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/authorizer/authorizer.h"
#include "broker/config/endpoint.h"
#include "features/http/api/exposure.h"
#include "features/http/redpanda.h"
#include "features/http/response.h"
#include "features/http/security/login_queue.h"
#include "features/http/security/sign_on.h"
#include "broker/net/clients/failures.h"
#include "broker/node.h"
#include "broker/security/audit.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "security/tls_stream.h"

struct http_gate {
    struct broker *broker;
    struct listener_security security; /* all zero: open */
    struct listener_security api;      /* the same, but it may have a login where that has none */
    bool opens_names; /* the stack has asked for metrics with no more than `security` */
    struct http_connections *connections;
    struct login_queue *logins; /* null without SASL */
    http_admitted_handler *admitted;
    void *context;
};

static enum status read_security(struct broker *broker, struct http_gate *gate)
{
    struct view name = config_text(broker->config, CONFIG_OTTLA_HTTP_LISTENER_NAME);
    struct listener listener = {0};
    struct view why = VIEW_NULL;
    assert(broker->security != NULL);
    if (listener_of_name(broker->config, name, &broker->arena, &listener, &why) != STATUS_OK) {
        log_error("config", "ottla.http.listener.name: %.*s.", VIEW_PRINT(why));
        return STATUS_INVALID;
    }
    if (listener.protocol == SECURITY_PLAINTEXT) {
        log_warn("http", "ottla.http.listener.name=%.*s is PLAINTEXT: HTTP has no TLS or login.",
                 VIEW_PRINT(name));
        return STATUS_OK;
    }
    const struct listener_security *security = node_security_add_http(broker->security, &listener);
    if (security == NULL) {
        return STATUS_INVALID;
    }
    gate->api = gate->security = *security;
    if (security->sasl != NULL && !http_takes_basic(security->sasl) &&
        !http_takes_bearer(security->sasl)) {
        log_error("config",
                  "ottla.http.listener.name=%.*s: an HTTP login needs PLAIN, SCRAM or OAUTHBEARER "
                  "in sasl.enabled.mechanisms.",
                  VIEW_PRINT(name));
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

/* A port of `redpanda start` may have a listener name of its own. As in Redpanda, its login does
 * not cover the metrics. */
static enum status read_port_security(struct broker *broker, struct view address,
                                      struct http_gate *gate)
{
    struct listener listener;
    struct view unused;
    uint16_t port = 0;
    (void)host_port_parse(address, &unused, &port);
    struct view name = arena_format(&broker->arena, REDPANDA_LISTENER_PREFIX "%u", port);
    if (listener_of_name(broker->config, name, &broker->arena, &listener, &unused) != STATUS_OK ||
        listener.protocol == SECURITY_PLAINTEXT) {
        return STATUS_OK;
    }
    const struct listener_security *security = node_security_add_http(broker->security, &listener);
    if (security == NULL) {
        return STATUS_INVALID;
    }
    gate->api = gate->security = *security;
    gate->security.sasl = NULL;
    return STATUS_OK;
}

enum status http_gate_open(struct broker *broker, struct view address,
                           const struct http_gate *first, struct http_gate **gate)
{
    *gate = memory_new_zero(1, sizeof **gate);
    (*gate)->broker = broker;
    enum status status = STATUS_OK;
    (*gate)->opens_names = config_text(broker->config, CONFIG_OTTLA_HTTP_LISTENER_NAME).length > 0;
    if (!(*gate)->opens_names) {
        status = read_port_security(broker, address, *gate);
    } else if (first != NULL) {
        (*gate)->api = (*gate)->security = first->security;
    } else {
        status = read_security(broker, *gate);
    }
    (*gate)->api = exposure_api_security(broker, address, &(*gate)->api);
    return status;
}

const struct listener_security *http_gate_security(const struct http_gate *gate)
{
    return &gate->api;
}

const struct listener_security *http_gate_metrics_security(const struct http_gate *gate)
{
    return &gate->security;
}

void http_gate_open_names(struct http_gate *gate)
{
    gate->opens_names = true;
}

static const char *authorization_of(struct evhttp_request *request)
{
    return evhttp_find_header(evhttp_request_get_input_headers(request), "Authorization");
}

/* Outside the API, a request may offer the API's login, to get the metrics with names. */
static bool logs_in_by_header(const struct http_gate *gate, struct evhttp_request *request)
{
    return gate->api.sasl != NULL && !sign_on_is_path(request) &&
           (http_is_for_api(request) || gate->security.sasl != NULL ||
            (!gate->opens_names && authorization_of(request) != NULL));
}

static void report(const char *address, const char *scheme, struct view user, const char *failure)
{
    audit_login(&(struct audit_login){VIEW_LITERAL("HTTP"), address, scheme, user, failure});
    client_failed_login(VIEW_LITERAL("HTTP"), view_text(address), user, failure);
    log_event(LOG_EVENT_LOGIN, "http", "The HTTP %s login of %s%.*s from %s failed: %s.", scheme,
              user.data != NULL ? "User:" : "",
              VIEW_PRINT(user.data != NULL ? user : VIEW_LITERAL("a client")), address, failure);
}

static void verified(void *context, const char *address, const char *scheme,
                     const struct http_login *login)
{
    (void)context;
    if (!login->is_valid) {
        report(address, scheme, view_text(login->user), login->failure.text);
    }
}

static void challenge(const struct http_gate *gate, struct evhttp_request *request)
{
    struct evkeyvalq *headers = evhttp_request_get_output_headers(request);
    /* The console has a login form, which a browser would cover with its own dialog. */
    bool is_from_script =
        evhttp_find_header(evhttp_request_get_input_headers(request), "X-Requested-With") != NULL;
    if (http_takes_basic(gate->api.sasl) && !is_from_script) {
        evhttp_add_header(headers, "WWW-Authenticate", "Basic realm=\"Ottla\", charset=\"UTF-8\"");
    }
    if (http_takes_bearer(gate->api.sasl)) {
        evhttp_add_header(headers, "WWW-Authenticate", "Bearer realm=\"Ottla\"");
    }
    http_respond_error(request, HTTP_UNAUTHORIZED, "This path needs a valid login.");
}

static void admit(const struct http_gate *gate, struct evhttp_request *request, struct view user,
                  const struct http_login *login)
{
    const struct principal principal = {
        .user = user,
        .term = login->term,
        .groups = view_text(login->groups),
        .address = view_text(http_request_origin(gate->connections, request).address)};
    assert(user.data != NULL);
    gate->admitted(gate->context, request, &principal);
}

static void login_done(void *context, struct evhttp_request *request,
                       const struct http_login *login)
{
    if (login->is_valid) {
        admit(context, request, view_text(login->user), login);
    } else {
        challenge(context, request);
    }
}

bool http_gate_start(struct http_gate *gate, struct event_base *base,
                     struct http_connections *connections, http_admitted_handler *admitted,
                     void *context)
{
    assert(gate->connections == NULL && admitted != NULL);
    gate->connections = connections;
    gate->admitted = admitted;
    gate->context = context;
    if (gate->api.sasl == NULL) {
        return true;
    }
    gate->logins = login_queue_new(&(struct login_queue_settings){
        base, connections, gate->api.sasl,
        config_int(gate->broker->config, CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS),
        verified, login_done, gate,
        credentials_directory(node_security_credentials(gate->broker->security))});
    return gate->logins != NULL;
}

static void log_in_by_header(struct http_gate *gate, struct evhttp_request *request,
                             const char *address)
{
    const char *header = authorization_of(request);
    struct http_credentials credentials;
    struct arena arena;
    arena_init(&arena, (size_t)8 * HTTP_MAX_HEAD_BYTES);
    if (header != NULL && http_credentials_parse(view_text(header), &arena, &credentials)) {
        login_queue_add(gate->logins, request, &credentials);
    } else {
        if (header != NULL) {
            report(address, "header", VIEW_NULL, "it is no valid Basic or Bearer credential");
        }
        challenge(gate, request);
    }
    arena_free(&arena);
}

static void log_in_by_subject(const struct http_gate *gate, struct evhttp_request *request,
                              const char *address, struct view subject)
{
    struct buffer name = {0};
    if (principal_rules_apply(gate->security.principal_rules, subject, &name)) {
        admit(gate, request, name.length > 0 ? buffer_view(&name) : VIEW_EMPTY,
              &(struct http_login){0});
    } else {
        report(address, "SSL", subject, "no rule of ssl.principal.mapping.rules applies");
        http_respond_error(request, HTTP_FORBIDDEN, "This certificate names no user.");
    }
    buffer_free(&name);
}

void http_gate_check(struct http_gate *gate, struct evhttp_request *request, const char *user)
{
    struct http_origin origin = http_request_origin(gate->connections, request);
    struct buffer subject = {0};
    bool has_certificate = origin.tls != NULL && tls_stream_peer_subject(origin.tls, &subject);
    if (gate->security.tls != NULL && origin.tls == NULL) {
        http_respond_error(request, HTTP_BADREQUEST, "This path needs https.");
    } else if (gate->security.requires_certificate && !has_certificate) {
        report(origin.address, "SSL", VIEW_NULL, "the client sent no certificate");
        http_respond_error(request, HTTP_FORBIDDEN, "This path needs a client certificate.");
    } else if (http_is_for_api(request) && !atomic_load(&gate->broker->serving)) {
        /* The SCRAM users are not loaded yet, and clients do not retry after 401. */
        http_respond_error(request, HTTP_SERVUNAVAIL, "The node is starting or stopping.");
    } else if (user != NULL) {
        admit(gate, request, view_text(user), &(struct http_login){0});
    } else if (logs_in_by_header(gate, request)) {
        log_in_by_header(gate, request, origin.address);
    } else if (!sign_on_is_path(request) && has_certificate) {
        log_in_by_subject(gate, request, origin.address,
                          subject.length > 0 ? buffer_view(&subject) : VIEW_EMPTY);
    } else {
        admit(gate, request, VIEW_LITERAL("ANONYMOUS"), &(struct http_login){0});
    }
    buffer_free(&subject);
}

static bool may_describe_cluster(const struct broker *broker, const struct principal *principal)
{
    enum acl_policy policy = authorizer_policy(broker->authorizer, principal);
    if (policy == ACL_POLICY_UNRESTRICTED) {
        return true;
    }
    struct record_table *acls = credentials_acls(node_security_credentials(broker->security));
    const struct acl_question question = {acls, principal, policy, ACL_CLUSTER};
    bool may = (acl_allowed_operations(&question, ACL_CLUSTER_NAME) & 1U << ACL_DESCRIBE) != 0;
    record_table_unref(acls);
    return may;
}

bool http_gate_authorize_metrics(const struct http_gate *gate, struct evhttp_request *request,
                                 const struct principal *principal, bool *shows_names)
{
    if (!logs_in_by_header(gate, request) && !gate->security.requires_certificate) {
        *shows_names = gate->opens_names || (!exposure_needs_login(gate->broker) &&
                                             may_describe_cluster(gate->broker, principal));
        return true;
    }
    *shows_names = may_describe_cluster(gate->broker, principal);
    if (!*shows_names) {
        audit_denial(principal, "/metrics", ACL_DESCRIBE, ACL_CLUSTER, ACL_CLUSTER_NAME);
        http_respond_error(request, HTTP_FORBIDDEN, "No ACL on the cluster allows this.");
    }
    return *shows_names;
}

void http_gate_free(struct http_gate *gate)
{
    if (gate != NULL) {
        login_queue_free(gate->logins);
        free(gate);
    }
}
