/* A gateway without a broker for each listener, and CORS. */
#include "features/http/standalone.h"

#include <assert.h>
#include <event2/event.h>
#include <event2/http.h>
#include <stdio.h>
#include <string.h>

#include "features/http/api/exposure.h"
#include "features/http/api/gateway.h"
#include "features/http/metrics/service_metrics.h"

struct port {
    const struct http_standalone *settings;
    bool has_tls;
    struct http_connections *connections;
    struct http_gateway *gateway;
};

static bool is_allowed_origin(const char *list, const char *origin)
{
    while (origin != NULL && *(list += strspn(list, ", ")) != 0) {
        struct view item = {(const uint8_t *)list, strcspn(list, ", ")};
        if (view_is(item, "*") || view_is(item, origin)) {
            return true;
        }
        list += item.length;
    }
    return false;
}

/* False if it has rejected the request. */
static bool admit(const struct http_standalone *settings, struct evhttp_request *request,
                  struct view *user)
{
    const char *header =
        evhttp_find_header(evhttp_request_get_input_headers(request), "Authorization");
    int status = settings->admit != NULL
                     ? settings->admit(settings->login, http_service_path(request), header, user)
                     : HTTP_OK;
    if (status == HTTP_UNAUTHORIZED) {
        char challenge[64];
        snprintf(challenge, sizeof challenge, "Basic realm=\"%s\"",
                 http_service_infos[settings->kind].name);
        evhttp_add_header(evhttp_request_get_output_headers(request), "WWW-Authenticate",
                          challenge);
        http_respond_error(request, status, "Unauthorized");
    } else if (status != HTTP_OK) {
        assert(status == HTTP_FORBIDDEN);
        http_respond_error(request, status, "The user has none of authentication.roles.");
    }
    return status == HTTP_OK;
}

static void dispatch(void *context, struct evhttp_request *request)
{
    const struct port *port = context;
    const struct evkeyvalq *input = evhttp_request_get_input_headers(request);
    struct evkeyvalq *output = evhttp_request_get_output_headers(request);
    struct http_origin from = http_request_origin(port->connections, request);
    const char *origin = evhttp_find_header(input, "Origin");
    const char *host = evhttp_find_header(input, "Host");
    const char *objection = NULL;
    struct principal principal = {VIEW_LITERAL("ANONYMOUS"), view_text(from.address)};
    assert(port->gateway != NULL);
    http_direct_to(request, port->settings->kind);
    if (is_allowed_origin(port->settings->origins, origin)) {
        evhttp_add_header(output, "Access-Control-Allow-Origin", origin);
        evhttp_add_header(output, "Access-Control-Allow-Methods", port->settings->methods);
        evhttp_add_header(output, "Access-Control-Allow-Headers", port->settings->headers);
    } else if (host != NULL && origin != NULL &&
               exposure_may_be_rebound(NULL, principal.address, view_text(host))) {
        objection = "The web page's origin is not in access.control.allow.origin.";
    } else if (host != NULL) {
        objection = exposure_check_origin(request);
    }
    if (port->has_tls && from.tls == NULL) {
        http_respond_error(request, HTTP_BADREQUEST, "This port needs https.");
    } else if (objection != NULL) {
        http_respond_error(request, HTTP_FORBIDDEN, objection);
    } else if (evhttp_request_get_command(request) == EVHTTP_REQ_OPTIONS) {
        http_respond(request, HTTP_OK, http_service_infos[port->settings->kind].error_type);
    } else if (!admit(port->settings, request, &principal.user)) {
        return;
    } else if (evhttp_request_get_command(request) == EVHTTP_REQ_GET &&
               strcmp(http_service_path(request), "/metrics") == 0) {
        service_metrics_respond(port->settings, request);
    } else {
        http_gateway_request(port->gateway, request, &principal);
    }
}

static void dispatch_scrape(void *context, struct evhttp_request *request)
{
    const struct port *ports = context;
    int count = 0;
    for (int i = 0; i < ports->settings->listener_count; i++) {
        count += http_connections_count(ports[i].connections);
    }
    service_beans_respond(ports->settings, count, request);
}

static void stop_requested(evutil_socket_t fd, short what, void *argument)
{
    struct port *ports = argument;
    assert(fd == ports->settings->stop_fd && what == EV_READ);
    for (int i = 0; i < ports->settings->listener_count; i++) {
        http_gateway_stop(ports[i].gateway);
        http_connections_drain(ports[i].connections);
    }
}

bool http_standalone_run(const struct http_standalone *settings)
{
    struct port ports[HTTP_SERVICE_MAX_LISTENERS] = {0};
    struct event_base *base = event_base_new();
    struct memory_pool *bodies = http_gateway_bodies(settings->memory, settings->kind);
    bool is_ready = base != NULL;
    assert(settings->listener_count > 0 && settings->listener_count <= HTTP_SERVICE_MAX_LISTENERS);
    for (int i = 0; is_ready && i < settings->listener_count; i++) {
        struct port *port = &ports[i];
        *port = (struct port){settings, settings->listeners[i].tls != NULL};
        port->connections = http_connections_new(
            base, settings->listeners[i].fd, settings->listeners[i].tls, bodies, dispatch, port);
        http_connections_set_idle(port->connections, settings->idle_ms);
        port->gateway = http_gateway_new(NULL, base, port->connections, settings->api,
                                         settings->service, settings->memory, settings->kind);
        is_ready = port->gateway != NULL;
    }
    if (is_ready) {
        struct http_connections *scrapes =
            settings->exporter_fd >= 0 ? http_connections_new(base, settings->exporter_fd, NULL,
                                                              NULL, dispatch_scrape, ports)
                                       : NULL;
        event_base_once(base, settings->stop_fd, EV_READ, stop_requested, ports, NULL);
        event_base_dispatch(base);
        http_connections_free(scrapes);
    }
    for (int i = 0; i < settings->listener_count; i++) {
        http_connections_free(ports[i].connections);
        http_gateway_free(ports[i].gateway);
    }
    if (base != NULL) {
        event_base_free(base);
    }
    return is_ready;
}
