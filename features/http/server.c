/* The HTTP listener's thread and its route table. */
#include "features/http/server.h"

#include <assert.h>
#include <errno.h>
#include <event2/buffer.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/http_struct.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/config/endpoint.h"
#include "broker/config/remote/http_tls_keys.h"
#include "broker/config/key_status.h"
#include "broker/config/process_settings.h"
#include "broker/diagnostics/diagnostics.h"
#include "features/http/api/exposure.h"
#include "features/http/api/gateway.h"
#include "features/http/connections.h"
#include "features/http/console.h"
#include "features/http/console_files.h"
#include "broker/diagnostics/health.h"
#include "features/http/listen.h"
#include "features/http/metrics/jmx/agent.h"
#include "features/http/metrics/scraper.h"
#include "features/http/response.h"
#include "features/http/security/gate.h"
#include "features/http/security/sign_on.h"
#include "broker/net/detail_counters.h"
#include "broker/net/proxy/reader.h"
#include "broker/node.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "io/threads.h"

enum { SIGN_ON = HTTP_SERVICE_NONE, GATEWAYS };
enum { MAX_PORTS = 2 + 2 * HTTP_SERVICE_MAX_LISTENERS };

struct http_server {
    struct broker *broker;
    const struct http_services *services;
    struct service_memory *memory; /* a reference, except in a plan */
    struct view address;
    struct http_server *next;
    void *registry; /* the last server of the list owns it */
    void *proxy;    /* the last of its ports owns it; those are the first of the list */
    struct event_base *base;
    struct http_connections *connections;
    struct http_gate *gate;
    struct scraper *scraper;
    struct http_gateway *gateways[GATEWAYS]; /* by service; null: not served here */
    char *api_obstacle; /* why the API and the console are off; null: they are on */
    struct event *stop_event;
    pthread_t thread;
    int stop_fd;
    bool has_thread;
    enum http_service kind; /* the only service of this port; the API has all routes beside it */
    struct jmx_agent agent; /* with the kind HTTP_SERVICE_NONE, the port is for it alone */
    struct detail_counters *details; /* the broker's, if this port shows them */
    struct arena registry_tls;       /* of the registry's owner; for confluent.ssl.* */
};

/* A request on its way to a route. It is valid during the route's call. */
struct http_call {
    struct http_server *server;
    struct evhttp_request *request;
    const struct principal *principal; /* null on an open route */
};

static void get_index(const struct http_call *call)
{
    const char *obstacle = call->server->api_obstacle;
    evbuffer_add_printf(evhttp_request_get_output_buffer(call->request),
                        "Ottla serves /metrics, /health/live and /health/ready.\n");
    /* Testcontainers waits for Redpanda's status at this path. */
    http_respond_text(
        call->request,
        call->server->services->redpanda != REDPANDA_ADMIN_OFF ? HTTP_NOTFOUND : HTTP_OK,
        obstacle != NULL ? obstacle : HTTP_API_PREFIX "/openapi.json describes its JSON API.");
}

static void get_live(const struct http_call *call)
{
    http_respond_text(call->request, HTTP_OK, "live");
}

static void get_ready(const struct http_call *call)
{
    const char *reason = health_unready_reason(call->server->broker);
    http_respond_text(call->request, reason == NULL ? HTTP_OK : HTTP_SERVUNAVAIL,
                      reason == NULL ? "ready" : reason);
}

/* Of the first listener that other hosts can use; 0 if there is none. */
static unsigned client_port(const struct listeners *listeners)
{
    unsigned port = 0;
    for (int i = listeners->count - 1; i >= 0; i--) {
        const struct listener *listener = &listeners->items[i];
        if (!listener->is_controller && listener->advertised_host.data != NULL &&
            (port == 0 || !host_is_loopback(listener->advertised_host))) {
            port = listener->port;
        }
    }
    return port;
}

/* Whether Redpanda's admin API takes all calls without a login. */
static bool is_admin_open(const struct http_server *server)
{
    return server->services->redpanda == REDPANDA_ADMIN_OPEN &&
           credentials_user_exists(node_security_credentials(server->broker->security),
                                   VIEW_LITERAL(REDPANDA_ADMIN_USER));
}

/* Redpanda's path, which the health checks of its stacks request. The headers are for rpk. */
static void get_status(const struct http_call *call)
{
    bool is_ready = health_unready_reason(call->server->broker) == NULL;
    if (is_ready) {
        char port[sizeof "4294967295"];
        snprintf(port, sizeof port, "%u", client_port(&call->server->broker->listeners));
        evhttp_add_header(evhttp_request_get_output_headers(call->request), "Ottla-Kafka-Port",
                          port);
    }
    if (is_admin_open(call->server) && http_gate_security(call->server->gate)->tls == NULL) {
        evhttp_add_header(evhttp_request_get_output_headers(call->request), "Ottla-Admin",
                          exposure_needs_login(call->server->broker) ? "open to create" : "open");
    }
    http_respond_text(call->request, is_ready ? HTTP_OK : HTTP_SERVUNAVAIL,
                      is_ready ? "{\"status\":\"ready\"}" : "{\"status\":\"booting\"}");
}

static void get_metrics(const struct http_call *call)
{
    bool shows_names;
    if (http_gate_authorize_metrics(call->server->gate, call->request, call->principal,
                                    &shows_names)) {
        scraper_request(call->server->scraper, call->request, shows_names);
    }
}

/* The routes beside the API and the console. They take GET and HEAD, and change nothing. */
static const struct route {
    const char *path;
    void (*handle)(const struct http_call *call);
    bool is_open; /* it needs neither TLS nor a login */
    bool takes_any_host;
} routes[] = {
    {"/", get_index},
    {"/health/live", get_live, .is_open = true, .takes_any_host = true},
    {"/health/ready", get_ready, .is_open = true, .takes_any_host = true},
    {"/metrics", get_metrics, .takes_any_host = true},
    {"/v1/status/ready", get_status, .is_open = true, .takes_any_host = true},
};

static const struct route *route_of(struct evhttp_request *request)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    for (size_t i = 0; path != NULL && i < sizeof routes / sizeof routes[0]; i++) {
        if (strcmp(path, routes[i].path) == 0) {
            return &routes[i];
        }
    }
    return NULL;
}

static void admitted(void *context, struct evhttp_request *request,
                     const struct principal *principal)
{
    struct http_server *server = context;
    if (sign_on_is_path(request) && server->gateways[SIGN_ON] == NULL) {
        sign_on_respond_off(request);
        return;
    }
    if (http_is_for_api(request)) {
        int gateway = sign_on_is_path(request) ? SIGN_ON : (int)http_service_of(request);
        assert(server->api_obstacle == NULL || http_is_for_redpanda(request));
        http_gateway_request(server->gateways[gateway], request, principal);
        return;
    }
    const struct route *route = route_of(request);
    assert(route != NULL && route->is_open == (principal == NULL));
    route->handle(&(struct http_call){server, request, principal});
}

/* The console is not served without TLS beside it, because its form would send a password. */
static bool serve_console(const struct http_server *server, struct evhttp_request *request)
{
    return server->api_obstacle == NULL &&
           (http_gate_security(server->gate)->tls == NULL ||
            http_request_origin(server->connections, request).tls != NULL) &&
           http_console_serve(request);
}

/* Null, or why the request is rejected before any login. */
static const char *objection_to(const struct http_server *server, struct evhttp_request *request,
                                bool is_open)
{
    const struct route *route = route_of(request);
    const char *objection = route != NULL && route->takes_any_host
                                ? NULL
                                : exposure_check_host(server->broker, server->address, request);
    if (objection != NULL || !http_is_for_api(request)) {
        return objection;
    }
    return server->api_obstacle != NULL && !is_open ? server->api_obstacle
                                                    : exposure_check_origin(request);
}

static void dispatch_to_route(struct http_server *server, struct evhttp_request *request)
{
    const struct route *route = route_of(request);
    if (route == NULL) {
        http_respond_text(request, HTTP_NOTFOUND, "No such path; / lists them.");
    } else if ((evhttp_request_get_command(request) & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD)) == 0) {
        evhttp_add_header(evhttp_request_get_output_headers(request), "Allow", "GET, HEAD");
        http_respond_text(request, HTTP_BADMETHOD, "This path takes only GET and HEAD.");
    } else if (route->is_open) {
        admitted(server, request, NULL);
    } else {
        http_gate_check(server->gate, request, NULL);
    }
}

/* The JMX exporter has its metrics at / too. A browser still gets the console there. */
static bool asks_for_agents_root(const struct http_server *server, struct evhttp_request *request)
{
    const char *accept = evhttp_find_header(evhttp_request_get_input_headers(request), "Accept");
    return server->agent.exporter != NULL && strcmp(evhttp_request_get_uri(request), "/") == 0 &&
           (accept == NULL || strstr(accept, "text/html") == NULL);
}

/* An init container may send the login of the user that it is about to create. So an open admin
 * port checks a login only for the calls that need one. */
static bool uses_admin_login(struct evhttp_request *request)
{
    enum evhttp_cmd_type method = evhttp_request_get_command(request);
    return evhttp_find_header(evhttp_request_get_input_headers(request), "Authorization") != NULL &&
           method != EVHTTP_REQ_POST &&
           (method != EVHTTP_REQ_GET ||
            strcmp(http_service_path(request), REDPANDA_USERS_PATH) == 0);
}

/* Maps the paths of Redpanda's admin port. Returns whether the request needs no login. */
static bool map_admin_path(const struct http_server *server, struct evhttp_request *request)
{
    if (view_is(view_text(evhttp_uri_get_path(request->uri_elems)), "/public_metrics")) {
        evhttp_uri_set_path(request->uri_elems, "/metrics");
    }
    if (!http_is_for_redpanda(request) || route_of(request) != NULL) {
        return false;
    }
    http_direct_to(request, HTTP_SERVICE_API);
    bool is_health = strcmp(http_service_path(request), REDPANDA_HEALTH_PATH) == 0;
    return (is_admin_open(server) &&
            !(exposure_needs_login(server->broker) && uses_admin_login(request))) ||
           (is_health && server->services->redpanda == REDPANDA_ADMIN_OPEN_HEALTH);
}

static void dispatch(void *context, struct evhttp_request *request)
{
    struct http_server *server = context;
    if (server->kind == HTTP_SERVICE_NONE) {
        evhttp_uri_set_path(request->uri_elems, jmx_is_health_path(evhttp_request_get_uri(request))
                                                    ? "/health/live"
                                                    : "/metrics");
        dispatch_to_route(server, request);
        return;
    }
    bool is_open = false;
    if (server->kind != HTTP_SERVICE_API) {
        http_direct_to(request, server->kind);
    } else if (server->services->redpanda != REDPANDA_ADMIN_OFF) {
        is_open = map_admin_path(server, request);
    }
    if (asks_for_agents_root(server, request)) {
        evhttp_uri_set_path(request->uri_elems, "/metrics");
    }
    const char *objection = objection_to(server, request, is_open);
    if (objection != NULL) {
        http_respond_error(request, HTTP_FORBIDDEN, objection);
    } else if (http_is_for_api(request) && server->gateways[http_service_of(request)] == NULL) {
        http_respond_error(request, HTTP_NOTFOUND,
                           "The REST Proxy is on ottla.rest.proxy.listener.");
    } else if (http_is_for_api(request)) {
        http_gate_check(server->gate, request, is_open ? REDPANDA_ADMIN_USER : NULL);
    } else if (!serve_console(server, request)) {
        dispatch_to_route(server, request);
    }
}

static void stop_requested(evutil_socket_t fd, short what, void *argument)
{
    struct http_server *server = argument;
    (void)fd;
    (void)what;
    for (int i = 0; i < GATEWAYS; i++) {
        if (server->gateways[i] != NULL) {
            http_gateway_stop(server->gateways[i]);
        }
    }
    http_connections_drain(server->connections);
}

static void *thread_main(void *argument)
{
    struct http_server *server = argument;
    event_base_dispatch(server->base);
    return NULL;
}

/* Takes over the socket. Returns an errno value. */
static int start(struct http_server *server, int socket_fd)
{
    server->stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    server->base = server->stop_fd >= 0 ? event_base_new() : NULL;
    if (server->base == NULL) {
        close(socket_fd);
        return EMFILE;
    }
    assert(socket_fd >= 0 && !server->has_thread);
    server->connections =
        http_connections_new(server->base, socket_fd, http_gate_security(server->gate)->tls,
                             http_gateway_bodies(server->memory, server->kind), dispatch, server);
    http_connections_set_idle(
        server->connections, config_int(server->broker->config, CONFIG_OTTLA_HTTP_IDLE_TIMEOUT_MS));
    if (server->kind != HTTP_SERVICE_NONE &&
        proxy_is_expected(server->broker->config,
                          view_text(http_service_infos[server->kind].proxied_name))) {
        http_connections_expect_proxy(server->connections, server->broker->config);
    }
    server->scraper =
        scraper_new(server->broker, server->base, server->connections,
                    (struct scrape_sources){server->services->apis[HTTP_SERVICE_REGISTRY],
                                            server->registry, server->agent.exporter,
                                            server->kind == HTTP_SERVICE_NONE, server->memory});
    bool is_proxy = server->kind == HTTP_SERVICE_PROXY;
    for (int i = 0; i < HTTP_SERVICE_NONE; i++) {
        if (server->kind == HTTP_SERVICE_NONE || is_proxy != (i == HTTP_SERVICE_PROXY)) {
            continue;
        }
        server->gateways[i] = http_gateway_new(
            server->broker, server->base, server->connections, server->services->apis[i],
            is_proxy ? server->proxy : server->registry, server->memory, (enum http_service)i);
        if (server->gateways[i] == NULL) {
            return EMFILE;
        }
    }
    struct sasl_listener *sasl = http_gate_security(server->gate)->sasl;
    if (server->kind == HTTP_SERVICE_API && sign_on_is_offered(sasl)) {
        server->gateways[SIGN_ON] =
            http_gateway_new(server->broker, server->base, server->connections, &sign_on_api, sasl,
                             server->memory, HTTP_SERVICE_API);
        if (server->gateways[SIGN_ON] == NULL) {
            return EMFILE;
        }
    }
    if (server->scraper == NULL ||
        !http_gate_start(server->gate, server->base, server->connections, admitted, server)) {
        return EMFILE;
    }
    if (server->gateways[HTTP_SERVICE_REGISTRY] != NULL) {
        server->broker->schemas = http_gateway_directory(server->gateways[HTTP_SERVICE_REGISTRY]);
    }
    server->stop_event = event_new(server->base, server->stop_fd, EV_READ, stop_requested, server);
    event_add(server->stop_event, NULL);
    server->has_thread = thread_start(&server->thread, 0, thread_main, server);
    if (!server->has_thread) {
        return errno;
    }
    pthread_setname_np(server->thread, "http");
    return 0;
}

static void note_obstacle(struct http_server *server)
{
    const char *obstacle =
        exposure_obstacle(server->broker, server->address, http_gate_security(server->gate));
    if (obstacle != NULL) {
        server->api_obstacle = view_copy_text(
            arena_format(&server->broker->arena, "%s off: %s.",
                         server->kind == HTTP_SERVICE_PROXY      ? "The REST Proxy is"
                         : server->kind == HTTP_SERVICE_REGISTRY ? "The Schema Registry's port is"
                                                                 : "The API and the console are",
                         obstacle));
        log_at(server->kind != HTTP_SERVICE_API ? LOG_WARN : LOG_INFO, "http", "%s",
               server->api_obstacle);
    }
}

/* Records a port whose API is on for `ottla doctor`, and names the console in the log. */
static void announce(const struct http_server *server, int socket_fd)
{
    const struct listener_security *security = http_gate_security(server->gate);
    struct open_listener open = {
        view_text(http_service_infos[server->kind].listener_key), .tls = security->tls,
        .has_login = security->sasl != NULL || security->requires_certificate};
    uint16_t port;
    bool is_valid = host_port_parse(server->address, &open.host, &port);
    assert(is_valid && server->api_obstacle == NULL);
    diagnostics_add_listener(server->broker->diagnostics, open);
    if (server->kind == HTTP_SERVICE_API) {
        http_log_address(socket_fd, open.tls != NULL,
                         console_files != NULL ? "the web console and the HTTP API"
                                               : "the HTTP API");
    }
}

static bool is_loopback(struct view address)
{
    struct view host;
    uint16_t port;
    return host_port_parse(address, &host, &port) && host_is_loopback(host);
}

static enum status check_agent(struct http_server *plan)
{
    struct jmx_agent *agent = &plan->agent;
    const struct listener_security *security = http_gate_metrics_security(plan->gate);
    bool has_login = security->sasl != NULL || security->requires_certificate;
    if (!jmx_agent_accepts(agent, has_login, security->tls != NULL)) {
        return agent->is_required ? STATUS_INVALID : STATUS_OK;
    }
    http_gate_open_names(plan->gate);
    if (plan->kind == HTTP_SERVICE_API && is_loopback(plan->address) &&
        !is_loopback(view_text(agent->address))) {
        log_at(agent->is_required ? LOG_ERROR : LOG_WARN, "jmx",
               "Other hosts cannot reach the JMX exporter's port %u, which ottla.http.listener "
               "binds to loopback. Give that key another port or host.",
               agent->port);
        return agent->is_required ? STATUS_INVALID : STATUS_OK;
    }
    if (plan->kind == HTTP_SERVICE_API) {
        log_info("jmx",
                 "The JMX exporter's port is that of ottla.http.listener=%.*s, so /metrics there "
                 "has its series too. Names may differ from Kafka's; see "
                 "docs/reference/monitoring.md#jmx-exporter.",
                 VIEW_PRINT(plan->address));
    } else if (!has_login && exposure_needs_login(plan->broker) && !is_loopback(plan->address)) {
        log_warn(
            "jmx",
            "The JMX exporter's port %u names all topics without a login. Set "
            "ottla.http.listener.name to a listener with a login, or restrict access to the port.",
            agent->port);
    }
    return STATUS_OK;
}

/* Opens the plan's gate and its socket. A null `socket_fd` only checks the address. */
static enum status open_port(struct http_server *plan, int *socket_fd)
{
    enum status status = http_gate_open(plan->broker, plan->address,
                                        plan->next != NULL ? plan->next->gate : NULL, &plan->gate);
    if (status == STATUS_OK && plan->agent.exporter != NULL) {
        status = check_agent(plan);
    }
    if (status != STATUS_OK) {
        return status;
    }
    if (plan->kind == HTTP_SERVICE_API && !config_is_controller_only(plan->broker->config) &&
        !sign_on_check(plan->broker->config, http_gate_security(plan->gate)->sasl)) {
        return STATUS_INVALID;
    }
    bool has_tls = http_gate_security(plan->gate)->tls != NULL;
    if (plan->kind == HTTP_SERVICE_NONE) {
        return socket_fd != NULL ? jmx_agent_listen(&plan->agent, has_tls, socket_fd) : STATUS_OK;
    }
    return plan->kind != HTTP_SERVICE_API
               ? http_listen_for(plan->kind, http_service_infos[plan->kind].listener_key,
                                 plan->address, has_tls, socket_fd)
               : http_listen(plan->broker->config, has_tls, socket_fd);
}

/* Starts the arena, and leaves it empty after a failure. */
static bool read_registry_tls(const struct config *config, struct arena *arena,
                              struct http_tls *tls)
{
    const char *urls = config_string(config, CONFIG_CONFLUENT_SCHEMA_REGISTRY_URL);
    const struct http_tls_keys keys = {"confluent.", .url_key = "confluent.schema.registry.url",
                                       .has_https = urls != NULL && strcasestr(urls, "https://")};
    struct security_failure failure;
    arena_init(arena, SIZE_MAX / 2);
    bool is_read = config_read_http_tls(config, keys, CONFIG_OTTLA_SCHEMA_REGISTRY_CA_LOCATION,
                                        arena, tls, &failure);
    if (!is_read) {
        log_error("config", "%s.", failure.text);
        arena_free(arena);
    }
    return is_read;
}

/* All ports share one registry and one proxy. False if the settings of either are invalid. */
static bool open_services(struct http_server *plan)
{
    const struct config *config = plan->broker->config;
    const struct http_api *const *apis = plan->services->apis;
    struct service_settings settings = {config_text(config, CONFIG_OTTLA_SCHEMA_REGISTRY_TOPIC),
                                        config_text(config, CONFIG_CONFLUENT_SCHEMA_REGISTRY_URL),
                                        config_text(config, CONFIG_CONFLUENT_BASIC_AUTH_USER_INFO),
                                        config_text(config, CONFIG_CONFLUENT_BEARER_AUTH_TOKEN),
                                        .proxy_properties =
                                            config_text(config, CONFIG_OTTLA_REST_PROXY_PROPERTIES),
                                        .memory = plan->memory};
    if (plan->next == NULL && !read_registry_tls(config, &plan->registry_tls, &settings.tls)) {
        return false;
    }
    plan->registry =
        plan->next != NULL ? plan->next->registry : apis[HTTP_SERVICE_REGISTRY]->open(&settings);
    plan->proxy = plan->next != NULL ? plan->next->proxy : NULL;
    if (plan->kind != HTTP_SERVICE_PROXY || plan->proxy != NULL) {
        return true;
    }
    settings.registry = plan->registry;
    plan->proxy = apis[HTTP_SERVICE_PROXY]->open(&settings);
    if (plan->proxy == NULL && plan->next == NULL) {
        apis[HTTP_SERVICE_REGISTRY]->close(plan->registry);
        arena_free(&plan->registry_tls);
    }
    return plan->proxy != NULL;
}

/* Puts a copy of `plan` at the head of the list, if its port can be bound. */
static enum status add_server(struct http_server plan, struct http_server **list)
{
    int socket_fd = -1;
    plan.next = *list;
    enum status status = open_port(&plan, &socket_fd);
    if (socket_fd < 0) {
        jmx_exporter_free(plan.agent.exporter);
        http_gate_free(plan.gate);
        return status;
    }
    assert(status == STATUS_OK);
    if (!open_services(&plan)) {
        close(socket_fd);
        jmx_exporter_free(plan.agent.exporter);
        http_gate_free(plan.gate);
        return STATUS_INVALID;
    }
    if (plan.kind != HTTP_SERVICE_NONE) {
        note_obstacle(&plan);
        if (plan.api_obstacle == NULL) {
            announce(&plan, socket_fd);
        }
    }
    if (plan.agent.exporter != NULL) {
        plan.details = memory_new_zero((size_t)plan.broker->shard_count, sizeof *plan.details);
        plan.broker->details = plan.details;
    }
    *list = memory_new(sizeof plan);
    **list = plan;
    service_memory_ref(plan.memory);
    int error = start(*list, socket_fd);
    if (error != 0) {
        log_error("http",
                  "Cannot start the HTTP listener: %s. Raise the limits on open files and "
                  "processes.",
                  strerror(error));
    }
    return error == 0 ? STATUS_OK : STATUS_IO;
}

/* Gives the JMX exporter to the HTTP listener if that has its port, and else a plan before those of
 * the REST Proxy. Returns the new count, or -1. */
static int plan_agent(struct http_server plan, struct http_server plans[MAX_PORTS], int planned)
{
    const struct config *config = plan.broker->config;
    const struct java_property *properties = config_java_properties(config);
    char *setting = view_copy_text(config_text(config, CONFIG_OTTLA_JMX_EXPORTER));
    enum status status = jmx_agent_open(setting, properties, &plan.agent);
    struct view host;
    uint16_t port = 0;
    free(setting);
    if (!plan.agent.is_required) {
        struct view remote = config_extra(config, "jmx.port");
        jmx_log_remote_port(remote.length > 0 ? remote : view_text(getenv("JMX_PORT")), properties);
    }
    if (plan.agent.exporter == NULL) {
        return status == STATUS_OK ? planned : -1;
    }
    if (planned > 0 && plans[0].kind == HTTP_SERVICE_API &&
        host_port_parse(plans[0].address, &host, &port) && port != 0 && port == plan.agent.port) {
        plans[0].agent = plan.agent;
        return planned;
    }
    int at = planned;
    for (; at > 0 && plans[at - 1].kind == HTTP_SERVICE_PROXY; at--) {
        plans[at] = plans[at - 1];
    }
    plan.kind = HTTP_SERVICE_NONE;
    plan.address = arena_format(&plan.broker->arena, "%s", plan.agent.address);
    plans[at] = plan;
    return planned + 1;
}

/* Fills a plan for each configured address. Returns their count, or -1. */
static int plan_ports(struct http_server plan, struct http_server plans[MAX_PORTS])
{
    const struct config *config = plan.broker->config;
    int planned = 0;
    plan.address = config_text(config, CONFIG_OTTLA_HTTP_LISTENER);
    if (jmx_agent_takes_default_port(config)) {
        log_info("jmx", "Port 9404 is the JMX exporter's, and serves only metrics. For the console "
                        "and the HTTP API, set ottla.http.listener to another port.");
    } else if (plan.address.length > 0) {
        plans[planned++] = plan;
    }
    for (plan.kind = HTTP_SERVICE_REGISTRY; plan.kind <= HTTP_SERVICE_PROXY; plan.kind++) {
        uint32_t count;
        const struct view *ports =
            config_list(config,
                        plan.kind == HTTP_SERVICE_PROXY ? CONFIG_OTTLA_REST_PROXY_LISTENER
                                                        : CONFIG_OTTLA_SCHEMA_REGISTRY_LISTENER,
                        &count);
        if (count > HTTP_SERVICE_MAX_LISTENERS) {
            log_error("config", "%s takes at most %d addresses.",
                      http_service_infos[plan.kind].listener_key, HTTP_SERVICE_MAX_LISTENERS);
            return -1;
        }
        for (uint32_t i = 0; i < count; i++) {
            plan.address = ports[i];
            plans[planned++] = plan;
        }
    }
    return plan_agent(plan, plans, planned);
}

enum status http_server_start(struct broker *broker, const struct http_services *api,
                              struct service_memory *memory, struct http_server **server)
{
    struct http_server plans[MAX_PORTS];
    int count = plan_ports((struct http_server){broker, api, memory}, plans);
    enum status status = count >= 0 ? STATUS_OK : STATUS_INVALID;
    *server = NULL;
    if (count == 0) {
        config_log_unused(broker->config, "confluent.ssl.",
                          "Keys that have no effect without an HTTP listener");
    }
    for (int i = 0; i < count; i++) {
        if (status == STATUS_OK) {
            status = add_server(plans[i], server);
        } else {
            jmx_exporter_free(plans[i].agent.exporter);
        }
    }
    return status;
}

enum status http_server_check(struct broker *broker, bool binds_ports)
{
    struct http_server plans[MAX_PORTS];
    int count = plan_ports((struct http_server){broker}, plans);
    enum status status = count >= 0 ? STATUS_OK : STATUS_INVALID;
    struct arena arena = {0};
    if (count > 0 && !read_registry_tls(broker->config, &arena, &(struct http_tls){0})) {
        status = STATUS_INVALID;
    }
    arena_free(&arena);
    for (int i = 0; i < count && status == STATUS_OK; i++) {
        int socket_fd = -1;
        plans[i].next = i > 0 ? &plans[i - 1] : NULL;
        status = open_port(&plans[i], binds_ports ? &socket_fd : NULL);
        if (socket_fd >= 0) {
            close(socket_fd);
        }
    }
    for (int i = 0; i < count; i++) {
        http_gate_free(plans[i].gate);
        jmx_exporter_free(plans[i].agent.exporter);
    }
    return status;
}

static void stop_port(struct http_server *server)
{
    if (server->has_thread) {
        eventfd_write(server->stop_fd, 1);
        pthread_join(server->thread, NULL);
        server->has_thread = false;
    }
    http_gate_free(server->gate);
    server->gate = NULL;
    http_connections_free(server->connections);
    server->connections = NULL;
}

void http_server_stop_proxy(struct http_server *server)
{
    for (; server != NULL && server->proxy != NULL; server = server->next) {
        stop_port(server);
        if (server->next == NULL || server->next->proxy == NULL) {
            server->services->apis[HTTP_SERVICE_PROXY]->close(server->proxy);
        }
        server->proxy = NULL;
    }
}

void http_server_stop(struct http_server *server)
{
    if (server == NULL) {
        return;
    }
    http_server_stop_proxy(server);
    stop_port(server);
    http_server_stop(server->next);
    if (server->next == NULL) {
        server->services->apis[HTTP_SERVICE_REGISTRY]->close(server->registry);
    }
}

void http_server_free(struct http_server *server)
{
    if (server == NULL) {
        return;
    }
    assert(!server->has_thread && server->connections == NULL);
    if (server->stop_event != NULL) {
        event_free(server->stop_event);
    }
    scraper_free(server->scraper);
    jmx_exporter_free(server->agent.exporter);
    free(server->details);
    arena_free(&server->registry_tls);
    for (int i = 0; i < GATEWAYS; i++) {
        http_gateway_free(server->gateways[i]);
    }
    http_server_free(server->next);
    free(server->api_obstacle);
    if (server->base != NULL) {
        event_base_free(server->base);
    }
    if (server->stop_fd >= 0) {
        close(server->stop_fd);
    }
    service_memory_unref(server->memory);
    free(server);
}
