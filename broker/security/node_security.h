/* The security of a node's listeners, and of its connections to the listeners of other nodes. Both
 * come from the keys of the listener's name: listener.name.NAME.KEY, or else KEY. */
#ifndef OTTLA_BROKER_SECURITY_NODE_SECURITY_H
#define OTTLA_BROKER_SECURITY_NODE_SECURITY_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/status.h"
#include "broker/config/config.h"
#include "broker/config/listeners.h"
#include "broker/security/node_tls.h"
#include "broker/security/principal_rules.h"
#include "broker/security/sasl_listener.h"
#include "security/tls_context.h"

struct node_security;

/* The requirements of a secured listener for its connections. */
struct listener_security {
    struct tls_context *tls; /* null: SASL_PLAINTEXT */
    struct principal_rules *principal_rules;
    struct sasl_listener *sasl; /* null: SSL */
    bool requires_certificate;  /* of HTTP, whose handshake does not enforce it */
};

/* How this node connects to a listener that is not PLAINTEXT. */
struct dial_security {
    struct tls_context *tls;    /* null: SASL_PLAINTEXT */
    struct sasl_provider *sasl; /* null: SSL */
    enum sasl_mechanism mechanism;
    const char *failure; /* null, or why the node cannot connect there */
};

/* Sets the `security` of each listener, and prepares the connections to other nodes if there are
 * any. On a failure it logs the key and the cause. The result is to be freed in any case, and the
 * configuration, the data directory's path and `is_serving` must outlive it. */
MUST_USE enum status node_security_open(const struct config *config, struct listeners *listeners,
                                        const char *directory, bool in_cluster,
                                        const atomic_bool *is_serving,
                                        struct node_security **security);

/* The security of the HTTP listener, by the name and protocol of `like`; before the shards run. Its
 * handshake only requests a client certificate, so that health checks need none. Null, with a log
 * line, on a failure. It lives as long as `security`. */
const struct listener_security *node_security_add_http(struct node_security *security,
                                                       const struct listener *like);

/* The same for another listener that is not in `listeners`, with the usual handshake. */
const struct listener_security *node_security_add_listener(struct node_security *security,
                                                           const struct listener *like);

/* Fails this node's logins that wait for an identity provider, now and later. Null is allowed. */
void node_security_cancel_logins(struct node_security *security);

/* Null is allowed. No connection may be left. */
void node_security_free(struct node_security *security);

/* For a listener of that name and protocol on any node; null for PLAINTEXT. It lives as long as
 * `security`. Safe from every thread. */
const struct dial_security *node_security_dial(struct node_security *security, struct view name,
                                               enum security_protocol protocol);

/* The same for the listener on which the controllers are reached. */
const struct dial_security *node_security_dial_controller(const struct node_security *security);

/* Whether any listener takes groups from tokens. Safe from every thread. */
bool node_security_reads_groups(struct node_security *security);

/* The users that SCRAM logins are checked against. */
struct credentials *node_security_credentials(const struct node_security *security);

/* The TLS contexts, for changes of their stores. */
struct node_tls *node_security_tls(const struct node_security *security);

/* Reloads the key stores and trust stores that have changed, at most once a second. One thread
 * calls it. */
void node_security_tick(struct node_security *security, uint64_t now_ms);

#endif
