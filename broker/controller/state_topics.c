/* Checks of changes to the coordinators' topics. Other configs need none: a coordinator's writes
 * skip the checks of Produce, and retention does not apply to a compacted topic. */
#include "broker/controller/state_topics.h"

#include "broker/config/topic_name.h"

static bool is_registrys(const struct command *command, struct view name)
{
    const struct config *config = controller_config(command->controller);
    return view_equal(name, config_text(config, CONFIG_OTTLA_SCHEMA_REGISTRY_TOPIC));
}

static const struct topic_override *protection_of(const struct topic_image *topic)
{
    return topic_override_find(topic->overrides, topic->override_count,
                               TOPIC_CONFIG_OTTLA_DELETION_PROTECTION_ENABLE);
}

/* The built-in registry sets the protection with its first write. */
static bool has_own_schemas(const struct command *command, struct view name)
{
    const struct topic_image *topic =
        is_registrys(command, name) ? image_topic(command->controller->image, name) : NULL;
    const struct topic_override *own = topic != NULL ? protection_of(topic) : NULL;
    return own != NULL && view_is(own->value, "true");
}

struct refusal state_topic_check_growth(const struct command *command, struct view name)
{
    if (!topic_is_internal(name) && !is_registrys(command, name)) {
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
    if (!ends_compaction(override) ||
        !(topic_has_coordinator(name) || has_own_schemas(command, name))) {
        return REFUSAL_NONE;
    }
    struct view why = arena_format(
        command->arena,
        "%.*s holds %s. It must have "
        "cleanup.policy=compact, and no tiered storage.",
        VIEW_PRINT(name), topic_has_coordinator(name) ? "a coordinator's state" : "the schemas");
    return (struct refusal){KAFKA_INVALID_CONFIG, why};
}

/* In Kafka, deleting __consumer_offsets is a supported way to delete all groups. */
bool state_topic_is_protected(const struct topic_image *topic)
{
    if (!topic_has_coordinator(topic->name) || view_is(topic->name, TOPIC_CONSUMER_OFFSETS)) {
        return false;
    }
    const struct topic_override *own = protection_of(topic);
    return own == NULL || view_is(own->value, "true");
}
