/* A topic of a manifest: its creation, or else its partitions, replicas and settings. A group has
 * only settings. Each kind of request is sent once for a part of the entries. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/min_max.h"
#include "client/admin/configs.h"
#include "client/admin/guards.h"
#include "client/admin/topics.h"
#include "client/provision/apply.h"

enum { PART_SIZE = 100 };

/* A topic or a group of the running part. */
struct entry {
    const struct manifest_topic *declared;
    const struct topic_info *info; /* null: a group, or a topic that is missing or unknown */
    bool is_missing;
    const char *changes; /* of its settings, as text; null: none are due */
};

struct entries {
    struct entry *items;
    int32_t count;
};

/* Makes the entry the subject of the next reports. */
static const struct manifest_topic *turn_to(struct apply *apply, const struct entry *entry)
{
    apply->entry = entry->declared;
    return entry->declared;
}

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

static void create_missing(struct apply *apply, struct entries entries)
{
    struct new_topic *requests = ARRAY_NEW(apply->arena, entries.count, struct new_topic);
    int32_t count = 0;
    EACH(entry, entries) {
        const struct manifest_topic *topic = entry->declared;
        if (entry->is_missing) {
            requests[count++] =
                (struct new_topic){topic->name, topic->partitions, topic->replication_factor,
                                   .configs = topic->config, .validates_only = apply->is_check};
        }
    }
    const struct list_result *next =
        admin_create_topics(apply->client, apply->arena, requests, count);
    EACH(entry, entries) {
        if (!entry->is_missing) {
            continue;
        }
        const struct manifest_topic *topic = turn_to(apply, entry);
        bool is_done = client_check_failure(apply->client, next++->failure);
        if (apply_outcome(apply, is_done, is_done ? topic->place : place_of_failure(apply, topic),
                          "create topic %s%s", topic->name,
                          is_done ? describe(apply->arena, topic) : "")) {
            apply_seeds(apply, topic, true);
        }
    }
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

static const char *noun_of(enum admin_resource type)
{
    return type == ADMIN_TOPIC ? "topic" : "group";
}

/* Adds the entry's change, if one is due. A group counts as missing while it has none of the
 * declared settings. */
static void compare_config(struct apply *apply, enum admin_resource type, struct entry *entry,
                           const struct resource_config *config, struct config_changes *all)
{
    const struct manifest_topic *topic = entry->declared;
    int own = type == ADMIN_TOPIC ? ADMIN_SOURCE_TOPIC : ADMIN_SOURCE_GROUP;
    bool exists = type == ADMIN_TOPIC;
    struct arena *arena = apply->arena;
    struct props changes = {0};
    struct strings texts = {0};
    EACH(setting, topic->config) {
        const struct admin_config *old = ARRAY_FIND(config->entries, setting->key);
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
        apply_report(apply, APPLY_DIFFERENCE, topic->place, "%s %s is declared with %s",
                     noun_of(type), topic->name, text);
    } else if (changes.count > 0) {
        entry->changes = text;
        *ARRAY_PUSH(arena, *all) = (struct config_change){topic->name, changes};
    }
}

static bool has_settings(enum admin_resource type, const struct entry *entry)
{
    return type == ADMIN_GROUP || (entry->info != NULL && entry->declared->config.count > 0);
}

static struct config_changes plan_configs(struct apply *apply, enum admin_resource type,
                                          struct entries entries)
{
    struct config_changes changes = {.validates_only = apply->is_check};
    struct strings names = {0};
    struct resource_configs configs;
    EACH(entry, entries) {
        if (has_settings(type, entry)) {
            strings_add(apply->arena, &names, entry->declared->name);
        }
    }
    bool is_read =
        admin_describe_configs(apply->client, apply->arena, type, names, false, &configs);
    EACH(entry, entries) {
        if (!has_settings(type, entry)) {
            continue;
        }
        const struct manifest_topic *topic = turn_to(apply, entry);
        const struct resource_config *config = is_read ? ARRAY_FIND(configs, topic->name) : NULL;
        if (config != NULL && client_check_failure(apply->client, config->failure)) {
            compare_config(apply, type, entry, config, &changes);
        } else {
            apply_outcome(apply, false, topic->place, "read the settings of %s %s", noun_of(type),
                          topic->name);
        }
    }
    return changes;
}

static void update_configs(struct apply *apply, enum admin_resource type, struct entries entries)
{
    struct config_changes changes = plan_configs(apply, type, entries);
    const struct list_result *next =
        type == ADMIN_TOPIC
            ? guarded_alter_all(apply->client, apply->arena, changes, CONSENT_BY_NAME)
            : admin_alter_configs(apply->client, apply->arena, type, changes);
    EACH(entry, entries) {
        if (entry->changes != NULL) {
            const struct manifest_topic *topic = turn_to(apply, entry);
            bool is_done = client_check_failure(apply->client, next++->failure);
            apply_outcome(apply, is_done, is_done ? topic->place : place_of_failure(apply, topic),
                          "give %s %s %s", noun_of(type), topic->name, entry->changes);
        }
    }
}

static void report_mismatch(struct apply *apply, const struct manifest_topic *topic,
                            const char *member, int declared, int actual, const char *remedy)
{
    apply_report(apply, apply->only_creates ? APPLY_DIFFERENCE : APPLY_FAILURE, topic->place,
                 "topic %s is declared with %s=%d instead of %d%s", topic->name, member, declared,
                 actual, apply->only_creates ? "" : remedy);
}

static bool grows(const struct apply *apply, const struct entry *entry)
{
    return entry->info != NULL && apply->adds_partitions &&
           entry->declared->partitions > entry->info->partitions.count;
}

/* `growth` is the result of adding its partitions, or null. */
static void update_layout(struct apply *apply, const struct entry *entry,
                          const struct list_result *growth)
{
    const struct manifest_topic *topic = turn_to(apply, entry);
    int32_t partitions = entry->info->partitions.count;
    int32_t replicas = admin_replication_factor(entry->info);
    if (grows(apply, entry)) {
        apply_outcome(apply, growth == NULL || client_check_failure(apply->client, growth->failure),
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
        apply_outcome(apply, !apply->is_cut_off && apply->replicate(apply, topic->name, factor),
                      topic->place, "give topic %s %d replicas instead of %d", topic->name, factor,
                      replicas);
    } else if (factor > 0 && factor != replicas) {
        report_mismatch(apply, topic, "replicationFactor", factor, replicas,
                        ". That moves data; allow it with --change-replication, or on Kafka use "
                        "kafka-reassign-partitions.");
    }
}

static void update_layouts(struct apply *apply, struct entries entries)
{
    struct topic_growth *growths = ARRAY_NEW(apply->arena, entries.count, struct topic_growth);
    int32_t count = 0;
    EACH(entry, entries) {
        if (grows(apply, entry) && !apply->is_check) {
            growths[count++] =
                (struct topic_growth){entry->declared->name, entry->declared->partitions};
        }
    }
    const struct list_result *next = admin_grow_topics(apply->client, apply->arena, growths, count);
    EACH(entry, entries) {
        if (entry->info != NULL) {
            update_layout(apply, entry, count > 0 && grows(apply, entry) ? next++ : NULL);
        }
    }
}

static void look_up(struct apply *apply, struct entries entries)
{
    struct strings names = {0};
    struct topic_infos found;
    EACH(entry, entries) {
        strings_add(apply->arena, &names, entry->declared->name);
    }
    bool is_read = client_fetch_topics(apply->client, &names, apply->arena, &found);
    EACH(entry, entries) {
        const struct manifest_topic *topic = turn_to(apply, entry);
        const struct topic_info *info = is_read ? ARRAY_FIND(found, topic->name) : NULL;
        int code = info != NULL ? info->error_code : FAILURE_PROTOCOL;
        entry->info = code == KAFKA_NONE ? info : NULL;
        entry->is_missing =
            code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION || code == KAFKA_INVALID_TOPIC_EXCEPTION;
        if (!is_read || (!entry->is_missing && !client_check(apply->client, code, VIEW_NULL))) {
            apply_outcome(apply, false, topic->place, "look up topic %s", topic->name);
        }
    }
}

static void reconcile_topics(struct apply *apply, struct entries entries)
{
    look_up(apply, entries);
    create_missing(apply, entries);
    if (!apply->is_cut_off) {
        update_layouts(apply, entries);
    }
    if (!apply->is_cut_off) {
        update_configs(apply, ADMIN_TOPIC, entries);
    }
    EACH(entry, entries) {
        if (entry->info != NULL) {
            apply_seeds(apply, turn_to(apply, entry), false);
        }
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

static void reconcile_groups(struct apply *apply, struct entries entries)
{
    update_configs(apply, ADMIN_GROUP, entries);
    EACH_OF(entry, entries.items, apply->is_cut_off ? 0 : entries.count) {
        check_dead_letters(apply, entry->declared);
    }
}

static void apply_in_parts(struct apply *apply, struct entries all,
                           void (*reconcile)(struct apply *apply, struct entries entries))
{
    struct arena *outer = apply->arena;
    for (int32_t at = 0; at < all.count && !apply->is_cut_off; at += PART_SIZE) {
        struct arena scratch;
        array_arena_init(&scratch);
        apply->arena = &scratch;
        reconcile(apply,
                  (struct entries){&all.items[at], (int32_t)min_i64(all.count - at, PART_SIZE)});
        apply->arena = outer;
        arena_free(&scratch);
    }
    apply->entry = NULL;
}

void apply_topics(struct apply *apply, struct ints indexes)
{
    struct entries entries = {0};
    EACH(index, indexes) {
        ARRAY_PUSH(apply->arena, entries)->declared = &apply->manifest->topics.items[*index];
    }
    apply_in_parts(apply, entries, reconcile_topics);
}

void apply_groups(struct apply *apply)
{
    struct entries entries = {0};
    EACH(group, apply->manifest->groups) {
        ARRAY_PUSH(apply->arena, entries)->declared = group;
    }
    apply_in_parts(apply, entries, reconcile_groups);
}
