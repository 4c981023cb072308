/* Redpanda's cluster and topic properties, for `redpanda start`, rpk and the admin port. */
#ifndef OTTLA_CLIENT_REDPANDA_PROPERTIES_H
#define OTTLA_CLIENT_REDPANDA_PROPERTIES_H

#include "client/admin/configs.h"

struct redpanda_key {
    const char *property;
    const char *key;
};

/* The properties that are broker keys under another name. A null property ends the table. */
extern const struct redpanda_key redpanda_keys[];

/* The key for a property such as log_segment_size; null if there is none. */
const char *redpanda_key_of(const char *property);

/* Whether a setting without a key only tunes Redpanda, or asks for what Ottla does anyway. */
bool redpanda_is_needless(struct arena *arena, struct prop setting);

/* Whether a setting without a key turns on a measure of security or durability. */
bool redpanda_is_safeguard(struct arena *arena, struct prop setting);

/* Whether a property's name says that it may decide who gets in, or how long records stay. */
bool redpanda_is_decisive(const char *property);

/* Whether a setting without a key does so with this value, and is not known to be harmless. */
bool redpanda_is_unmet(struct arena *arena, struct prop setting);

/* Whether `redpanda start` applies the property, and all nodes must have the same value. */
bool redpanda_is_cluster_property(const char *property);

/* The value for a scalar of YAML. Null lifts a limit of retention, and is otherwise empty. */
const char *redpanda_value_of(const char *property, const char *text);

/* The configuration of the first broker. */
MUST_USE bool redpanda_read_config(struct client *client, struct arena *arena,
                                   struct resource_config *config);

/* Sets all cluster properties or none; a null value restores the default. A key that needs a
 * restart can only be confirmed. So can every key without `may_change`. Appends the needless
 * properties to `skipped`. */
MUST_USE bool redpanda_set_properties(struct client *client, struct arena *arena,
                                      struct props settings, bool may_change,
                                      struct strings *skipped);

#endif
