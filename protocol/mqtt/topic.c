/* Filters are compared level by level, without recursion. */
#include "protocol/mqtt/topic.h"

#include <assert.h>
#include <string.h>

#include "base/utf8.h"

/* The standard lets clients disconnect on these, so one such message could block a session. */
static bool is_disallowed(const uint8_t *bytes, size_t length)
{
    assert(length >= 1 && length <= 4);
    uint32_t code = length == 1 ? bytes[0] : bytes[0] & (0x7fU >> length);
    for (size_t i = 1; i < length; i++) {
        code = code << 6 | (bytes[i] & 0x3fU);
    }
    return code < 0x20 || (code >= 0x7f && code <= 0x9f) || (code >= 0xfdd0 && code <= 0xfdef) ||
           (code & 0xfffe) == 0xfffe;
}

bool mqtt_string_is_valid(struct view text)
{
    if (text.data == NULL || text.length > UINT16_MAX) {
        return false;
    }
    for (size_t at = 0, length; at < text.length; at += length) {
        length = text.data[at] < 0x80 ? 1 : utf8_character_length(text.data + at, text.length - at);
        if (length == 0 || is_disallowed(text.data + at, length)) {
            return false;
        }
    }
    return true;
}

static size_t before_wildcard(struct view text)
{
    size_t at = 0;
    while (at < text.length && text.data[at] != '+' && text.data[at] != '#') {
        at++;
    }
    return at;
}

static bool is(struct view level, uint8_t wildcard)
{
    return level.length == 1 && level.data[0] == wildcard;
}

bool mqtt_topic_is_valid(struct view topic)
{
    size_t levels = 1;
    for (size_t i = 0; i < topic.length; i++) {
        levels += topic.data[i] == '/';
    }
    return topic.length > 0 && levels <= MQTT_MAX_LEVELS && before_wildcard(topic) == topic.length;
}

struct view mqtt_next_level(struct view *rest)
{
    assert(rest->data != NULL);
    const uint8_t *slash = memchr(rest->data, '/', rest->length);
    struct view level = {rest->data, slash != NULL ? (size_t)(slash - rest->data) : rest->length};
    *rest = slash != NULL ? (struct view){slash + 1, rest->length - level.length - 1} : VIEW_NULL;
    return level;
}

bool mqtt_filter_is_shared(struct view filter)
{
    return view_is(mqtt_next_level(&filter), "$share");
}

struct view mqtt_filter_pattern(struct view filter)
{
    if (!mqtt_filter_is_shared(filter)) {
        return filter;
    }
    mqtt_next_level(&filter);
    return filter.data != NULL && mqtt_topic_is_valid(mqtt_next_level(&filter)) ? filter
                                                                                : VIEW_NULL;
}

bool mqtt_filter_is_valid(struct view filter)
{
    struct view rest = mqtt_filter_pattern(filter);
    bool is_valid = rest.length > 0;
    for (int levels = 1; is_valid && rest.data != NULL; levels++) {
        struct view level = mqtt_next_level(&rest);
        is_valid =
            levels <= MQTT_MAX_LEVELS && (before_wildcard(level) == level.length ||
                                          is(level, '+') || (is(level, '#') && rest.data == NULL));
    }
    return is_valid;
}

/* [MQTT-4.7.2-1] */
static bool hides(struct view filter, struct view other)
{
    assert(filter.length > 0 && other.length > 0);
    return other.data[0] == '$' && (filter.data[0] == '+' || filter.data[0] == '#');
}

bool mqtt_filter_covers(struct view filter, struct view other)
{
    if (hides(filter, other)) {
        return false;
    }
    while (filter.data != NULL && other.data != NULL && !is(filter, '#')) {
        struct view own = mqtt_next_level(&filter);
        struct view level = mqtt_next_level(&other);
        if (is(own, '+') ? is(level, '#') : !view_equal(own, level)) {
            return false;
        }
    }
    return filter.data == NULL ? other.data == NULL : is(filter, '#');
}

bool mqtt_filters_overlap(struct view first, struct view second)
{
    if (hides(first, second) || hides(second, first)) {
        return false;
    }
    while (!is(first, '#') && !is(second, '#')) {
        if (first.data == NULL || second.data == NULL) {
            return first.data == second.data;
        }
        struct view a = mqtt_next_level(&first);
        struct view b = mqtt_next_level(&second);
        if (!is(a, '+') && !is(b, '+') && !view_equal(a, b)) {
            return false;
        }
    }
    return true;
}

struct view mqtt_filter_prefix(struct view filter)
{
    assert(filter.length > 0);
    size_t length = before_wildcard(filter);
    bool matches_parent = length > 0 && length < filter.length && filter.data[length] == '#';
    return view_slice(filter, 0, length - matches_parent);
}
