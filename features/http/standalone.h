/* The HTTP listeners of a process that runs only the Schema Registry or the REST Proxy. */
#ifndef OTTLA_FEATURES_HTTP_STANDALONE_H
#define OTTLA_FEATURES_HTTP_STANDALONE_H

#include "features/http/api/call.h"
#include "base/status.h"

struct tls_context;

enum { HTTP_STANDALONE_BUDGET_BYTES = 512 * 1024 * 1024 };

struct http_standalone {
    enum http_service kind;
    const struct http_api *api;
    void *service;
    struct service_memory *memory;
    struct {
        int fd;                  /* listening; it is taken over */
        struct tls_context *tls; /* null: plain HTTP */
    } listeners[HTTP_SERVICE_MAX_LISTENERS];
    int listener_count;
    int32_t idle_ms;     /* of connections; 0: the default */
    const char *origins; /* the web pages that may call it: "*", or a list with commas */
    const char *methods; /* for those */
    const char *headers;
    /* Status 200, 401 or 403 for a request with that header, which may be null. It may set the
     * user, to a name that the login owns. Null: no login. */
    int (*admit)(const void *login, const char *path, const char *authorization, struct view *user);
    const void *login;
    int stop_fd;
    int64_t started_wall_ms;
    struct jmx_exporter *exporter;
    int exporter_fd; /* listening, and taken over; -1: the exporter is not served */
};

/* Serves on the calling thread until stop_fd is readable. False if descriptors run out. */
MUST_USE bool http_standalone_run(const struct http_standalone *settings);

#endif
