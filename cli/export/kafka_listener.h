/* The TLS and SASL settings with which a listener of Kafka admits the same clients as Ottla's,
 * under the same names. Whatever Ottla infers is written out, and the rest is a loss. */
#ifndef OTTLA_CLI_EXPORT_KAFKA_LISTENER_H
#define OTTLA_CLI_EXPORT_KAFKA_LISTENER_H

#include "broker/config/listeners.h"
#include "cli/export/plan.h"

struct kafka_listener {
    struct plan *plan;
    const struct listener *source; /* Ottla's, whose settings it gets */
    const char *name;              /* on Kafka */
    bool is_served;                /* else the node only connects to it */
    const char *node_mechanism;    /* with which the node logs in there; null: it does not */
    bool needs_plain;              /* the node's SCRAM login becomes one by PLAIN */

    /* The results are added to these. */
    struct props *props;
    struct strings *java_options;
};

/* Adds its listener.name.NAME.* keys, and its losses to the plan's review. */
void kafka_listener_translate(const struct kafka_listener *listener);

/* The name of a listener's own key, as Kafka spells it. */
const char *kafka_listener_key(struct arena *arena, const char *listener, const char *key);

#endif
