/* Ottla has the keys and ranges of Kafka 4, which removed or narrowed a few of earlier releases. */
#include "broker/takeover/settings.h"

#include <assert.h>
#include <string.h>
#include <strings.h>

#include "broker/config/describe.h"
#include "broker/config/topic_name.h"
#include "broker/config/value.h"

#define TIMESTAMP_DIFFERENCE "message.timestamp.difference.max.ms"

enum { MIN_SEGMENT_BYTES = 1024 * 1024 };

static const char *owner_of(struct arena *arena, const struct config_record *config)
{
    const char *kind = config->resource_type == CONFIG_RESOURCE_TOPIC    ? "topic"
                       : config->resource_type == CONFIG_RESOURCE_BROKER ? "broker"
                       : config->resource_type == CONFIG_RESOURCE_GROUP  ? "group"
                                                                         : "client metrics";
    return config->resource_name.length == 0
               ? "all brokers"
               : text_format(arena, "%s %.*s", kind, VIEW_PRINT(config->resource_name));
}

/* KIP-937 split the key in two, each of which has precedence over it. */
static void split_difference(const struct catalog *catalog, struct config_record config,
                             struct view owner, struct record_list *records)
{
    static const char *const sides[] = {"before", "after"};
    for (size_t i = 0; i < sizeof sides / sizeof *sides; i++) {
        config.name = view_text(
            text_format(catalog->arena, "%smessage.timestamp.%s.max.ms",
                        config.resource_type == CONFIG_RESOURCE_TOPIC ? "" : "log.", sides[i]));
        if (record_table_find(catalog->metadata.configs, &config) == NULL) {
            record_list_add(
                records, &config_record_type, 0,
                &(struct config_record){config.resource_type, owner, config.name, config.value});
        }
    }
}

/* `owner` is the resource's name from now on. */
static bool add_config(const struct catalog *catalog, enum config_scope scope,
                       struct config_record config, struct view owner, struct record_list *records)
{
    struct arena *arena = catalog->arena;
    const char *name = text_of(arena, config.name);
    struct view why = VIEW_LITERAL("Ottla has no such key");
    struct config_value value;
    enum config_key key;
    assert(config.value.data != NULL && owner.data != NULL);
    if (strcmp(name, TIMESTAMP_DIFFERENCE) == 0 || strcmp(name, "log." TIMESTAMP_DIFFERENCE) == 0) {
        split_difference(catalog, config, owner, records);
        return true;
    }
    if (strstr(text_of(arena, config.value), "encryptedPassword:") != NULL) {
        return TAKEOVER_FAIL(
            "The dynamic config %s of %s is encrypted with password.encoder.secret. "
            "Move it to the broker's properties, and delete it with kafka-configs.",
            name, owner_of(arena, &config));
    }
    bool is_known = config_key_find(scope, config.name, &key);
    if (is_known ? config_value_parse(key, config.value, arena, &value, &why) == STATUS_OK
                 : scope == CONFIG_SCOPE_BROKER && text_starts_with(name, "listener.name.")) {
        config.resource_name = owner;
        record_list_add(records, &config_record_type, 0, &config);
        return true;
    }
    bool guards_data =
        is_known && (strstr(name, "retention") != NULL || strstr(name, "cleanup") != NULL);
    log_at(guards_data ? LOG_ERROR : LOG_WARN, TAKEOVER_LOG, "The config %s of %s %s: %.*s.", name,
           owner_of(arena, &config), guards_data ? "is invalid" : "is left out", VIEW_PRINT(why));
    return !guards_data;
}

bool settings_add_topic(const struct catalog *catalog, const char *topic,
                        struct record_list *records)
{
    const struct view name = view_text(topic);
    const struct config_record *found;
    for (size_t i = 0; (found = kafka_metadata_topic_config(&catalog->metadata, name, i)) != NULL;
         i++) {
        struct config_record config = *found;
        const char *value = text_of(catalog->arena, config_trim(config.value));
        int64_t bytes;
        if ((view_is(config.name, "remote.storage.enable") ||
             view_is(config.name, "confluent.tier.enable")) &&
            strcasecmp(value, "true") == 0) {
            return TAKEOVER_FAIL("Topic %s uses tiered storage, so its records are not all here.",
                                 topic);
        }
        if (view_is(config.name, "segment.bytes") &&
            text_to_int64(value, 1, MIN_SEGMENT_BYTES - 1, &bytes)) {
            config.name = VIEW_LITERAL("internal.segment.bytes");
        }
        if (!add_config(catalog, CONFIG_SCOPE_TOPIC, config, name, records)) {
            return false;
        }
    }
    if (topic_is_internal(name)) { /* Kafka prunes __share_group_state instead */
        record_list_add(records, &config_record_type, 0,
                        &(struct config_record){CONFIG_RESOURCE_TOPIC, name,
                                                VIEW_LITERAL("cleanup.policy"),
                                                VIEW_LITERAL("compact")});
    }
    return true;
}

bool settings_add_others(const struct catalog *catalog, struct record_list *records)
{
    assert(catalog->kafka_node_id >= 0);
    const char *old_id = text_number(catalog->arena, catalog->kafka_node_id);
    const char *new_id = text_number(catalog->arena, config_int(catalog->config, CONFIG_NODE_ID));
    bool is_added = true;
    for (size_t i = 0; i < record_table_count(catalog->metadata.configs) && is_added; i++) {
        const struct config_record *config = record_table_at(catalog->metadata.configs, i);
        struct view owner = config->resource_name;
        if (config->resource_type == CONFIG_RESOURCE_BROKER &&
            (owner.length == 0 || view_is(owner, old_id))) {
            owner = owner.length == 0 ? owner : view_text(new_id);
            is_added = add_config(catalog, CONFIG_SCOPE_BROKER, *config, owner, records);
        } else if (config->resource_type == CONFIG_RESOURCE_GROUP) {
            is_added = add_config(catalog, CONFIG_SCOPE_GROUP, *config, owner, records);
        } else if (config->resource_type != CONFIG_RESOURCE_TOPIC) {
            log_warn(TAKEOVER_LOG, "The config %.*s of %s is left out: it would have no effect.",
                     VIEW_PRINT(config->name), owner_of(catalog->arena, config));
        }
    }
    return is_added;
}
