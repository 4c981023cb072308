/* Keys that a listener may have for itself, as listener.name.NAME.KEY. */
#ifndef OTTLA_BROKER_CONFIG_LISTENER_KEYS_H
#define OTTLA_BROKER_CONFIG_LISTENER_KEYS_H

#include <stdbool.h>

#include "base/view.h"
#include "broker/config/config.h"

struct listener;

#define LISTENER_KEY_PREFIX "listener.name."

/* Both live as long as the configuration. */
struct listener_value {
    struct view name;  /* of the key that gave it */
    struct view value; /* trimmed; null: not set */
    bool is_own;       /* the listener has the key for itself */
};

/* The listener's own value, or else the broker's. Case does not matter in the listener's name, and
 * '.', '_' and '-' count as equal, because an environment variable easily gets them wrong. */
struct listener_value listener_value(const struct config *config, struct view listener,
                                     enum config_key key);

/* Whether the name is that listener's own form of the key, compared as above. */
bool listener_key_names(struct view name, struct view listener, enum config_key key);

/* Whether listener_value is asked for the key. */
bool listener_key_is_used(enum config_key key);

/* Whether a client needs a certificate. A SASL listener asks for one only by a key of its own. */
bool listener_needs_certificate(const struct config *config, const struct listener *listener);

/* Whether a client needs a certificate or a SASL login. */
bool listener_needs_login(const struct config *config, const struct listener *listener);

#endif
