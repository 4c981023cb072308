/* The TLS contexts of a node: their settings from the static and the dynamic configuration, and
 * their reloads. Safe from every thread; the functions may read files. */
#ifndef OTTLA_BROKER_SECURITY_NODE_TLS_H
#define OTTLA_BROKER_SECURITY_NODE_TLS_H

#include "broker/config/config.h"
#include "broker/config/store_keys.h"
#include "security/tls_context.h"

struct node_tls;

enum tls_side { TLS_SIDE_LISTENER, TLS_SIDE_HTTP, TLS_SIDE_DIAL };

struct tls_use {
    const char *listener;
    enum tls_side side;
    bool has_sasl;
    bool is_inter_broker;
};

/* The configuration and the path of the data directory must outlive it. */
struct node_tls *node_tls_new(const struct config *config, const char *directory);

/* Null is allowed. Frees the contexts. */
void node_tls_free(struct node_tls *tls);

/* A context that lives as long as `tls`, and so must the listener's name; null on a failure. */
struct tls_context *node_tls_add(struct node_tls *tls, struct tls_use use,
                                 struct security_failure *failure);

/* Whether ssl.client.auth is "required" for that use. HTTP's handshake only requests it. */
bool node_tls_requires_certificate(const struct node_tls *tls, struct tls_use use);

/* Reloads the stores whose files have changed, unless another thread is at work. */
void node_tls_reload(struct node_tls *tls);

/* Validates changes of this node's dynamic settings, which `replaces` all others or are added to
 * them. It first reloads the files that have changed, so naming the same path is a reload. */
MUST_USE bool node_tls_validate(struct node_tls *tls, const struct store_setting *changes,
                                size_t count, bool replaces, struct security_failure *failure);

/* Applies the dynamic settings of the metadata log; those of other brokers are skipped. */
void node_tls_update(struct node_tls *tls, const struct store_setting *settings, size_t count);

#endif
