/* Whether the API may be served, and to which web pages. */
#ifndef OTTLA_BROKER_HTTP_API_EXPOSURE_H
#define OTTLA_BROKER_HTTP_API_EXPOSURE_H

#include <stdbool.h>

struct broker;
struct evhttp_request;
struct listener_security;

/* Null, or why the API is off. With ottla.http.api.enable=auto that is so if HTTP, which has this
 * security, would let in a client that the Kafka listeners keep out. */
const char *exposure_obstacle(const struct broker *broker, const struct listener_security *http);

/* Null, or the objection to a Host header that DNS rebinding could give. */
const char *exposure_check_host(const struct broker *broker, struct evhttp_request *request);

/* After that: null, or the objection to a request that a foreign web page has made. */
const char *exposure_check_origin(struct evhttp_request *request);

#endif
