/* This node's dynamic store settings (broker/config/store_keys.h), encoded in one buffer, and their
 * copy in the data directory. A node needs that copy to connect before it has the metadata log. */
#ifndef OTTLA_BROKER_SECURITY_DYNAMIC_STORES_H
#define OTTLA_BROKER_SECURITY_DYNAMIC_STORES_H

#include "base/buffer.h"
#include "broker/config/store_keys.h"

/* Appends a setting whose value is not null. */
void dynamic_stores_add(struct buffer *settings, struct view name, struct view value);

/* Takes the first setting off `rest`; false at the end, or if the bytes are malformed. */
bool dynamic_stores_next(struct view *rest, struct store_setting *setting);

/* Whether the name is a store key of that listener; if so, *key says which. */
bool dynamic_stores_is_of(struct view name, struct view listener, enum config_key *key);

/* The listener's setting of the key; its value is null if there is none. */
struct store_setting dynamic_stores_find(struct view settings, struct view listener,
                                         enum config_key key);

/* Appends the directory's copy, if it has a valid one. A failure is logged. */
void dynamic_stores_read(const char *directory, struct buffer *settings);

/* Replaces the copy, or removes it if there are no settings. A failure is logged. */
void dynamic_stores_write(const char *directory, struct view settings);

#endif
