/* The security of the HTTP listener, which is that of the listener name in
 * ottla.http.listener.name: TLS, the login of each request, and its authorization. */
#ifndef OTTLA_FEATURES_HTTP_SECURITY_GATE_H
#define OTTLA_FEATURES_HTTP_SECURITY_GATE_H

#include "base/status.h"
#include "features/http/connections.h"
#include "broker/security/acl.h"

struct broker;
struct http_gate;
struct listener_security;

/* Gets a request that has passed. The principal is valid during the call. */
typedef void http_admitted_handler(void *context, struct evhttp_request *request,
                                   const struct principal *principal);

/* Reads the settings and the key stores; the broker's security must be open. On a failure it logs
 * the key and the cause. The gate is to be freed in any case. `first` is null, or the gate
 * of another address, whose key stores this one shares. */
MUST_USE enum status http_gate_open(struct broker *broker, struct view address,
                                    const struct http_gate *first, struct http_gate **gate);

/* The security of the API, whose TLS is that of all paths. All zero without TLS and login. */
const struct listener_security *http_gate_security(const struct http_gate *gate);

/* That which /metrics requires. It borrows no login from a Kafka listener. */
const struct listener_security *http_gate_metrics_security(const struct http_gate *gate);

/* For an exporter's port: whoever passes that security gets the series with names. */
void http_gate_open_names(struct http_gate *gate);

/* False if the system has no thread or descriptor left. */
MUST_USE bool http_gate_start(struct http_gate *gate, struct event_base *base,
                              struct http_connections *connections, http_admitted_handler *admitted,
                              void *context);

/* Authenticates the request, now or later: it goes to the handler, or gets an error response.
 * With a `user`, it needs no login and runs as that one. */
void http_gate_check(struct http_gate *gate, struct evhttp_request *request, const char *user);

/* Whether an admitted request gets metrics; if not, it responds with 403. Series with names need
 * Describe on the cluster, and a login if Kafka clients need one. */
MUST_USE bool http_gate_authorize_metrics(const struct http_gate *gate,
                                          struct evhttp_request *request,
                                          const struct principal *principal, bool *shows_names);

/* After the HTTP thread has ended, and before the broker is freed. Null is allowed. */
void http_gate_free(struct http_gate *gate);

#endif
