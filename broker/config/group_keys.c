/* Bounds and consistency of group settings, as Kafka's GroupConfig and GroupCoordinatorConfig
 * require them. */
#include "broker/config/group_keys.h"

#include <assert.h>

#include "base/log.h"
#include "broker/config/syntax/duration.h"
#include "broker/config/value.h"

#define KAFKA_GROUP_PACKAGE "org.apache.kafka.coordinator.group."
#define NO_KEY CONFIG_KEY_COUNT

enum { WARNING_ARENA_BYTES = 1 << 20 };

/* A broker key, and the keys that bound it and the group key in front of it. */
static const struct bounded_key {
    enum config_key key;
    enum config_key min;
    enum config_key max;
} bounded_keys[] = {
    {CONFIG_GROUP_CONSUMER_SESSION_TIMEOUT_MS, CONFIG_GROUP_CONSUMER_MIN_SESSION_TIMEOUT_MS,
     CONFIG_GROUP_CONSUMER_MAX_SESSION_TIMEOUT_MS},
    {CONFIG_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS, CONFIG_GROUP_CONSUMER_MIN_HEARTBEAT_INTERVAL_MS,
     CONFIG_GROUP_CONSUMER_MAX_HEARTBEAT_INTERVAL_MS},
    {CONFIG_GROUP_CONSUMER_ASSIGNMENT_INTERVAL_MS, CONFIG_GROUP_CONSUMER_MIN_ASSIGNMENT_INTERVAL_MS,
     CONFIG_GROUP_CONSUMER_MAX_ASSIGNMENT_INTERVAL_MS},
    {CONFIG_GROUP_SHARE_SESSION_TIMEOUT_MS, CONFIG_GROUP_SHARE_MIN_SESSION_TIMEOUT_MS,
     CONFIG_GROUP_SHARE_MAX_SESSION_TIMEOUT_MS},
    {CONFIG_GROUP_SHARE_HEARTBEAT_INTERVAL_MS, CONFIG_GROUP_SHARE_MIN_HEARTBEAT_INTERVAL_MS,
     CONFIG_GROUP_SHARE_MAX_HEARTBEAT_INTERVAL_MS},
    {CONFIG_GROUP_SHARE_ASSIGNMENT_INTERVAL_MS, CONFIG_GROUP_SHARE_MIN_ASSIGNMENT_INTERVAL_MS,
     CONFIG_GROUP_SHARE_MAX_ASSIGNMENT_INTERVAL_MS},
    {CONFIG_GROUP_SHARE_RECORD_LOCK_DURATION_MS, CONFIG_GROUP_SHARE_MIN_RECORD_LOCK_DURATION_MS,
     CONFIG_GROUP_SHARE_MAX_RECORD_LOCK_DURATION_MS},
    {CONFIG_GROUP_SHARE_DELIVERY_COUNT_LIMIT, CONFIG_GROUP_SHARE_MIN_DELIVERY_COUNT_LIMIT,
     CONFIG_GROUP_SHARE_MAX_DELIVERY_COUNT_LIMIT},
    {CONFIG_GROUP_SHARE_PARTITION_MAX_RECORD_LOCKS,
     CONFIG_GROUP_SHARE_MIN_PARTITION_MAX_RECORD_LOCKS,
     CONFIG_GROUP_SHARE_MAX_PARTITION_MAX_RECORD_LOCKS},
    {CONFIG_GROUP_STREAMS_SESSION_TIMEOUT_MS, CONFIG_GROUP_STREAMS_MIN_SESSION_TIMEOUT_MS,
     CONFIG_GROUP_STREAMS_MAX_SESSION_TIMEOUT_MS},
    {CONFIG_GROUP_STREAMS_HEARTBEAT_INTERVAL_MS, CONFIG_GROUP_STREAMS_MIN_HEARTBEAT_INTERVAL_MS,
     CONFIG_GROUP_STREAMS_MAX_HEARTBEAT_INTERVAL_MS},
    {CONFIG_GROUP_STREAMS_ASSIGNMENT_INTERVAL_MS, CONFIG_GROUP_STREAMS_MIN_ASSIGNMENT_INTERVAL_MS,
     CONFIG_GROUP_STREAMS_MAX_ASSIGNMENT_INTERVAL_MS},
    {CONFIG_GROUP_STREAMS_NUM_STANDBY_REPLICAS, NO_KEY, CONFIG_GROUP_STREAMS_MAX_STANDBY_REPLICAS},
    {CONFIG_GROUP_STREAMS_NUM_WARMUP_REPLICAS, NO_KEY, CONFIG_GROUP_STREAMS_MAX_WARMUP_REPLICAS},
    {CONFIG_GROUP_STREAMS_TASK_OFFSET_INTERVAL_MS, CONFIG_GROUP_STREAMS_MIN_TASK_OFFSET_INTERVAL_MS,
     NO_KEY},
};

static const struct {
    enum config_key session;
    enum config_key heartbeat;
} liveness_keys[] = {
    {GROUP_CONFIG_CONSUMER_SESSION_TIMEOUT_MS, GROUP_CONFIG_CONSUMER_HEARTBEAT_INTERVAL_MS},
    {GROUP_CONFIG_SHARE_SESSION_TIMEOUT_MS, GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL_MS},
    {GROUP_CONFIG_STREAMS_SESSION_TIMEOUT_MS, GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL_MS},
};

static const struct {
    enum config_key key;
    const char *name;
    const char *class_name;
} assignors[] = {
    {CONFIG_GROUP_CONSUMER_ASSIGNORS, "uniform", KAFKA_GROUP_PACKAGE "assignor.UniformAssignor"},
    {CONFIG_GROUP_CONSUMER_ASSIGNORS, "range", KAFKA_GROUP_PACKAGE "assignor.RangeAssignor"},
    {CONFIG_GROUP_SHARE_ASSIGNORS, "simple", KAFKA_GROUP_PACKAGE "assignor.SimpleAssignor"},
    {CONFIG_GROUP_STREAMS_ASSIGNORS, STREAMS_ASSIGNOR,
     KAFKA_GROUP_PACKAGE "streams.assignor.StickyTaskAssignor"},
};

/* The broker key behind a group key; any other key stands for itself. */
static enum config_key broker_key(enum config_key key)
{
    const struct config_key_info *info = &config_keys[key];
    return info->synonym_count > 0 ? (enum config_key)info->synonyms[0].key : key;
}

static struct bounded_key bounding_keys(enum config_key key)
{
    assert(key < CONFIG_KEY_COUNT);
    key = broker_key(key);
    for (size_t i = 0; i < sizeof bounded_keys / sizeof *bounded_keys; i++) {
        if (bounded_keys[i].key == key) {
            return bounded_keys[i];
        }
    }
    return (struct bounded_key){key, NO_KEY, NO_KEY};
}

struct group_bounds group_key_bounds(const struct config *config, enum config_key key)
{
    struct bounded_key keys = bounding_keys(key);
    return (struct group_bounds){keys.min == NO_KEY ? INT64_MIN : config_long(config, keys.min),
                                 keys.max == NO_KEY ? INT64_MAX : config_long(config, keys.max)};
}

bool group_key_is_within(const struct config *config, enum config_key key, int64_t value,
                         struct arena *arena, struct view *why)
{
    struct group_bounds bounds = group_key_bounds(config, key);
    if (value >= bounds.min && value <= bounds.max) {
        return true;
    }
    bool is_low = value < bounds.min;
    struct bounded_key keys = bounding_keys(key);
    *why = arena_format(arena, "%s is %lld, but must be at %s %lld (%s)", config_keys[key].name,
                        (long long)value, is_low ? "least" : "most",
                        (long long)(is_low ? bounds.min : bounds.max),
                        config_keys[is_low ? keys.min : keys.max].name);
    return false;
}

static bool are_distinct_tags(const struct config_value *tags)
{
    for (uint32_t i = 0; i < tags->item_count; i++) {
        for (uint32_t k = 0; k < i; k++) {
            if (view_equal(tags->items[i], tags->items[k])) {
                return false;
            }
        }
        if (tags->items[i].length == 0) {
            return false;
        }
    }
    return true;
}

/* The rule beyond its row of keys.tsv that the value breaks, or null. */
static const char *unmet_rule(enum config_key key, const struct config_value *value)
{
    struct view text = value->text;
    int64_t duration_ms = 0;
    if (key == GROUP_CONFIG_SHARE_AUTO_OFFSET_RESET && !view_is(text, "earliest") &&
        !view_is(text, "latest") && !config_by_duration_parse(text, &duration_ms)) {
        return "be earliest, latest or by_duration:PnDTnHnMn.nS, and not negative";
    }
    if (key == GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME && text.length >= 2 &&
        view_is(view_slice(text, 0, 2), "__")) {
        return "not start with __";
    }
    if (key == GROUP_CONFIG_STREAMS_ASSIGNOR_NAME && !view_is(text, STREAMS_ASSIGNOR)) {
        return "be " STREAMS_ASSIGNOR;
    }
    if (key == GROUP_CONFIG_STREAMS_RACK_AWARE_ASSIGNMENT_TAGS && !are_distinct_tags(value)) {
        return "have no empty or repeated tag";
    }
    return NULL;
}

static bool is_number(enum config_key key)
{
    return config_keys[key].type == CONFIG_TYPE_INT || config_keys[key].type == CONFIG_TYPE_LONG;
}

enum status group_value_parse(enum config_key key, struct view text, struct arena *arena,
                              struct view *value, struct view *why)
{
    assert(config_keys[key].scope == CONFIG_SCOPE_GROUP && text.data != NULL);
    struct config_value parsed;
    enum status status = config_value_parse(key, text, arena, &parsed, why);
    if (status != STATUS_OK) {
        return status;
    }
    const char *rule = unmet_rule(key, &parsed);
    if (rule != NULL) {
        *why = arena_format(arena, "Invalid value %.*s for configuration %s: must %s",
                            VIEW_PRINT(parsed.text), config_keys[key].name, rule);
        return STATUS_INVALID;
    }
    *value = is_number(key) ? arena_format(arena, "%lld", (long long)parsed.number) : parsed.text;
    return value->data == NULL ? STATUS_LIMIT : STATUS_OK;
}

static int64_t number_or_default(const struct config *config, const struct view *values,
                                 enum config_key key)
{
    assert(is_number(key));
    int64_t number = 0;
    return config_number_parse(values[key - GROUP_CONFIG_FIRST], &number)
               ? number
               : config_long(config, broker_key(key));
}

bool group_values_are_valid(const struct config *config,
                            const struct view values[GROUP_CONFIG_COUNT], struct arena *arena,
                            struct view *why)
{
    for (int i = 0; i < GROUP_CONFIG_COUNT; i++) {
        enum config_key key = (enum config_key)(GROUP_CONFIG_FIRST + i);
        int64_t number = 0;
        if (is_number(key) && config_number_parse(values[i], &number) &&
            !group_key_is_within(config, key, number, arena, why)) {
            return false;
        }
    }
    for (size_t i = 0; i < sizeof liveness_keys / sizeof *liveness_keys; i++) {
        enum config_key session = liveness_keys[i].session;
        enum config_key heartbeat = liveness_keys[i].heartbeat;
        bool is_set = values[session - GROUP_CONFIG_FIRST].data != NULL ||
                      values[heartbeat - GROUP_CONFIG_FIRST].data != NULL;
        if (is_set && number_or_default(config, values, session) <=
                          number_or_default(config, values, heartbeat)) {
            *why = arena_format(arena, "%s must be greater than %s", config_keys[session].name,
                                config_keys[heartbeat].name);
            return false;
        }
    }
    return true;
}

static bool is_assignor(enum config_key key, struct view name)
{
    for (size_t i = 0; i < sizeof assignors / sizeof *assignors; i++) {
        if (assignors[i].key == key &&
            (view_is(name, assignors[i].name) || view_is(name, assignors[i].class_name))) {
            return true;
        }
    }
    return false;
}

static void warn_of_assignors(const struct config *config, enum config_key key)
{
    assert(config_keys[key].default_text != NULL);
    uint32_t count = 0;
    const struct view *names = config_list(config, key, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (!is_assignor(key, names[i])) {
            log_warn("config", "Ignoring the assignor %.*s in %s: the built-in ones are %s.",
                     VIEW_PRINT(names[i]), config_keys[key].name, config_keys[key].default_text);
        }
    }
    if (count == 0) {
        log_warn("config", "%s is empty; using %s.", config_keys[key].name,
                 config_keys[key].default_text);
    }
}

void group_keys_warn(const struct config *config)
{
    struct arena arena;
    arena_init(&arena, WARNING_ARENA_BYTES);
    for (size_t i = 0; i < sizeof bounded_keys / sizeof *bounded_keys; i++) {
        enum config_key key = bounded_keys[i].key;
        struct view why = VIEW_NULL;
        if (!group_key_is_within(config, key, config_long(config, key), &arena, &why)) {
            log_warn("config", "%.*s. It still applies to groups without a value of their own.",
                     VIEW_PRINT(why));
        }
    }
    arena_free(&arena);
    for (size_t i = 0; i < sizeof liveness_keys / sizeof *liveness_keys; i++) {
        enum config_key session = broker_key(liveness_keys[i].session);
        enum config_key heartbeat = broker_key(liveness_keys[i].heartbeat);
        if (config_long(config, session) <= config_long(config, heartbeat)) {
            log_warn("config", "%s must be greater than %s, or members time out.",
                     config_keys[session].name, config_keys[heartbeat].name);
        }
    }
    if (config_int(config, CONFIG_GROUP_SHARE_MAX_SHARE_SESSIONS) <
        config_int(config, CONFIG_GROUP_SHARE_MAX_SIZE)) {
        log_warn("config", "group.share.max.share.sessions is below group.share.max.size, so some "
                           "members of a full share group cannot fetch.");
    }
    warn_of_assignors(config, CONFIG_GROUP_CONSUMER_ASSIGNORS);
    warn_of_assignors(config, CONFIG_GROUP_SHARE_ASSIGNORS);
    warn_of_assignors(config, CONFIG_GROUP_STREAMS_ASSIGNORS);
}
