/* MQTT's strings, topic names and topic filters (MQTT 5.0 sections 1.5.4, 4.7 and 4.8). */
#ifndef OTTLA_PROTOCOL_MQTT_TOPIC_H
#define OTTLA_PROTOCOL_MQTT_TOPIC_H

#include <stdbool.h>

#include "base/view.h"

enum { MQTT_MAX_LEVELS = 200 };

/* UTF-8 of at most 65,535 bytes, without control characters and noncharacters. */
bool mqtt_string_is_valid(struct view text);

/* For valid strings. Both also check the number of levels. */
bool mqtt_topic_is_valid(struct view topic);
bool mqtt_filter_is_valid(struct view filter);

/* Whether the filter's first level is $share. */
bool mqtt_filter_is_shared(struct view filter);

/* The filter without $share/GROUP/; the null view if a shared one lacks a part. */
struct view mqtt_filter_pattern(struct view filter);

/* Takes the first level. `rest` becomes the null view after the last one. */
struct view mqtt_next_level(struct view *rest);

/* Whether `filter` matches a topic name, or all that another filter matches. */
bool mqtt_filter_covers(struct view filter, struct view other);

/* Whether some topic name matches both filters. */
bool mqtt_filters_overlap(struct view first, struct view second);

/* The text that all matching topic names start with. */
struct view mqtt_filter_prefix(struct view filter);

#endif
