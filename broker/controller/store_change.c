/* These names are not in the key table, so they are recorded as the client wrote them. No message
 * quotes a value, because most are secrets. */
#include "broker/controller/store_change.h"

#include <assert.h>

#include "broker/config/describe.h"
#include "broker/config/store_keys.h"

bool store_change_has_key(struct view name)
{
    struct view listener;
    enum config_key key;
    return store_key_parse(name, &listener, &key);
}

static bool is_named(const struct config_wish *wishes, int32_t count, struct view name)
{
    for (int32_t i = 0; i < count; i++) {
        if (view_equal(wishes[i].name, name)) {
            return true;
        }
    }
    return false;
}

/* The next recorded setting of the broker that no wish names. */
static bool next_unnamed(const struct command *command, struct view broker,
                         const struct config_wish *wishes, int32_t count, size_t *cursor,
                         struct image_config *config)
{
    while (image_next_config(command->controller->image, cursor, config)) {
        if (config->resource_type == CONFIG_RESOURCE_BROKER &&
            view_equal(config->resource, broker) && store_change_has_key(config->name) &&
            !is_named(wishes, count, config->name)) {
            return true;
        }
    }
    return false;
}

/* Null if the wish at that index is valid. */
static const char *fault_of(struct view broker, const struct config_wish *wishes, int32_t at)
{
    const struct config_wish *wish = &wishes[at];
    assert(store_change_has_key(wish->name));
    if (broker.length == 0) {
        return "Cannot update these configs at default cluster level, broker id must be specified";
    }
    if (is_named(wishes, at, wish->name)) {
        return "These configs are named more than once";
    }
    if (wish->operation == CONFIG_OPERATION_DELETE) {
        return NULL;
    }
    if (wish->operation != CONFIG_OPERATION_SET) {
        return "These configs can only be set or deleted";
    }
    return wish->value.data == NULL ? "These configs need a value" : NULL;
}

struct refusal store_change_check(const struct command *command, struct view broker,
                                  const struct config_wish *wishes, int32_t count, bool replaces)
{
    int named = 0;
    int total = 0;
    for (int32_t i = 0; i < count && named <= STORE_SETTINGS_MAX; i++) {
        if (!store_change_has_key(wishes[i].name)) {
            continue;
        }
        const char *fault = fault_of(broker, wishes, i);
        if (fault != NULL) {
            return (struct refusal){
                KAFKA_INVALID_REQUEST,
                arena_format(command->arena, "%s: [%.*s]", fault, VIEW_PRINT(wishes[i].name))};
        }
        named++;
        total += wishes[i].operation == CONFIG_OPERATION_SET;
    }
    struct image_config config;
    size_t cursor = 0;
    while (named > 0 && !replaces &&
           next_unnamed(command, broker, wishes, count, &cursor, &config)) {
        total++;
    }
    if (named > STORE_SETTINGS_MAX || total > STORE_SETTINGS_MAX) {
        return (struct refusal){KAFKA_INVALID_REQUEST,
                                arena_format(command->arena,
                                             "A broker may have at most %d dynamic ssl.* configs",
                                             STORE_SETTINGS_MAX)};
    }
    return REFUSAL_NONE;
}

static void record(const struct command *command, struct view broker, struct view name,
                   struct view value)
{
    struct config_record record = {.resource_type = CONFIG_RESOURCE_BROKER,
                                   .resource_name = broker,
                                   .name = name,
                                   .value = value};
    assert(broker.length > 0);
    if (!view_equal(image_config(command->controller->image, CONFIG_RESOURCE_BROKER, broker, name),
                    value)) {
        record_list_add(command->records, &config_record_type, 0, &record);
    }
}

void store_change_record(const struct command *command, struct view broker,
                         const struct config_wish *wishes, int32_t count, bool replaces)
{
    struct image_config config;
    size_t cursor = 0;
    while (replaces && next_unnamed(command, broker, wishes, count, &cursor, &config)) {
        record(command, broker, config.name, VIEW_NULL);
    }
    for (int32_t i = 0; i < count; i++) {
        if (store_change_has_key(wishes[i].name)) {
            record(command, broker, wishes[i].name,
                   wishes[i].operation == CONFIG_OPERATION_SET ? wishes[i].value : VIEW_NULL);
        }
    }
}
