/* The keys of a listener's TLS stores, which can be set for one broker while it runs (KIP-226). */
#ifndef OTTLA_BROKER_CONFIG_STORE_KEYS_H
#define OTTLA_BROKER_CONFIG_STORE_KEYS_H

#include <stdbool.h>

#include "base/view.h"
#include "broker/config/keys.h"

enum { STORE_SETTINGS_MAX = 200, STORE_LISTENER_MAX_BYTES = 255 }; /* for one broker */

struct store_setting {
    struct view broker; /* its id as text */
    struct view name;   /* listener.name.NAME.KEY */
    struct view value;  /* in a change, null removes it */
};

/* Whether the key names a store, holds one, or has its type or password. */
bool store_key_is_dynamic(enum config_key key);

/* Splits listener.name.NAME.KEY; false for any other name, and for other keys than those above. */
bool store_key_parse(struct view name, struct view *listener, enum config_key *key);

#endif
