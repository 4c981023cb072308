/* Rules for topic names, as org.apache.kafka.common.internals.Topic has them. Owns nothing; the
 * only failure is a wrong name, told in a sentence because tools show it. */
#include "broker/config/topic_name.h"

#include <assert.h>
#include <ctype.h>
#include <strings.h>

#include "protocol/consumption.h"

static bool is_legal(uint8_t byte)
{
    return byte < 0x80 && (isalnum(byte) || byte == '.' || byte == '_' || byte == '-');
}

static bool all_legal(struct view name)
{
    for (size_t i = 0; i < name.length; i++) {
        if (!is_legal(name.data[i])) {
            return false;
        }
    }
    return true;
}

enum status topic_name_check(struct view name, struct arena *arena, struct view *why)
{
    assert(arena != NULL && why != NULL);
    if (name.length == 0) {
        *why = VIEW_LITERAL("Invalid topic name: it is empty");
        return STATUS_INVALID;
    }
    if (view_is(name, ".") || view_is(name, "..")) {
        *why = arena_format(arena, "Invalid topic name '%.*s': it would be a path",
                            VIEW_PRINT(name));
        return STATUS_INVALID;
    }
    if (name.length > TOPIC_NAME_LONGEST) {
        *why = arena_format(arena,
                            "Invalid topic name '%.*s': it has more than %d characters",
                            VIEW_PRINT(name), TOPIC_NAME_LONGEST);
        return STATUS_INVALID;
    }
    if (!all_legal(name)) {
        *why = arena_format(arena,
                            "Invalid topic name '%.*s': only a-z, A-Z, 0-9, '.', '_' and '-' may "
                            "stand in it",
                            VIEW_PRINT(name));
        return STATUS_INVALID;
    }
    return STATUS_OK;
}

bool topic_names_collide(struct view a, struct view b)
{
    if (a.length != b.length) {
        return false;
    }
    for (size_t i = 0; i < a.length; i++) {
        uint8_t x = a.data[i] == '.' ? '_' : a.data[i];
        uint8_t y = b.data[i] == '.' ? '_' : b.data[i];
        if (x != y) {
            return false;
        }
    }
    return true;
}

bool topic_names_equal_any_case(struct view a, struct view b)
{
    return a.length == b.length &&
           strncasecmp((const char *)a.data, (const char *)b.data, a.length) == 0;
}

/* FNV-1a with a final mix. */
uint32_t topic_name_hash(struct view name)
{
    uint64_t hash = 14695981039346656037u;
    for (size_t i = 0; i < name.length; i++) {
        uint8_t byte = name.data[i] == '.' ? '_' : (uint8_t)tolower(name.data[i]);
        hash = (hash ^ byte) * 1099511628211u;
    }
    return (uint32_t)(hash ^ hash >> 32);
}

bool topic_has_coordinator(struct view name)
{
    return view_is(name, TOPIC_CONSUMER_OFFSETS) || view_is(name, TOPIC_TRANSACTION_STATE) ||
           view_is(name, TOPIC_SHARE_GROUP_STATE) || view_is(name, TOPIC_MQTT_STATE);
}

bool topic_is_internal(struct view name)
{
    return topic_has_coordinator(name) || view_is(name, CONSUMPTION_TOPIC);
}
