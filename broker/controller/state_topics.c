/* Checks of changes to the coordinators' topics. Other configs need none: a coordinator's writes
 * skip the checks of Produce, and retention does not apply to a compacted topic. */
#include "broker/controller/state_topics.h"

#include "broker/config/topic_name.h"

struct refusal state_topic_check_growth(const struct command *command, struct view name)
{
    struct view schemas =
        config_text(controller_config(command->controller), CONFIG_OTTLA_SCHEMA_REGISTRY_TOPIC);
    if (!topic_is_internal(name) && !view_equal(name, schemas)) {
        return REFUSAL_NONE;
    }
    struct view why = arena_format(command->arena,
                                   "%.*s is an internal topic. It cannot get more partitions, "
                                   "because its records would no longer be found.",
                                   VIEW_PRINT(name));
    return (struct refusal){KAFKA_INVALID_TOPIC_EXCEPTION, why};
}

static bool ends_compaction(struct topic_override override)
{
    if (override.key == TOPIC_CONFIG_CLEANUP_POLICY) {
        return !view_is(override.value, "compact");
    }
    return override.key == TOPIC_CONFIG_REMOTE_STORAGE_ENABLE && view_is(override.value, "true");
}

struct refusal state_topic_check_config(const struct command *command, struct view name,
                                        struct topic_override override)
{
    if (!topic_has_coordinator(name) || !ends_compaction(override)) {
        return REFUSAL_NONE;
    }
    struct view why = arena_format(command->arena,
                                   "%.*s holds a coordinator's state. It must have "
                                   "cleanup.policy=compact, and no tiered storage.",
                                   VIEW_PRINT(name));
    return (struct refusal){KAFKA_INVALID_CONFIG, why};
}

/* In Kafka, deleting __consumer_offsets is a supported way to delete all groups. */
bool state_topic_is_protected(const struct topic_image *topic)
{
    if (!topic_has_coordinator(topic->name) || view_is(topic->name, TOPIC_CONSUMER_OFFSETS)) {
        return false;
    }
    const struct topic_override *own = topic_override_find(
        topic->overrides, topic->override_count, TOPIC_CONFIG_OTTLA_DELETION_PROTECTION_ENABLE);
    return own == NULL || view_is(own->value, "true");
}
