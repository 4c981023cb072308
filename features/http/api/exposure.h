/* Whether the API may be served, and to which web pages. `address` is the listener's HOST:PORT. */
#ifndef OTTLA_FEATURES_HTTP_API_EXPOSURE_H
#define OTTLA_FEATURES_HTTP_API_EXPOSURE_H

#include "broker/security/node_security.h"

struct broker;
struct evhttp_request;

/* The security of the API: that of the HTTP listener, and if that has no login, the login of a
 * SASL listener. */
struct listener_security exposure_api_security(const struct broker *broker, struct view address,
                                               const struct listener_security *http);

/* Null, or why the API is off. With ottla.http.api.enable=auto it is on only if some Kafka listener
 * lets in the same clients, and it has a login if any Kafka listener has one. */
const char *exposure_obstacle(const struct broker *broker, struct view address,
                              const struct listener_security *api);

/* Whether some listener for clients needs a login. On a node that is only a controller, all
 * listeners count. */
bool exposure_needs_login(const struct broker *broker);

/* Null, or the objection to a Host header that DNS rebinding could give. */
const char *exposure_check_host(const struct broker *broker, struct view address,
                                struct evhttp_request *request);

/* For ports that take any Host, whose names are not all known: whether a web page on this machine
 * calls one by a foreign name, as after DNS rebinding. `authority` is the Host header of a request
 * with an Origin. `broker` is null in a service's process. */
bool exposure_may_be_rebound(const struct broker *broker, struct view peer, struct view authority);

/* Null, or the objection to a request that a foreign web page has made. It needs a Host header. */
const char *exposure_check_origin(struct evhttp_request *request);

#endif
