/* The HTTP listener's thread and its route table. */
#include "broker/http/server.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <event2/http.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/http/connections.h"
#include "broker/http/health.h"
#include "broker/http/listen.h"
#include "broker/http/metrics/scraper.h"
#include "broker/http/response.h"
#include "broker/node.h"

struct http_server {
    struct broker *broker;
    struct event_base *base;
    struct http_connections *connections;
    struct scraper *scraper;
    int stop_fd;
    struct event *stop_event;
    pthread_t thread;
    bool has_thread;
};

static void get_index(struct http_server *server, struct evhttp_request *request)
{
    (void)server;
    http_respond_text(request, HTTP_OK, "Ottla serves /metrics, /health/live and /health/ready.");
}

static void get_live(struct http_server *server, struct evhttp_request *request)
{
    (void)server;
    http_respond_text(request, HTTP_OK, "live");
}

static void get_ready(struct http_server *server, struct evhttp_request *request)
{
    const char *reason = health_unready_reason(server->broker);
    http_respond_text(request, reason == NULL ? HTTP_OK : HTTP_SERVUNAVAIL,
                      reason == NULL ? "ready" : reason);
}

static void get_metrics(struct http_server *server, struct evhttp_request *request)
{
    scraper_request(server->scraper, request);
}

/* All routes take GET and HEAD, and change nothing: the listener has no authentication. */
static const struct route {
    const char *path;
    void (*handle)(struct http_server *server, struct evhttp_request *request);
} routes[] = {
    {"/", get_index},
    {"/health/live", get_live},
    {"/health/ready", get_ready},
    {"/metrics", get_metrics},
};

static void dispatch(void *context, struct evhttp_request *request)
{
    const char *path = evhttp_uri_get_path(evhttp_request_get_evhttp_uri(request));
    for (size_t i = 0; path != NULL && i < sizeof routes / sizeof routes[0]; i++) {
        if (strcmp(path, routes[i].path) != 0) {
            continue;
        }
        if ((evhttp_request_get_command(request) & (EVHTTP_REQ_GET | EVHTTP_REQ_HEAD)) != 0) {
            routes[i].handle(context, request);
        } else {
            evhttp_add_header(evhttp_request_get_output_headers(request), "Allow", "GET, HEAD");
            http_respond_text(request, HTTP_BADMETHOD, "This path takes only GET and HEAD.");
        }
        return;
    }
    http_respond_text(request, HTTP_NOTFOUND, "No such path; / lists them.");
}

static void stop_requested(evutil_socket_t fd, short what, void *argument)
{
    (void)fd;
    (void)what;
    event_base_loopbreak(argument);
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
    server->connections = http_connections_new(server->base, socket_fd, dispatch, server);
    server->scraper = scraper_new(server->broker, server->base, server->connections);
    if (server->scraper == NULL) {
        return EMFILE;
    }
    server->stop_event =
        event_new(server->base, server->stop_fd, EV_READ, stop_requested, server->base);
    event_add(server->stop_event, NULL);
    int error = pthread_create(&server->thread, NULL, thread_main, server);
    server->has_thread = error == 0;
    if (server->has_thread) {
        pthread_setname_np(server->thread, "http");
    }
    return error;
}

enum status http_server_start(struct broker *broker, struct http_server **server)
{
    int socket_fd = -1;
    *server = NULL;
    enum status status = http_listen(broker->config, &socket_fd);
    if (socket_fd < 0) {
        return status;
    }
    assert(status == STATUS_OK);
    *server = memory_new_zero(1, sizeof **server);
    (*server)->broker = broker;
    int error = start(*server, socket_fd);
    if (error != 0) {
        log_error("http",
                  "Cannot start the HTTP listener: %s. Raise the limits on open files and "
                  "processes.",
                  strerror(error));
    }
    return error == 0 ? STATUS_OK : STATUS_IO;
}

void http_server_stop(struct http_server *server)
{
    if (server == NULL) {
        return;
    }
    if (server->has_thread) {
        eventfd_write(server->stop_fd, 1);
        pthread_join(server->thread, NULL);
        server->has_thread = false;
    }
    http_connections_free(server->connections);
    server->connections = NULL;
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
    if (server->base != NULL) {
        event_base_free(server->base);
    }
    if (server->stop_fd >= 0) {
        close(server->stop_fd);
    }
    free(server);
}
