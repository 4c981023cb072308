/* Rules for the keys of consumer, share and streams groups that involve more than one key. */
#ifndef OTTLA_BROKER_CONFIG_GROUP_KEYS_H
#define OTTLA_BROKER_CONFIG_GROUP_KEYS_H

#include "base/arena.h"
#include "broker/config/config.h"

/* The only task assignor of streams groups. */
#define STREAMS_ASSIGNOR "sticky"

struct group_bounds {
    int64_t min;
    int64_t max;
};

/* The bounds that the broker's min and max keys set for a numeric group key, or for the broker key
 * behind one. Any other key is unbounded. */
struct group_bounds group_key_bounds(const struct config *config, enum config_key key);

/* Whether `value` is within those bounds; otherwise *why names the key that it violates. */
bool group_key_is_within(const struct config *config, enum config_key key, int64_t value,
                         struct arena *arena, struct view *why);

/* Parses one value of a group key into the form that is stored and shown. Statuses are those of
 * config_value_parse. The syntax of a filter is left to where_check_filter. */
MUST_USE enum status group_value_parse(enum config_key key, struct view text, struct arena *arena,
                                       struct view *value, struct view *why);

/* Checks a group's parsed values, indexed from GROUP_CONFIG_FIRST and null where it has none,
 * against the broker's bounds and each other. False sets *why. */
bool group_values_are_valid(const struct config *config,
                            const struct view values[GROUP_CONFIG_COUNT], struct arena *arena,
                            struct view *why);

/* Logs a warning for each group setting of the broker with which Kafka would not start. Release
 * 0.1.0 started with them, so they are not errors. */
void group_keys_warn(const struct config *config);

#endif
