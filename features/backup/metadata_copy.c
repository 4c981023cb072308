/* The store is outside input: its records are decoded and filtered again, and topics are checked as
 * for CreateTopics. */
#include "features/backup/metadata_copy.h"

#include <assert.h>

#include "features/backup/lineage.h"
#include "broker/config/describe.h"
#include "broker/config/remote/remote_keys.h"
#include "broker/config/topic_name.h"
#include "broker/config/value.h"
#include "broker/controller/producer_ids.h"
#include "broker/controller/topic_plan.h"
#include "broker/metadata/record_table.h"
#include "broker/metadata/replication_factor.h"
#include "messages/ottla_records.h"
#include "protocol/codec.h"

/* Above RAFT_MIN_TERM_MAX, which a wrong clock can reach, and with room for further elections. */
enum { MAX_LEADER_EPOCH = 2100000000 };

static bool is_cluster_default(const struct config_record *record)
{
    enum config_key key;
    return record->resource_type == CONFIG_RESOURCE_BROKER && record->resource_name.length == 0 &&
           config_key_find(CONFIG_SCOPE_BROKER, record->name, &key) &&
           config_keys[key].type != CONFIG_TYPE_PASSWORD;
}

struct backup_metadata metadata_copy_cluster(const struct image *image, struct arena *arena)
{
    struct record_list records = {0};
    struct image_config config;
    security_image_snapshot(image_security(image), &records);
    record_table_snapshot(image_group_configs(image), &records);
    for (size_t cursor = 0; image_next_config(image, &cursor, &config);) {
        const struct config_record record = {config.resource_type, config.resource, config.name,
                                             config.value};
        if (is_cluster_default(&record)) {
            record_list_add(&records, &config_record_type, 0, &record);
        }
    }
    struct backup_metadata metadata = {
        .next_producer_id = image_next_producer_id(image),
        .has_kafka_group_hash = image_has_kafka_group_hash(image),
        .mqtt_rules_suffice = !image_mqtt_needs_acls(image),
        .records = arena_take(arena, records.count + 1, sizeof *metadata.records)};
    assert(metadata.records != NULL);
    for (size_t i = 0; i < records.count; i++) {
        metadata.records[metadata.records_count++].value =
            arena_copy(arena, record_list_get(&records, i));
    }
    record_list_free(&records);
    return metadata;
}

struct backup_metadata_topic metadata_copy_topic(const struct topic_image *topic,
                                                 int64_t size_bytes, struct arena *arena)
{
    struct backup_metadata_topic copy = {
        .name = topic->name,
        .topic_id = topic->id,
        .partition_count = topic->partition_count,
        .group_count = (int32_t)topic->group_count,
        .size_bytes = size_bytes,
        .wanted_factor = topic->wanted_factor,
        .configs = arena_take(arena, topic->override_count + 1, sizeof *copy.configs)};
    assert(topic->group_count > 0 && !topic_image_settings(topic)->is_restoring);
    partition_group_target(&topic->groups[0], &copy.replication_factor);
    for (uint32_t i = 0; i < topic->override_count; i++) {
        if (topic->overrides[i].key != TOPIC_CONFIG_OTTLA_RESTORE_PAUSE) {
            copy.configs[copy.configs_count++] = (struct backup_metadata_config){
                view_text(config_keys[topic->overrides[i].key].name), topic->overrides[i].value};
        }
    }
    return copy;
}

/* The value of a config in this cluster. Without tiered storage, all records are restored to
 * disk. */
static struct view adapt(const struct command *command, struct view name, struct view value)
{
    return view_is(name, "remote.storage.enable") &&
                   !remote_keys_enable_tiers(controller_config(command->controller))
               ? VIEW_LITERAL("false")
               : value;
}

static bool restore_record(struct command *command, struct view value)
{
    int16_t id;
    int16_t version;
    struct view body;
    if (metadata_record_open(value, &id, &version, &body) != STATUS_OK) {
        return false;
    }
    const struct message_type *type =
        id == config_record_type.id ? &config_record_type : security_record_type(id);
    void *message = type != NULL ? arena_take(command->arena, 1, type->body->size_bytes) : NULL;
    if (message == NULL || !message_has_version(type, version) ||
        message_decode_whole(type, version, body, command->arena, message) != STATUS_OK) {
        return false;
    }
    if (type == &config_record_type) {
        struct config_record *config = message;
        config->value = adapt(command, config->name, config->value);
        if (config->resource_type != CONFIG_RESOURCE_GROUP && !is_cluster_default(config)) {
            return false;
        }
    }
    /* The new nodes log in to each other with the users that they were formatted with. */
    if (type != &user_scram_credential_record_type ||
        record_table_find(image_security(command->controller->image)->credentials, message) ==
            NULL) {
        record_list_add(command->records, type, version, message);
    }
    return true;
}

struct config *metadata_restored_config(const struct backup_metadata *metadata,
                                        const struct config *base, struct arena *arena)
{
    struct config_setting *settings =
        arena_take(arena, (size_t)metadata->records_count + 1, sizeof *settings);
    size_t count = 0;
    for (int32_t i = 0; i < metadata->records_count; i++) {
        int16_t id;
        int16_t version;
        struct view body;
        struct config_record record;
        enum config_key key;
        if (metadata_record_open(metadata->records[i].value, &id, &version, &body) == STATUS_OK &&
            id == config_record_type.id && message_has_version(&config_record_type, version) &&
            message_decode_whole(&config_record_type, version, body, arena, &record) == STATUS_OK &&
            is_cluster_default(&record) && record.value.data != NULL &&
            config_key_find(CONFIG_SCOPE_BROKER, record.name, &key)) {
            settings[count++] =
                (struct config_setting){key, CONFIG_ORIGIN_ALL_BROKERS, record.value};
        }
    }
    return config_with(base, settings, count);
}

/* In the new cluster, auto would give MQTT clients more access than they had. */
static void keep_mqtt_acls(struct command *command, const struct backup_metadata *metadata)
{
    const enum config_key key = CONFIG_OTTLA_MQTT_ACCESS_NEEDS_ACLS;
    const struct config_record record = {CONFIG_RESOURCE_BROKER, VIEW_EMPTY,
                                         view_text(config_keys[key].name), VIEW_LITERAL("true")};
    bool is_auto = view_is(config_text(controller_config(command->controller), key), "auto");
    for (int32_t i = 0; i < metadata->topics_count && is_auto && !metadata->mqtt_rules_suffice;
         i++) {
        if (view_is(metadata->topics[i].name, TOPIC_MQTT_STATE)) {
            record_list_add(command->records, &config_record_type, 0, &record);
        }
    }
}

bool metadata_restore_cluster(struct command *command, const struct backup_metadata *metadata,
                              const char *cluster_id)
{
    bool is_valid = metadata->next_producer_id >= 0 && metadata->next_producer_id < INT64_MAX / 4;
    assert(image_topic_count(command->controller->image) == 0);
    for (int32_t i = 0; i < metadata->records_count && is_valid; i++) {
        is_valid = restore_record(command, metadata->records[i].value);
    }
    if (is_valid) {
        keep_mqtt_acls(command, metadata);
        record_list_add(
            command->records, &cluster_record_type, 0,
            &(struct cluster_record){view_text(cluster_id), metadata->has_kafka_group_hash});
        producer_ids_skip(command->records, metadata->next_producer_id);
    }
    return is_valid;
}

/* Each override is valid by itself. Together they may depend on the old cluster's defaults, so they
 * are not checked as a whole. */
static struct view add_configs(struct command *command, const struct backup_metadata_topic *topic,
                               struct view name)
{
    for (int32_t i = 0; i < topic->configs_count; i++) {
        struct view key = topic->configs[i].name;
        struct topic_override override;
        struct view why;
        if (topic_override_check(key, adapt(command, key, topic->configs[i].value), command->arena,
                                 &override, &why) != STATUS_OK) {
            return why;
        }
        record_list_add(command->records, &config_record_type, 0,
                        &(struct config_record){CONFIG_RESOURCE_TOPIC, name, key, override.value});
    }
    return VIEW_NULL;
}

struct view metadata_restore_topic(struct command *command,
                                   const struct backup_metadata_topic *topic, struct view name,
                                   const struct restore_source *source)
{
    if (topic->partition_count < 1 || topic->group_count < 1 ||
        topic->group_count > TOPIC_GROUPS_MOST || topic->replication_factor < 1 ||
        topic->replication_factor > INT16_MAX || topic->size_bytes < 0 || source->epoch < 0 ||
        source->epoch > MAX_LEADER_EPOCH) {
        return VIEW_LITERAL("its metadata in the backup is invalid");
    }
    const struct create_topics_request_creatable_topic wanted = {
        .name = name,
        .num_partitions = topic->partition_count,
        .replication_factor = (int16_t)topic->replication_factor,
        .may_have_fewer = true};
    struct topic_plan plan;
    struct refusal refusal;
    const struct topic_wish wish = {&wanted, (uint32_t)topic->group_count,
                                    .replaces =
                                        image_topic(command->controller->image, name) != NULL};
    enum status status = topic_plan_make(command, &wish, &plan, &refusal);
    assert(status == STATUS_OK);
    if (refusal.error != KAFKA_NONE) {
        return refusal.why;
    }
    if (plan.wanted_factor == FACTOR_UNRECORDED || topic->wanted_factor > plan.wanted_factor ||
        topic->wanted_factor == FACTOR_DEFAULT) {
        plan.wanted_factor = topic->wanted_factor;
    }
    plan.id = source->is_cluster ? topic->topic_id
                                 : lineage_topic_id(plan.id, topic->topic_id, &source->backup);
    topic_plan_record(command, &plan);
    struct view why = add_configs(command, topic, name);
    record_list_add(
        command->records, &config_record_type, 0,
        &(struct config_record){CONFIG_RESOURCE_TOPIC, name,
                                view_text(config_keys[TOPIC_CONFIG_OTTLA_RESTORE_SOURCE].name),
                                restore_source_format(source, command->arena)});
    return why;
}
