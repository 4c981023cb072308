/* A topic of a manifest: its creation, or else its partitions, replicas and settings. A group has
 * only settings. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/admin/configs.h"
#include "client/admin/guards.h"
#include "client/admin/topics.h"
#include "client/provision/apply.h"

/* The cluster validates the settings together, and its message names the key. */
static const char *place_of_failure(const struct apply *apply, const struct manifest_topic *topic)
{
    const char *place = topic->place;
    size_t longest = 0;
    for (int32_t i = 0; i < topic->config_places.count; i++) {
        const char *key = topic->config.items[i].key;
        if (strlen(key) > longest && strstr(client_failure(apply->client).message, key) != NULL) {
            place = topic->config_places.items[i];
            longest = strlen(key);
        }
    }
    return place;
}

/* The declared properties, as they were understood. */
static const char *describe(struct arena *arena, const struct manifest_topic *topic)
{
    struct strings parts = {0};
    if (topic->partitions > 0) {
        strings_add(arena, &parts, text_format(arena, "partitions=%d", topic->partitions));
    }
    if (topic->replication_factor > 0) {
        strings_add(arena, &parts,
                    text_format(arena, "replicationFactor=%d", topic->replication_factor));
    }
    EACH(setting, topic->config) {
        strings_add(arena, &parts, text_format(arena, "%s=%s", setting->key, setting->value));
    }
    return parts.count > 0 ? text_format(arena, " with %s", strings_join(arena, parts, ", ")) : "";
}

static bool create(struct apply *apply, const struct manifest_topic *topic)
{
    const struct new_topic request = {topic->name, topic->partitions, topic->replication_factor,
                                      .configs = topic->config, .validates_only = apply->is_check};
    bool is_done = guarded_create(apply->client, apply->arena, &request, CONSENT_BY_NAME);
    return apply_outcome(apply, is_done, is_done ? topic->place : place_of_failure(apply, topic),
                         "create topic %s%s", topic->name,
                         is_done ? describe(apply->arena, topic) : "");
}

/* A broker describes a value in its own spelling: "0.5" for "0.50", "a,b" for "a, b", "true" for
 * "True". Other words keep their case, which matters in a group's id. */
static bool is_same_value(struct arena *arena, const char *declared, const char *described)
{
    char *ends[2];
    bool is_same_number = strtod(declared, &ends[0]) == strtod(described, &ends[1]) &&
                          ends[0] != declared && *ends[0] == '\0' && *ends[1] == '\0';
    int64_t integers[2];
    if (text_to_int64(declared, INT64_MIN, INT64_MAX, &integers[0]) &&
        text_to_int64(described, INT64_MIN, INT64_MAX, &integers[1])) {
        return integers[0] == integers[1];
    }
    bool is_flag = same_text(described, "true") || same_text(described, "false");
    return is_same_number || same_text(text_trim(arena, declared), described) ||
           (is_flag && strcasecmp(declared, described) == 0) ||
           same_text(strings_join(arena, text_split(arena, declared, ','), ","), described);
}

static bool change_config(struct apply *apply, enum admin_resource type, const char *name,
                          struct props changes)
{
    const struct strings none = {0};
    if (type == ADMIN_TOPIC &&
        !guards_check(apply->client, apply->arena, name, guards_config_change(name, changes, none),
                      CONSENT_BY_NAME)) {
        return false;
    }
    if (apply->is_check) {
        return admin_validate_config(apply->client, apply->arena, type, name, changes);
    }
    return admin_alter_config(apply->client, apply->arena, type, name, changes, none);
}

/* A group counts as missing while it has none of the declared settings. */
static void update_config(struct apply *apply, enum admin_resource type,
                          const struct manifest_topic *topic)
{
    const char *noun = type == ADMIN_TOPIC ? "topic" : "group";
    int own = type == ADMIN_TOPIC ? ADMIN_SOURCE_TOPIC : ADMIN_SOURCE_GROUP;
    bool exists = type == ADMIN_TOPIC;
    struct arena *arena = apply->arena;
    const char *name = topic->name;
    struct resource_configs configs;
    struct props changes = {0};
    struct strings texts = {0};
    if (!admin_describe_configs(apply->client, arena, type, (struct strings){&name, 1}, false,
                                &configs) ||
        !client_check(apply->client, configs.items->failure.code,
                      view_text(configs.items->failure.message))) {
        apply_outcome(apply, false, topic->place, "read the settings of %s %s", noun, name);
        return;
    }
    EACH(setting, topic->config) {
        const struct admin_config *old = ARRAY_FIND(configs.items->entries, setting->key);
        bool is_set = old != NULL && old->source == own && old->value != NULL;
        exists |= is_set;
        if (!is_set || !is_same_value(arena, setting->value, old->value)) {
            props_set(arena, &changes, setting->key, setting->value);
            strings_add(arena, &texts,
                        text_format(arena, "%s=%s instead of %s", setting->key, setting->value,
                                    is_set ? old->value : "the default"));
        }
    }
    const char *text = strings_join(arena, texts, ", ");
    if (changes.count > 0 && exists && apply->only_creates) {
        apply_report(apply, APPLY_DIFFERENCE, topic->place, "%s %s is declared with %s", noun, name,
                     text);
    } else if (changes.count > 0) {
        bool is_done = change_config(apply, type, name, changes);
        apply_outcome(apply, is_done, is_done ? topic->place : place_of_failure(apply, topic),
                      "give %s %s %s", noun, name, text);
    }
}

static void report_mismatch(struct apply *apply, const struct manifest_topic *topic,
                            const char *member, int declared, int actual, const char *remedy)
{
    apply_report(apply, apply->only_creates ? APPLY_DIFFERENCE : APPLY_FAILURE, topic->place,
                 "topic %s is declared with %s=%d instead of %d%s", topic->name, member, declared,
                 actual, apply->only_creates ? "" : remedy);
}

static void update_layout(struct apply *apply, const struct manifest_topic *topic,
                          const struct topic_info *info)
{
    int32_t partitions = info->partitions.count;
    int32_t replicas = admin_replication_factor(info);
    if (topic->partitions > partitions && apply->adds_partitions) {
        apply_outcome(apply,
                      apply->is_check ||
                          admin_create_partitions(apply->client, apply->arena, topic->name,
                                                  topic->partitions),
                      topic->place, "give topic %s %d partitions instead of %d", topic->name,
                      topic->partitions, partitions);
    } else if (topic->partitions > 0 && topic->partitions < partitions && apply->keeps_partitions) {
        apply_report(apply, APPLY_DIFFERENCE, topic->place,
                     "topic %s is declared with partitions=%d, and keeps its %d.", topic->name,
                     topic->partitions, partitions);
    } else if (topic->partitions > 0 && topic->partitions != partitions) {
        report_mismatch(
            apply, topic, "partitions", topic->partitions, partitions,
            topic->partitions > partitions
                ? ". More partitions move keys; allow that with --add-partitions."
                : ". Partitions cannot be removed; correct the file, use a new topic, or accept "
                  "them with --keep-partitions.");
    }
    int32_t factor = topic->replication_factor;
    if (factor > 0 && factor != replicas && apply->replicate != NULL) {
        apply_outcome(apply, apply->replicate(apply, topic->name, factor), topic->place,
                      "give topic %s %d replicas instead of %d", topic->name, factor, replicas);
    } else if (factor > 0 && factor != replicas) {
        report_mismatch(apply, topic, "replicationFactor", factor, replicas,
                        ". That moves data; allow it with --change-replication, or on Kafka use "
                        "kafka-reassign-partitions.");
    }
}

static void reconcile(struct apply *apply, const struct manifest_topic *topic)
{
    const char *name = topic->name;
    struct topic_infos found;
    if (!client_fetch_topics(apply->client, &(struct strings){&name, 1}, apply->arena, &found) ||
        !client_check_results(apply->client, found.count, 1)) {
        apply_outcome(apply, false, topic->place, "look up topic %s", name);
        return;
    }
    int code = found.items->error_code;
    if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION || code == KAFKA_INVALID_TOPIC_EXCEPTION) {
        if (create(apply, topic)) {
            apply_seeds(apply, topic, true);
        }
    } else if (!client_check(apply->client, code, VIEW_NULL)) {
        apply_outcome(apply, false, topic->place, "look up topic %s", name);
    } else {
        update_layout(apply, topic, found.items);
        if (topic->config.count > 0) {
            update_config(apply, ADMIN_TOPIC, topic);
        }
        apply_seeds(apply, topic, false);
    }
}

/* Null if it is unset or cannot be read. */
static const char *setting_of(struct apply *apply, enum admin_resource type, const char *name,
                              const char *key, int *code)
{
    struct resource_configs configs;
    bool is_read = admin_describe_configs(apply->client, apply->arena, type,
                                          (struct strings){&name, 1}, false, &configs);
    *code = is_read ? configs.items->failure.code : client_failure(apply->client).code;
    return is_read ? admin_config_value(configs.items, key) : NULL;
}

static const char *broker_setting(struct apply *apply, const char *key)
{
    struct cluster_info cluster;
    int code;
    if (!client_cluster(apply->client, apply->arena, &cluster) || cluster.nodes.count == 0) {
        return NULL;
    }
    return setting_of(apply, ADMIN_BROKER, text_number(apply->arena, cluster.nodes.items->id), key,
                      &code);
}

/* Why brokers will not write dead letters to the topic. Null if they will, or if unknown. */
static const char *dead_letter_problem(struct apply *apply, const char *name)
{
    static const char key[] = "errors.deadletterqueue.group.enable";
    const char *prefix = broker_setting(apply, "errors.deadletterqueue.topic.name.prefix");
    if (prefix != NULL && !text_starts_with(name, prefix)) {
        return text_format(apply->arena, "does not start with %s", prefix);
    }
    struct manifest_topic *declared = ARRAY_FIND(apply->manifest->topics, name);
    const char *enabled = declared != NULL ? props_take(&declared->config, key) : NULL;
    int code = KAFKA_NONE;
    if (enabled == NULL) {
        enabled = setting_of(apply, ADMIN_TOPIC, name, key, &code);
    }
    if (code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION && declared == NULL) {
        const char *creates =
            broker_setting(apply, "errors.deadletterqueue.auto.create.topics.enable");
        return same_text(creates, "true") ? NULL : "does not exist";
    }
    bool is_known = code == KAFKA_NONE || code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (is_known && (enabled == NULL || !is_same_value(apply->arena, enabled, "true"))) {
        return text_format(apply->arena, "lacks %s=true", key);
    }
    return NULL;
}

static void check_dead_letters(struct apply *apply, const struct manifest_topic *group)
{
    struct props config = group->config;
    const char *name = props_take(&config, "errors.deadletterqueue.topic.name");
    const char *problem = name != NULL && name[0] != '\0' ? dead_letter_problem(apply, name) : NULL;
    if (problem != NULL) {
        apply_report(apply, APPLY_WARNING, group->place,
                     "the dead-letter topic %s of group %s %s. Until that is fixed, failed jobs "
                     "stay open and block their keys.",
                     name, group->name, problem);
    }
}

static void apply_entry(struct apply *apply, enum admin_resource type,
                        const struct manifest_topic *topic)
{
    struct arena *outer = apply->arena;
    struct arena scratch;
    array_arena_init(&scratch);
    apply->arena = &scratch;
    if (!apply->is_cut_off && type == ADMIN_TOPIC) {
        reconcile(apply, topic);
    } else if (!apply->is_cut_off) {
        update_config(apply, type, topic);
        check_dead_letters(apply, topic);
    }
    apply->arena = outer;
    arena_free(&scratch);
}

void apply_topic(struct apply *apply, const struct manifest_topic *topic)
{
    apply_entry(apply, ADMIN_TOPIC, topic);
}

void apply_groups(struct apply *apply)
{
    EACH(group, apply->manifest->groups) {
        apply_entry(apply, ADMIN_GROUP, group);
    }
}
