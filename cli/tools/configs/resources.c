/* kafka-configs for the entities of DescribeConfigs and IncrementalAlterConfigs. */
#include <assert.h>
#include <string.h>

#include "client/admin/cluster.h"
#include "client/admin/configs.h"
#include "client/admin/groups.h"
#include "client/admin/topics.h"
#include "cli/tools/configs/entities.h"

/* `is_complete` is false when groups with only a configuration cannot be listed. */
static bool list_groups(struct client *client, struct arena *arena, struct strings *names,
                        bool *is_complete)
{
    struct group_listings groups;
    if (!admin_list_groups(client, arena, false, &groups)) {
        return false;
    }
    command_warn_if_partial(groups.is_complete, "groups");
    *is_complete = admin_list_config_resources(client, arena, ADMIN_GROUP, names);
    int code = *is_complete ? KAFKA_NONE : client_failure(client).code;
    EACH(group, groups) {
        strings_add(arena, names, group->id);
    }
    strings_sort_unique(names);
    return code == KAFKA_NONE || code == KAFKA_UNSUPPORTED_VERSION ||
           code == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

static bool list_names(struct command *command, enum admin_resource type, struct strings *names,
                       bool *is_complete)
{
    assert(names->count == 0);
    struct client *client = command->client;
    struct arena *arena = command->arena;
    struct cluster_info cluster;
    *is_complete = true;
    if (type == ADMIN_TOPIC) {
        return admin_list_topics(client, arena, true, names);
    }
    if (type == ADMIN_GROUP) {
        return list_groups(client, arena, names, is_complete);
    }
    if (type == ADMIN_CLIENT_METRICS) {
        return admin_list_config_resources(client, arena, type, names);
    }
    if (!client_cluster(client, arena, &cluster)) {
        return false;
    }
    EACH(node, cluster.nodes) {
        strings_add(arena, names, text_number(arena, node->id));
    }
    strings_add(arena, names, "");
    return true;
}

static const char *or_null(const char *value)
{
    return value != NULL ? value : "null";
}

static void print_entry(const struct admin_config *entry)
{
    printf("  %s=%s sensitive=%s synonyms={", entry->name, or_null(entry->value),
           entry->is_sensitive ? "true" : "false");
    EACH(synonym, entry->synonyms) {
        printf("%s%s:%s=%s", synonym == entry->synonyms.items ? "" : ", ",
               admin_config_source_name(synonym->source), synonym->name, or_null(synonym->value));
    }
    puts("}");
}

static bool print_config(struct command *command, const struct entity_type *type,
                         const struct resource_config *config)
{
    assert(config != NULL);
    bool shows_all = options_has(command->options, "all");
    bool is_default = config->name[0] == '\0';
    if (is_default) {
        printf("Default configs for %s in the cluster are:\n", type->name);
    } else {
        printf("%s configs for %.*s %s are:\n", shows_all ? "All" : "Dynamic",
               (int)strlen(type->name) - 1, type->name, config->name);
    }
    EACH(entry, config->entries) {
        if (shows_all ||
            entry->source == (is_default ? ADMIN_SOURCE_DEFAULT_BROKER : type->source)) {
            print_entry(entry);
        }
    }
    return client_check(command->client, config->failure.code, view_text(config->failure.message));
}

bool configs_describe_resources(struct command *command, const struct entities *entities)
{
    assert(entities->count == 1 && entities->names.count <= 1);
    const struct entity_type *type = entities->types[0];
    struct strings names = entities->names;
    struct strings existing = {0};
    bool is_complete = false;
    if ((names.count == 0 || !options_has(command->options, "all")) &&
        !list_names(command, type->resource, &existing, &is_complete)) {
        return false;
    }
    if (names.count == 0) {
        names = existing;
    } else if (is_complete && !strings_contain(existing, names.items[0])) {
        printf("The %.*s '%s' doesn't exist and doesn't have dynamic config.\n",
               (int)strlen(type->name) - 1, type->name, names.items[0]);
        return true;
    }
    struct resource_configs configs;
    if (!admin_describe_configs(command->client, command->arena, type->resource, names, true,
                                &configs)) {
        return false;
    }
    EACH(name, names) {
        if (!print_config(command, type, ARRAY_FIND(configs, *name))) {
            return false;
        }
    }
    return true;
}

bool configs_alter_resource(struct command *command, const struct entities *entities)
{
    assert(entities->count == 1 && entities->names.count == 1);
    return admin_alter_config(command->client, command->arena, entities->types[0]->resource,
                              entities->names.items[0], entities->added, entities->deleted);
}
