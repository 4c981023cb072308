/* The listening sockets of ottla.http.listener and of the services with ports of their own. */
#include "features/http/listen.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "broker/config/config.h"
#include "broker/config/endpoint.h"

enum { DEFAULT_PORT = 9404, DEFAULT_PROXY_PORT = 8082, BACKLOG = 1024 };

/* Returns an errno value. Accepted sockets inherit TCP_NODELAY. */
static int bind_address(const struct addrinfo *address, int *fd)
{
    int on = 1;
    int off = 0;
    assert(*fd < 0);
    *fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*fd < 0) {
        return errno;
    }
    setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    setsockopt(*fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (address->ai_family == AF_INET6) {
        setsockopt(*fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    }
    if (bind(*fd, address->ai_addr, address->ai_addrlen) == 0 && listen(*fd, BACKLOG) == 0) {
        return 0;
    }
    int error = errno;
    close(*fd);
    *fd = -1;
    return error;
}

/* Binds one address: for an empty host the dual-stack wildcard, and for a name IPv4 if it has
 * both kinds. Falls back to the other family. Returns an errno value. */
int http_bind(struct view host, uint16_t port, int *fd)
{
    char name[NI_MAXHOST];
    char service[sizeof "65535"];
    bool is_any = host.length == 0;
    const int families[] = {is_any ? AF_INET6 : AF_INET, is_any ? AF_INET : AF_INET6};
    int error = EADDRNOTAVAIL;
    snprintf(name, sizeof name, "%.*s", VIEW_PRINT(host));
    snprintf(service, sizeof service, "%u", port);
    for (int i = 0; i < 2 && *fd < 0 && error != EADDRINUSE; i++) {
        struct addrinfo hints = {.ai_family = families[i],
                                 .ai_socktype = SOCK_STREAM,
                                 .ai_flags = AI_PASSIVE | AI_NUMERICSERV};
        struct addrinfo *found = NULL;
        if (getaddrinfo(is_any ? NULL : name, service, &hints, &found) == 0) {
            error = bind_address(found, fd);
            freeaddrinfo(found);
        }
    }
    return error;
}

void http_log_address(int fd, bool has_tls, const char *served)
{
    struct sockaddr_storage address = {0};
    socklen_t length = sizeof address;
    char host[NI_MAXHOST] = "";
    char port[NI_MAXSERV] = "";
    getsockname(fd, (struct sockaddr *)&address, &length);
    getnameinfo((struct sockaddr *)&address, length, host, sizeof host, port, sizeof port,
                NI_NUMERICHOST | NI_NUMERICSERV);
    bool is_ipv6 = address.ss_family == AF_INET6;
    log_info("http", "Serving %s on %s://%s%s%s:%s", served, has_tls ? "https" : "http",
             is_ipv6 ? "[" : "", host, is_ipv6 ? "]" : "", port);
}

enum status http_listen(const struct config *config, bool has_tls, int *fd)
{
    struct view text = config_text(config, CONFIG_OTTLA_HTTP_LISTENER);
    struct view host = VIEW_EMPTY;
    uint16_t port = 0;
    if (fd != NULL) {
        *fd = -1;
    }
    if (text.length == 0) {
        return STATUS_OK;
    }
    if (!host_port_parse(text, &host, &port) || memchr(text.data, '/', text.length) != NULL) {
        log_error("config",
                  "ottla.http.listener=%.*s is invalid. Write host:port, as in "
                  "127.0.0.1:9404, or leave it empty to turn HTTP off.",
                  VIEW_PRINT(text));
        return STATUS_INVALID;
    }
    if (fd == NULL) {
        return STATUS_OK;
    }
    int error = http_bind(host, port, fd);
    if (error == 0) {
        http_log_address(*fd, has_tls, "/metrics, /health/live and /health/ready");
        return STATUS_OK;
    }
    assert(*fd < 0);
    bool is_optional = (error == EADDRINUSE && port == DEFAULT_PORT) ||
                       config_origin(config, CONFIG_OTTLA_HTTP_LISTENER) == CONFIG_ORIGIN_DEFAULT;
    log_at(is_optional ? LOG_WARN : LOG_ERROR, "http",
           "Cannot bind ottla.http.listener=%.*s: %s. %sSet another address, or an empty one to "
           "turn HTTP off.",
           VIEW_PRINT(text), strerror(error),
           is_optional ? "Running without metrics and health checks. " : "");
    return is_optional ? STATUS_OK : STATUS_IO;
}

enum status http_listen_for(enum http_service service, const char *key, struct view address,
                            bool has_tls, int *fd)
{
    struct view host = VIEW_EMPTY;
    uint16_t port = 0;
    if (fd != NULL) {
        *fd = -1;
    }
    if (!host_port_parse(address, &host, &port) ||
        memchr(address.data, '/', address.length) != NULL) {
        log_error("config", "%s=%.*s is invalid. Write host:port, as in 127.0.0.1:8081.", key,
                  VIEW_PRINT(address));
        return STATUS_INVALID;
    }
    if (fd == NULL) {
        return STATUS_OK;
    }
    int error = http_bind(host, port, fd);
    assert((error == 0) == (*fd >= 0));
    if (error == EADDRINUSE && port == DEFAULT_PROXY_PORT &&
        strcmp(key, http_service_infos[HTTP_SERVICE_PROXY].listener_key) == 0) {
        log_warn("http", "Running without the REST Proxy: %s=%.*s is in use.", key,
                 VIEW_PRINT(address));
        return STATUS_OK;
    }
    if (error != 0) {
        log_error("http", "Cannot bind %s=%.*s: %s.", key, VIEW_PRINT(address), strerror(error));
        return STATUS_IO;
    }
    char served[32];
    snprintf(served, sizeof served, "the %s", http_service_infos[service].name);
    http_log_address(*fd, has_tls, served);
    return STATUS_OK;
}
