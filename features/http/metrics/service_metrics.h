/* The metrics of a process that runs only the Schema Registry or the REST Proxy. */
#ifndef OTTLA_FEATURES_HTTP_METRICS_SERVICE_METRICS_H
#define OTTLA_FEATURES_HTTP_METRICS_SERVICE_METRICS_H

#include "features/http/standalone.h"

struct evhttp_request;

/* Responds with those of /metrics. */
void service_metrics_respond(const struct http_standalone *process, struct evhttp_request *request);

/* Responds to a request on the JMX exporter's port. */
void service_beans_respond(const struct http_standalone *process, int connection_count,
                           struct evhttp_request *request);

#endif
