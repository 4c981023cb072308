/* Redpanda's properties as Ottla's configuration keys. */
#ifndef OTTLA_CLI_REDPANDA_BROKER_KEYS_H
#define OTTLA_CLI_REDPANDA_BROKER_KEYS_H

#include "client/util/props.h"

struct broker_keys {
    struct props keys;
    const char *local_server; /* the first Kafka listener, as HOST:PORT for rpk in this container */
    bool is_local_open;       /* it has neither TLS nor SASL */
    const char *user;         /* a value of --add-scram; may be null */
    struct strings other_seeds; /* of a first seed: if one of them runs, the cluster exists */
    bool has_login;
};

/* Takes the properties that it knows. `bootstrap_user` is the value of RP_BOOTSTRAP_USER, or null.
 * Returns an error message, or null. */
MUST_USE const char *broker_keys_derive(struct arena *arena, struct props *props,
                                        const char *bootstrap_user, struct broker_keys *result);

/* The key for a cluster property such as log_segment_size; null if there is none. */
const char *broker_keys_find(const char *property);

#endif
