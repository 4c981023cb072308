/* The check of topic names that differ only in case. A command keeps its new names in a hash. */
#include "broker/controller/name_case.h"

#include "broker/config/topic_name.h"
#include "protocol/consumption.h"

enum { BUCKETS = 4096 };

struct new_name {
    struct view name;
    struct new_name *next;
};

/* The broker's own topics may be created later. */
static struct view find_other(const struct command *command, struct view name)
{
    static const char *const reserved[] = {TOPIC_CLUSTER_METADATA,  TOPIC_CONSUMER_OFFSETS,
                                           TOPIC_TRANSACTION_STATE, TOPIC_SHARE_GROUP_STATE,
                                           TOPIC_MQTT_STATE,        CONSUMPTION_TOPIC};
    for (size_t i = 0; i < sizeof reserved / sizeof reserved[0]; i++) {
        if (view_is_any_case(name, reserved[i]) && !view_is(name, reserved[i])) {
            return view_text(reserved[i]);
        }
    }
    const struct new_name *added = NULL;
    if (command->new_names != NULL) {
        added = command->new_names[topic_name_hash(name) % BUCKETS];
    }
    for (; added != NULL; added = added->next) {
        if (topic_names_equal_any_case(added->name, name)) {
            return added->name;
        }
    }
    const struct topic_image *topic = image_topic_any_case(command->controller->image, name);
    return topic != NULL ? topic->name : VIEW_NULL;
}

struct refusal name_case_check(const struct command *command, struct view name)
{
    struct view other = command->controller->ignores_case ? find_other(command, name) : VIEW_NULL;
    if (other.data == NULL) {
        return REFUSAL_NONE;
    }
    return (struct refusal){KAFKA_INVALID_TOPIC_EXCEPTION,
                            arena_format(command->arena,
                                         "Topic '%.*s' collides with '%.*s', because the file "
                                         "system of a data directory ignores case",
                                         VIEW_PRINT(name), VIEW_PRINT(other))};
}

enum status name_case_add(struct command *command, struct view name)
{
    if (!command->controller->ignores_case) {
        return STATUS_OK;
    }
    if (command->new_names == NULL) {
        command->new_names = arena_take(command->arena, BUCKETS, sizeof(struct new_name *));
    }
    struct new_name *added = arena_take(command->arena, 1, sizeof *added);
    if (command->new_names == NULL || added == NULL) {
        return STATUS_LIMIT;
    }
    struct new_name **bucket = &command->new_names[topic_name_hash(name) % BUCKETS];
    *added = (struct new_name){name, *bucket};
    *bucket = added;
    return STATUS_OK;
}
