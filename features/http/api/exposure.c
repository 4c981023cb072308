/* Compares the HTTP listener with the Kafka listeners, and a request's headers with this node. */
#include "features/http/api/exposure.h"

#include <arpa/inet.h>
#include <assert.h>
#include <event2/http.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "broker/config/endpoint.h"
#include "broker/config/listener_keys.h"
#include "features/http/security/verify.h"
#include "broker/node.h"

enum { HOST_BYTES = 256 };

static bool is_named(struct view host, struct view name)
{
    return host.length == name.length && name.length > 0 &&
           strncasecmp((const char *)host.data, (const char *)name.data, name.length) == 0;
}

/* AF_INET, AF_INET6, or AF_UNSPEC for a name. */
static int parse_address(struct view host, struct in6_addr *address)
{
    char text[INET6_ADDRSTRLEN];
    if (host.length >= sizeof text) {
        return AF_UNSPEC;
    }
    snprintf(text, sizeof text, "%.*s", VIEW_PRINT(host));
    return inet_pton(AF_INET, text, address) == 1    ? AF_INET
           : inet_pton(AF_INET6, text, address) == 1 ? AF_INET6
                                                     : AF_UNSPEC;
}

static struct view bound_host(struct view address)
{
    struct view host = VIEW_EMPTY;
    uint16_t port;
    (void)host_port_parse(address, &host, &port);
    return host;
}

static bool is_forced(const struct broker *broker)
{
    return view_is(config_text(broker->config, CONFIG_OTTLA_HTTP_API_ENABLE), "true");
}

static bool has_sasl(const struct listener *listener)
{
    return listener->protocol == SECURITY_SASL_SSL || listener->protocol == SECURITY_SASL_PLAINTEXT;
}

/* Null, or how the HTTP listener lets in more than this Kafka listener. */
static const char *weakness(const struct broker *broker, struct view address,
                            const struct listener *listener, const struct listener_security *http)
{
    struct view host = bound_host(address);
    bool has_tls = listener->protocol == SECURITY_SASL_SSL || listener->protocol == SECURITY_SSL;
    assert(!listener->is_controller);
    if (listener_needs_certificate(broker->config, listener) && !http->requires_certificate) {
        return "a Kafka listener needs a client certificate, and the HTTP listener does not; set "
               "ottla.http.listener.name to it";
    }
    if (has_tls && http->tls == NULL && !host_is_loopback(host)) {
        return "a Kafka listener uses TLS, and the HTTP listener does not; set "
               "ottla.http.listener.name to it";
    }
    if (!host_is_loopback(host) && listener->host.length > 0 && !host_is_wildcard(listener->host) &&
        !is_named(host, listener->host)) {
        return "the HTTP listener is bound more widely than a Kafka listener; bind it to the same "
               "address, or set ottla.http.api.enable=true";
    }
    if (has_sasl(listener) && http->sasl == NULL && !http->requires_certificate) {
        return "a Kafka listener needs a login that HTTP cannot do; set ottla.http.listener.name "
               "to "
               "one with PLAIN, SCRAM, OAUTHBEARER or client certificates";
    }
    return NULL;
}

struct listener_security exposure_api_security(const struct broker *broker, struct view address,
                                               const struct listener_security *http)
{
    struct listener_security best = *http;
    int best_rank = 0;
    for (int i = 0;
         i < broker->listeners.count && http->sasl == NULL && !http->requires_certificate; i++) {
        const struct listener *listener = &broker->listeners.items[i];
        if (listener->is_controller || !has_sasl(listener)) {
            continue;
        }
        struct listener_security with_login = *http;
        with_login.sasl = listener->security->sasl;
        assert(with_login.sasl != NULL);
        bool fits = weakness(broker, address, listener, &with_login) == NULL;
        int rank = 2 * fits + 1 + !listener->is_inter_broker;
        if ((fits || is_forced(broker)) && rank > best_rank &&
            (http_takes_basic(with_login.sasl) || http_takes_bearer(with_login.sasl))) {
            best = with_login;
            best_rank = rank;
        }
    }
    return best;
}

const char *exposure_obstacle(const struct broker *broker, struct view address,
                              const struct listener_security *api)
{
    bool has_login = api->sasl != NULL || api->requires_certificate;
    bool has_equal = is_forced(broker);
    const char *obstacle = "this node is only a controller; ask a broker";
    if (view_is(config_text(broker->config, CONFIG_OTTLA_HTTP_API_ENABLE), "false")) {
        return "ottla.http.api.enable is false";
    }
    if (config_is_controller_only(broker->config)) {
        return obstacle;
    }
    for (int i = 0; i < broker->listeners.count; i++) {
        const struct listener *listener = &broker->listeners.items[i];
        if (listener->is_controller) {
            continue;
        }
        obstacle = weakness(broker, address, listener, api);
        /* An open listener beside one with a login is often meant for a private network. */
        if (!has_login && !is_forced(broker) && listener_needs_login(broker->config, listener)) {
            assert(obstacle != NULL);
            return obstacle;
        }
        has_equal = has_equal || obstacle == NULL;
    }
    return has_equal ? NULL : obstacle;
}

bool exposure_needs_login(const struct broker *broker)
{
    bool needs = false;
    for (int i = 0; i < broker->listeners.count; i++) {
        const struct listener *listener = &broker->listeners.items[i];
        if (!listener->is_controller || config_is_controller_only(broker->config)) {
            needs |= listener_needs_login(broker->config, listener);
        }
    }
    return needs;
}

static bool is_machine_name(struct view host)
{
    struct in6_addr parsed;
    char own[HOST_BYTES] = "";
    (void)gethostname(own, sizeof own - 1);
    return parse_address(host, &parsed) != AF_UNSPEC || host_is_loopback(host) ||
           is_named(host, view_text(own));
}

static bool is_own_name(const struct broker *broker, struct view address, struct view host)
{
    uint32_t count;
    const struct view *allowed =
        config_list(broker->config, CONFIG_OTTLA_HTTP_ALLOWED_HOSTS, &count);
    bool is_own = is_machine_name(host) || is_named(host, bound_host(address));
    for (int i = 0; i < broker->listeners.count; i++) {
        is_own |= is_named(host, broker->listeners.items[i].advertised_host);
    }
    for (uint32_t i = 0; i < count; i++) {
        is_own |= is_named(host, allowed[i]);
    }
    return is_own;
}

/* The host of "host", "host:port" or "[address]:port". */
static struct view host_of(struct view authority)
{
    bool is_bracketed = authority.length > 0 && authority.data[0] == '[';
    struct view host = view_slice(authority, is_bracketed, authority.length - is_bracketed);
    const uint8_t *end = memchr(host.data, is_bracketed ? ']' : ':', host.length);
    return view_slice(host, 0, end != NULL ? (size_t)(end - host.data) : host.length);
}

bool exposure_may_be_rebound(const struct broker *broker, struct view peer, struct view authority)
{
    struct view host = host_of(authority);
    bool is_own = broker != NULL ? is_own_name(broker, VIEW_EMPTY, host) : is_machine_name(host);
    return !is_own && host_is_loopback(host_of(peer));
}

const char *exposure_check_host(const struct broker *broker, struct view address,
                                struct evhttp_request *request)
{
    const char *host = evhttp_find_header(evhttp_request_get_input_headers(request), "Host");
    /* A browser always names the host, and a load balancer's check may not. */
    return host == NULL || is_own_name(broker, address, host_of(view_text(host)))
               ? NULL
               : "The Host header names no host of this node; add it to ottla.http.allowed.hosts.";
}

const char *exposure_check_origin(struct evhttp_request *request)
{
    const struct evkeyvalq *headers = evhttp_request_get_input_headers(request);
    const char *host = evhttp_find_header(headers, "Host");
    const char *origin = evhttp_find_header(headers, "Origin");
    const char *site = evhttp_find_header(headers, "Sec-Fetch-Site");
    const char *authority = origin != NULL ? strstr(origin, "://") : NULL;
    bool is_foreign =
        (origin != NULL &&
         (authority == NULL || host == NULL || strcasecmp(authority + 3, host) != 0)) ||
        (site != NULL && strcmp(site, "same-origin") != 0 && strcmp(site, "none") != 0);
    return is_foreign ? "Requests from other web pages are not allowed." : NULL;
}
