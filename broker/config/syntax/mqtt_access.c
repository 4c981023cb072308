/* A rule has three words and a filter, which may contain spaces. */
#include "broker/config/syntax/mqtt_access.h"

#include <string.h>

#include "broker/config/value.h"
#include "protocol/mqtt/topic.h"

bool mqtt_rule_is_filter(struct view text)
{
    return mqtt_string_is_valid(text) && mqtt_filter_is_valid(text) && !mqtt_filter_is_shared(text);
}

static struct view take_word(struct view *rest)
{
    struct view word = {rest->data, 0};
    while (word.length < rest->length && rest->data[word.length] > ' ') {
        word.length++;
    }
    size_t next = word.length;
    while (next < rest->length && rest->data[next] <= ' ') {
        next++;
    }
    *rest = view_slice(*rest, next, rest->length - next);
    return word;
}

static bool read_access_rule(struct view text, struct mqtt_access_rule *rule)
{
    struct view verdict = take_word(&text);
    rule->user = take_word(&text);
    struct view rights = take_word(&text);
    if (view_starts_with(rule->user, VIEW_LITERAL("User:"))) {
        rule->user = view_slice(rule->user, strlen("User:"), rule->user.length - strlen("User:"));
    }
    rule->filter = text;
    rule->allows = view_is(verdict, "allow");
    rule->rights = view_is(rights, "readwrite") ? MQTT_READ | MQTT_WRITE
                   : view_is(rights, "read")    ? MQTT_READ
                   : view_is(rights, "write")   ? MQTT_WRITE
                                                : 0;
    return (rule->allows || view_is(verdict, "deny")) && rule->rights != 0 &&
           mqtt_rule_is_filter(text);
}

struct view mqtt_access_parse(struct view text, struct arena *arena, struct mqtt_access *access)
{
    const struct view too_long = VIEW_LITERAL("ottla.mqtt.access.rules is too long");
    struct view *items;
    uint32_t count;
    *access = (struct mqtt_access){.is_set = text.data != NULL};
    if (text.data == NULL) {
        return VIEW_NULL;
    }
    if (config_list_split(text, arena, &items, &count) != STATUS_OK) {
        return too_long;
    }
    access->rules = arena_take(arena, (size_t)count + 1, sizeof *access->rules);
    if (access->rules == NULL) {
        return too_long;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!read_access_rule(items[i], &access->rules[i])) {
            struct view why = arena_format(arena,
                                           "ottla.mqtt.access.rules: \"%.*s\" is not of the form "
                                           "\"allow|deny USER read|write|readwrite FILTER\"",
                                           VIEW_PRINT(items[i]));
            return why.data != NULL ? why : too_long;
        }
    }
    access->count = count;
    return VIEW_NULL;
}
