/* Compares the settings of a backup's brokers with this cluster's, so that a restore shortens no
 * retention and opens no access in silence. */
#include <assert.h>

#include "features/backup/metadata_copy.h"
#include "features/backup/state.h"
#include "broker/config/value.h"
#include "io/clock.h"

#define RETENTION_MS VIEW_LITERAL("retention.ms")

static struct view old_value(const struct operation *operation, enum config_key key)
{
    return defaults_find(operation->metadata.defaults, operation->metadata.defaults_count, key);
}

static struct view new_value(const struct operation *operation, enum config_key key)
{
    return defaults_find(operation->defaults.items, operation->defaults.count, key);
}

static int64_t number_of(struct view text)
{
    int64_t number;
    return text.data != NULL && config_number_parse(text, &number) ? number : -1;
}

static void add_override(struct arena *arena, struct backup_metadata_topic *topic, struct view name,
                         struct view value)
{
    struct backup_metadata_config *configs =
        arena_take(arena, (size_t)topic->configs_count + 1, sizeof *configs);
    assert(backup_find_config(topic, name) == NULL);
    for (int32_t i = 0; i < topic->configs_count; i++) {
        configs[i] = topic->configs[i];
    }
    configs[topic->configs_count++] = (struct backup_metadata_config){name, value};
    topic->configs = configs;
}

static void carry_default(struct operation *operation, const struct config *config,
                          const struct backup_metadata_setting *setting)
{
    struct topic_override override;
    bool is_retention =
        view_equal(setting->name, RETENTION_MS) || view_is(setting->name, "retention.bytes");
    /* A cluster gets its cluster-wide defaults back. */
    if ((operation->type == OPERATION_RESTORE_CLUSTER && setting->is_cluster_wide) ||
        !defaults_differ(&operation->defaults, setting) ||
        (is_retention && defaults_reach(&operation->defaults, setting))) {
        return;
    }
    enum carried result = carried_topic_config(config, setting->name, setting->value, true,
                                               &operation->arena, &override);
    if (result == CARRIED_INVALID) {
        losses_add(&operation->losses, "The default %.*s=%.*s is not valid for a topic.",
                   VIEW_PRINT(setting->name), VIEW_PRINT(setting->value));
    }
    for (int32_t i = 0; i < operation->metadata.topics_count && result == CARRIED_AS_OVERRIDE;
         i++) {
        struct backup_metadata_topic *topic = &operation->metadata.topics[i];
        if (!topic_is_internal(topic->name) && backup_find_config(topic, setting->name) == NULL) {
            add_override(&operation->arena, topic, setting->name, override.value);
        }
    }
}

/* The default retention counts from the restore, so only one that is set expires its records. */
static void plan_expiry(struct operation *operation, struct backup_metadata_topic *topic)
{
    struct backup_metadata_config *retention = backup_find_config(topic, RETENTION_MS);
    const struct backup_metadata_config *policy =
        backup_find_config(topic, VIEW_LITERAL("cleanup.policy"));
    int64_t retention_ms = number_of(
        retention != NULL ? retention->value : defaults_lowest(&operation->defaults, RETENTION_MS));
    bool expires =
        retention_ms >= 0 &&
        backup_find_config(topic, VIEW_LITERAL("ottla.retention.groups")) == NULL &&
        (retention != NULL || defaults_has_set_limit(&operation->defaults, RETENTION_MS)) &&
        !view_is(policy != NULL ? policy->value : new_value(operation, TOPIC_CONFIG_CLEANUP_POLICY),
                 "compact");
    bool is_cluster = operation->type == OPERATION_RESTORE_CLUSTER;
    int64_t oldest_ms = is_cluster ? operation->summary.time_ms : operation->oldest_ms;
    const char *option = is_cluster ? "ottla.restore.no.expiry=true" : "--no-expiry";
    if (operation->no_expiry && retention != NULL) {
        retention->value = VIEW_LITERAL("-1");
    } else if (operation->no_expiry) {
        add_override(&operation->arena, topic, RETENTION_MS, VIEW_LITERAL("-1"));
    } else if (expires && oldest_ms > 0 && clock_wall_ms() - oldest_ms > retention_ms) {
        losses_add(operation->lets_expire ? &operation->notes : &operation->losses,
                   "%.*s has records that are older than its retention.ms, and are deleted at "
                   "once unless it is restored with %s.",
                   VIEW_PRINT(topic->name), option);
    }
}

static size_t count_acls(const struct backup_metadata *metadata)
{
    size_t count = 0;
    for (int32_t i = 0; i < metadata->records_count; i++) {
        int16_t id;
        int16_t version;
        struct view body;
        count +=
            metadata_record_open(metadata->records[i].value, &id, &version, &body) == STATUS_OK &&
            id == access_control_entry_record_type.id;
    }
    return count;
}

static void check_access(struct operation *operation, const struct config *config)
{
    struct view before = old_value(operation, CONFIG_AUTHORIZER_CLASS_NAME);
    const struct config_setting now = {CONFIG_AUTHORIZER_CLASS_NAME, CONFIG_ORIGIN_ONE_BROKER,
                                       new_value(operation, CONFIG_AUTHORIZER_CLASS_NAME)};
    size_t acl_count = count_acls(&operation->metadata);
    if (before.length == 0 && (before.data != NULL || acl_count == 0)) {
        return;
    }
    if (now.value.length == 0 && acl_count > 0) {
        struct config *of_brokers = config_with(config, &now, 1);
        carried_check_acls(of_brokers, acl_count, &operation->losses);
        config_free(of_brokers);
    } else if (view_is(old_value(operation, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND), "false") &&
               (now.value.length == 0 ||
                view_is(new_value(operation, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND), "true"))) {
        losses_add(
            &operation->losses,
            "Access control: the source denied access to resources without ACLs, and this cluster "
            "allows it. See authorizer.class.name and allow.everyone.if.no.acl.found.");
    } else if (operation->type == OPERATION_RESTORE &&
               !(operation->is_own && view_is(view_text(operation->topic), operation->new_name))) {
        losses_add(&operation->notes,
                   "A topic's ACLs are not restored: this cluster's ACLs for the name %s apply.",
                   operation->new_name);
    }
}

void restore_plan_settings(struct operation *operation, const struct config *config)
{
    const struct backup_metadata *metadata = &operation->metadata;
    if (operation->defaults.count == 0) { /* no broker has reported its own */
        defaults_add_config(&operation->defaults, config);
    }
    if (operation->type == OPERATION_RESTORE_CLUSTER) {
        struct config *restored = metadata_restored_config(metadata, config, &operation->arena);
        defaults_apply_cluster_wide(&operation->defaults, restored);
        config_free(restored);
    }
    if (metadata->defaults_count == 0) {
        losses_add(&operation->notes,
                   "The backup does not have its brokers' defaults, so this cluster's apply. Its "
                   "retention.ms, retention.bytes and cleanup.policy may remove records.");
    }
    for (int32_t i = 0; i < metadata->defaults_count && i < DEFAULTS_MAX; i++) {
        carry_default(operation, config, &metadata->defaults[i]);
    }
    for (int32_t i = 0; i < metadata->topics_count; i++) {
        if (!topic_is_internal(metadata->topics[i].name)) {
            plan_expiry(operation, &metadata->topics[i]);
        }
    }
    check_access(operation, config);
    int64_t minutes = number_of(old_value(operation, CONFIG_OFFSETS_RETENTION_MINUTES));
    if (operation->type == OPERATION_RESTORE_CLUSTER &&
        minutes > number_of(new_value(operation, CONFIG_OFFSETS_RETENTION_MINUTES))) {
        losses_add(
            &operation->notes,
            "Group offsets expire sooner here: the source had offsets.retention.minutes=%" PRId64
            ".",
            minutes);
    }
}
