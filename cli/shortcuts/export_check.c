/* `ottla export-kafka --dry-run -b HOST`: the losses that an export of a running cluster would
 * have. It reads through the admin APIs what an export reads from the disks. */
#include "cli/shortcuts/people.h"

#include <stdio.h>
#include <string.h>

#include "cli/export/review.h"
#include "client/admin/acls.h"
#include "client/admin/cluster.h"
#include "client/admin/configs.h"
#include "client/admin/extensions.h"
#include "client/admin/mirrors/mirrors.h"
#include "client/admin/offsets.h"

enum { TOPICS_AT_ONCE = 200 };

static const struct option_spec options[] = {
    {"dry-run|n", NULL, "Required: a running cluster is only checked."},
    {"accept-loss|a", NULL, "Exit with 0 whatever is listed."},
    {"accept-settings|A", NULL, "Exit with 0 if only settings are listed."},
    OPTIONS_PEOPLE,
    {0},
};

struct check {
    struct client *client;
    struct arena *arena;
    struct review review;
    struct delayed_topics delayed;
    struct mirror_statuses mirrors;
};

static bool describe(struct check *check, enum admin_resource type, struct strings names,
                     struct resource_configs *configs)
{
    bool is_read = admin_describe_configs(check->client, check->arena, type, names, false, configs);
    EACH(config, *configs) {
        is_read = is_read && client_check(check->client, config->failure.code,
                                          view_text(config->failure.message));
    }
    return is_read;
}

/* The offsets from the log starts up to this position, in all partitions with a leader. */
static bool count_offsets(struct check *check, const struct topic_info *topic, int64_t position,
                          int64_t *count)
{
    struct topic_partitions keys = {0};
    struct partition_offsets starts;
    struct partition_offsets ends;
    EACH(partition, topic->partitions) {
        if (partition->leader >= 0) {
            *ARRAY_PUSH(check->arena, keys) =
                (struct topic_partition){topic->name, partition->index};
        }
    }
    if (!admin_list_offsets(check->client, check->arena, keys, ADMIN_EARLIEST, &starts) ||
        !admin_list_offsets(check->client, check->arena, keys, position, &ends) ||
        !admin_check_offsets(check->client, starts) || !admin_check_offsets(check->client, ends)) {
        return false;
    }
    for (int32_t i = 0; i < keys.count; i++) {
        *count += ends.items[i].offset - starts.items[i].offset;
    }
    return true;
}

static bool check_topic(struct check *check, const struct topic_info *topic,
                        const struct resource_config *config)
{
    struct topic_review review = {topic->name, .replicas = INT32_MAX, .default_min_isr = 1};
    int64_t records = 0;
    EACH(entry, config->entries) {
        if (entry->source == ADMIN_SOURCE_TOPIC && entry->value != NULL) {
            props_set(check->arena, &review.overrides, entry->name, entry->value);
        } else if (strcmp(entry->name, "min.insync.replicas") == 0 &&
                   !text_to_int32(entry->value, &review.default_min_isr)) {
            review.default_min_isr = 1;
        }
    }
    EACH(partition, topic->partitions) {
        int32_t replicas = partition->replicas.count;
        review.replicas = replicas < review.replicas ? replicas : review.replicas;
        if (partition->leader < 0) {
            ints_add(check->arena, &review.doubtful, partition->index);
        }
    }
    EACH(one, check->delayed) {
        review.delayed += strcmp(one->name, topic->name) == 0 ? one->waiting : 0;
    }
    EACH(mirror, check->mirrors) {
        review.is_mirrored |= ARRAY_FIND(mirror->topics, topic->name) != NULL;
    }
    if ((props_take(&review.overrides, "remote.storage.enable") != NULL &&
         !count_offsets(check, topic, ADMIN_EARLIEST_LOCAL, &review.remote_offsets)) ||
        (strcmp(topic->name, "__mqtt_state") == 0 &&
         !count_offsets(check, topic, ADMIN_LATEST, &records))) {
        return false;
    }
    review.has_records = records > 0;
    review_topic(&check->review, &review);
    return true;
}

static bool check_topics(struct check *check, int32_t *count)
{
    struct topic_infos topics = {0};
    bool is_read = admin_list_delayed(check->client, check->arena, &check->delayed) &&
                   admin_list_mirrors(check->client, check->arena, NULL, &check->mirrors) &&
                   client_fetch_topics(check->client, NULL, check->arena, &topics);
    for (int32_t first = 0; first < topics.count && is_read; first += TOPICS_AT_ONCE) {
        struct strings names = {0};
        struct resource_configs configs;
        for (int32_t i = first; i < topics.count && names.count < TOPICS_AT_ONCE; i++) {
            strings_add(check->arena, &names, topics.items[i].name);
        }
        is_read = describe(check, ADMIN_TOPIC, names, &configs);
        EACH(name, names) {
            is_read = is_read &&
                      check_topic(check, ARRAY_FIND(topics, *name), ARRAY_FIND(configs, *name));
        }
    }
    *count = topics.count;
    return is_read;
}

static bool check_configs(struct check *check, enum admin_resource type, struct strings names)
{
    struct resource_configs configs = {0};
    bool is_read = describe(check, type, names, &configs);
    EACH(config, configs) {
        int8_t own = config->name[0] != '\0' ? ADMIN_SOURCE_BROKER : ADMIN_SOURCE_DEFAULT_BROKER;
        EACH(entry, config->entries) {
            if (entry->source == (type == ADMIN_GROUP ? ADMIN_SOURCE_GROUP : own)) {
                review_config(&check->review,
                              type == ADMIN_GROUP ? CONFIG_SCOPE_GROUP : CONFIG_SCOPE_BROKER,
                              entry->name, entry->value != NULL ? entry->value : "");
            } else if (type == ADMIN_BROKER && entry->source == ADMIN_SOURCE_STATIC_BROKER &&
                       entry->value != NULL) {
                review_static(&check->review, entry->name, entry->value);
            }
        }
    }
    return is_read;
}

static bool check_settings(struct check *check)
{
    const struct binding any = {BINDING_ANY, NULL,        BINDING_ANY, NULL,
                                NULL,        BINDING_ANY, BINDING_ANY};
    struct cluster_info cluster;
    struct strings brokers = {0};
    struct strings groups = {0};
    struct bindings acls = {0};
    if (!client_cluster(check->client, check->arena, &cluster) ||
        !admin_list_config_resources(check->client, check->arena, ADMIN_GROUP, &groups) ||
        (!admin_describe_acls(check->client, check->arena, &any, &acls) &&
         client_failure(check->client).code != KAFKA_SECURITY_DISABLED)) {
        return false;
    }
    EACH(acl, acls) {
        review_acl(&check->review, acl, true);
    }
    strings_add(check->arena, &brokers, "");
    EACH(node, cluster.nodes) {
        strings_add(check->arena, &brokers, text_number(check->arena, node->id));
    }
    return check_configs(check, ADMIN_BROKER, brokers) && check_configs(check, ADMIN_GROUP, groups);
}

static int run(struct command *command)
{
    if (!people_expect_words(command, 0, 0, "word")) {
        return 2;
    }
    if (!options_has(command->options, "dry-run")) {
        return command_usage_error(command,
                                   "A running cluster cannot be exported. Give --dry-run.");
    }
    if (!people_connect(command)) {
        return 1;
    }
    struct check check = {command->client, command->arena, review_begin(command->arena)};
    int32_t count;
    if (!check_settings(&check) || !check_topics(&check, &count)) {
        return people_error(command, "check the cluster");
    }
    if (!review_report(&check.review, options_has(command->options, "accept-loss"),
                       options_has(command->options, "accept-settings"))) {
        return 1;
    }
    if (!check.delayed.is_complete) {
        return command_error("A broker did not respond, so the list may be incomplete.");
    }
    printf("The %d topics that you may describe can be exported. Nothing was written.\n", count);
    return 0;
}

int people_export_check_main(int count, char **words)
{
    static const struct command_spec spec = {
        .name = "ottla export-kafka",
        .description = "Lists what an export of this running cluster to Kafka would lose.",
        .options = options,
        .run = run,
        .help_succeeds = true,
        .usage_code = 2};
    return command_main(&spec, count, words);
}
