/* Both lists are short, and are searched in order. */
#include "features/mqtt/rules.h"

#include <assert.h>
#include <string.h>

#include "base/buffer.h"
#include "base/log.h"
#include "broker/config/topic_name.h"
#include "protocol/mqtt/topic.h"

struct topic_rule {
    struct view filter;
    int topic;
};

/* Its index, or -1. */
static int add_topic(struct mqtt_rules *rules, struct view name, struct arena *arena)
{
    struct view why;
    for (int i = 0; i < rules->topic_count; i++) {
        if (view_equal(rules->topics[i], name)) {
            return i;
        }
    }
    if (topic_name_check(name, arena, &why) != STATUS_OK ||
        view_starts_with(name, VIEW_LITERAL("__")) || rules->topic_count == MQTT_MAX_TOPICS) {
        return -1;
    }
    rules->topics[rules->topic_count] = name;
    return rules->topic_count++;
}

static bool read_topic_rule(struct mqtt_rules *rules, struct view text, struct arena *arena,
                            struct topic_rule *rule)
{
    const uint8_t *colon = memrchr(text.data, ':', text.length);
    if (colon == NULL) {
        return false;
    }
    size_t at = (size_t)(colon - text.data);
    rule->filter = view_slice(text, 0, at);
    rule->topic = add_topic(rules, view_slice(text, at + 1, text.length - at - 1), arena);
    return mqtt_rule_is_filter(rule->filter) && rule->topic >= 0;
}

bool mqtt_rules_read(const struct config *config, struct arena *arena, struct mqtt_rules *rules)
{
    struct view fallback = config_text(config, CONFIG_OTTLA_MQTT_DEFAULT_TOPIC);
    const struct view *items =
        config_list(config, CONFIG_OTTLA_MQTT_TOPIC_RULES, &rules->mapping_count);
    rules->topics = arena_take(arena, rules->mapping_count + 1, sizeof *rules->topics);
    rules->mapping = arena_take(arena, rules->mapping_count + 1, sizeof *rules->mapping);
    assert(rules->topics != NULL && rules->mapping != NULL);
    if (add_topic(rules, fallback, arena) < 0) {
        log_error("config",
                  "ottla.mqtt.default.topic: \"%.*s\" is not a valid topic name, or "
                  "starts with two underscores.",
                  VIEW_PRINT(fallback));
        return false;
    }
    for (uint32_t i = 0; i < rules->mapping_count; i++) {
        if (!read_topic_rule(rules, items[i], arena, &rules->mapping[i])) {
            log_error("config",
                      "ottla.mqtt.topic.rules: \"%.*s\" is not a valid FILTER:TOPIC, such as "
                      "sensors/#:readings, or the rules name more than %d topics.",
                      VIEW_PRINT(items[i]), MQTT_MAX_TOPICS - 1);
            return false;
        }
    }
    struct view why = mqtt_access_parse(config_text(config, CONFIG_OTTLA_MQTT_ACCESS_RULES), arena,
                                        &rules->access);
    if (why.data != NULL) {
        log_error("config", "%s.", (const char *)why.data);
    }
    return why.data == NULL;
}

int mqtt_rules_topic(const struct mqtt_rules *rules, struct view topic)
{
    assert(rules->topic_count > 0);
    for (uint32_t i = 0; i < rules->mapping_count; i++) {
        if (mqtt_filter_covers(rules->mapping[i].filter, topic)) {
            return rules->mapping[i].topic;
        }
    }
    return 0;
}

uint64_t mqtt_rules_topics(const struct mqtt_rules *rules, struct view filter)
{
    uint64_t topics = 0;
    for (uint32_t i = 0; i < rules->mapping_count; i++) {
        const struct topic_rule *rule = &rules->mapping[i];
        topics |= (uint64_t)mqtt_filters_overlap(rule->filter, filter) << rule->topic;
        if (mqtt_filter_covers(rule->filter, filter)) {
            assert(topics != 0);
            return topics;
        }
    }
    return topics | 1;
}

/* False if a variable's value could reach the topics of another client. */
static bool expand(struct view filter, const struct mqtt_question *question, struct buffer *out)
{
    out->length = 0;
    for (size_t i = 0; i < filter.length; i++) {
        uint8_t variable = filter.data[i] == '%' && i + 1 < filter.length ? filter.data[i + 1] : 0;
        struct view part = view_slice(filter, i, 1);
        if (variable == 'u' || variable == 'c') {
            part = variable == 'u' ? question->user : question->client_id;
            if (!mqtt_topic_is_valid(part) || memchr(part.data, '/', part.length) != NULL) {
                return false;
            }
            i++;
        }
        buffer_append(out, part.data, part.length);
    }
    return true;
}

bool mqtt_rules_allow(const struct mqtt_access *access, const struct mqtt_question *question)
{
    assert(question->right == MQTT_READ || question->right == MQTT_WRITE);
    struct buffer filter = {0};
    bool is_allowed = !access->is_set;
    bool is_denied = false;
    for (uint32_t i = 0; i < access->count && !is_denied; i++) {
        const struct mqtt_access_rule *rule = &access->rules[i];
        if (!(rule->rights & question->right) ||
            !(view_is(rule->user, "*") || view_equal(rule->user, question->user))) {
            continue;
        }
        if (!expand(rule->filter, question, &filter)) {
            is_denied = !rule->allows;
        } else if (rule->allows) {
            is_allowed |= mqtt_filter_covers(buffer_view(&filter), question->name);
        } else {
            is_denied = (question->needs_all ? mqtt_filters_overlap : mqtt_filter_covers)(
                buffer_view(&filter), question->name);
        }
    }
    buffer_free(&filter);
    return is_allowed && !is_denied;
}
