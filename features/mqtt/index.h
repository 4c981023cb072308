/* The offsets of each MQTT topic in one partition. A search never misses an offset that was added;
 * with little memory it gives more than those. Pure. */
#ifndef OTTLA_FEATURES_MQTT_INDEX_H
#define OTTLA_FEATURES_MQTT_INDEX_H

#include "base/view.h"
#include "features/mqtt/spans.h"

enum { MQTT_INDEX_MAX_FOUND = 128 };

struct mqtt_index;

/* The seed keeps clients from choosing topics whose hashes collide. */
struct mqtt_index *mqtt_index_new(uint64_t seed);
void mqtt_index_free(struct mqtt_index *index);

/* Adds a message of a valid topic, in any order, and shrinks the index if it exceeds the size. */
void mqtt_index_add(struct mqtt_index *index, struct view topic, int64_t offset, size_t max_bytes);

/* Gives up precision if the index exceeds the size. */
void mqtt_index_fit(struct mqtt_index *index, size_t max_bytes);

/* Its memory. */
size_t mqtt_index_bytes(const struct mqtt_index *index);

/* Fills an empty set with at most MQTT_INDEX_MAX_FOUND spans of the window that cover the matches
 * of the filters. Returns the offset up to which it is complete. */
int64_t mqtt_index_search(const struct mqtt_index *index, const struct view *filters, size_t count,
                          struct span window, struct spans *found);

#endif
