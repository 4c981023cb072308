/* kafka-cluster, and kafka-broker-api-versions, which prints the same as its api-versions. */
#include <assert.h>

#include "client/admin/cluster.h"
#include "cli/command/columns.h"
#include "cli/command/command.h"
#include "cli/tools/tools.h"

static const char *describe_api(struct arena *arena, const struct api_range *range)
{
    assert(range->key <= INT16_MAX);
    const struct api *api = range->key < API_KEY_COUNT ? api_find(range->key) : NULL;
    const char *versions =
        range->min_version == range->max_version
            ? text_number(arena, range->min_version)
            : text_format(arena, "%d to %d", range->min_version, range->max_version);
    if (api == NULL) {
        return text_format(arena, "UNKNOWN(%d): %s", range->key, versions);
    }
    int usable = api->last_version < range->max_version ? api->last_version : range->max_version;
    return text_format(arena, "%s(%d): %s [%s]", api->name, range->key, versions,
                       api->last_version < range->min_version ? "unusable: node too new"
                       : range->max_version < api->first_version
                           ? "unusable: node too old"
                           : text_format(arena, "usable: %d", usable));
}

/* The node's APIs, and in between those of Kafka's brokers that it lacks. */
static const char *describe_apis(struct arena *arena, const struct node_versions *versions)
{
    struct strings lines = {0};
    int32_t next = 0;
    for (int32_t key = 0; key < API_KEY_COUNT || next < versions->apis.count; key++) {
        assert(key <= INT16_MAX);
        bool is_supported = false;
        for (; next < versions->apis.count && versions->apis.items[next].key <= key; next++) {
            is_supported = versions->apis.items[next].key == key;
            strings_add(arena, &lines, describe_api(arena, &versions->apis.items[next]));
        }
        const struct api *api = key < API_KEY_COUNT ? api_find(key) : NULL;
        if (!is_supported && api != NULL && (api->flags & API_ON_BROKER) != 0) {
            strings_add(arena, &lines, text_format(arena, "%s(%d): UNSUPPORTED", api->name, key));
        }
    }
    return strings_join(arena, lines, ",\n\t");
}

static int api_versions(struct command *command)
{
    struct arena *arena = command->arena;
    struct cluster_info cluster;
    if (!command_connect(command)) {
        return 1;
    }
    if (!client_cluster(command->client, arena, &cluster)) {
        return command_client_error(command);
    }
    EACH(node, cluster.nodes) {
        struct node_versions versions;
        printf("%s:%d (id: %d rack: %s isFenced: false) -> ", node->address.host,
               node->address.port, node->id, node->rack != NULL ? node->rack : "null");
        if (admin_node_versions(command->client, arena, TO_NODE(node->id), false, &versions)) {
            printf("(\n\t%s\n)\n", describe_apis(arena, &versions));
        } else {
            printf("ERROR: %s\n", failure_text(arena, client_failure(command->client)));
        }
    }
    return 0;
}

static int cluster_id(struct command *command)
{
    struct cluster_info cluster;
    if (!command_connect(command)) {
        return 1;
    }
    if (!admin_describe_cluster(command->client, command->arena, false, &cluster)) {
        return command_client_error(command);
    }
    if (cluster.id == NULL) {
        puts("No cluster ID found. The Kafka version is probably too old.");
    } else {
        printf("Cluster ID: %s\n", cluster.id);
    }
    return 0;
}

static int unregister(struct command *command, bool is_broker)
{
    assert(command->client == NULL);
    if (!command_require(command, "id") || !command_connect(command)) {
        return 1;
    }
    int32_t id = (int32_t)options_number(command->options, "id", -1);
    if (is_broker ? admin_unregister_broker(command->client, command->arena, id)
                  : admin_unregister_controller(command->client, command->arena, id)) {
        printf("%s %d is no longer registered.\n", is_broker ? "Broker" : "Controller", id);
        return 0;
    }
    if (client_failure(command->client).code == KAFKA_UNSUPPORTED_VERSION) {
        printf("The target cluster does not support the %s unregistration API.\n",
               is_broker ? "broker" : "controller");
        return 0;
    }
    return command_client_error(command);
}

static int unregister_broker(struct command *command)
{
    return unregister(command, true);
}

static int unregister_controller(struct command *command)
{
    return unregister(command, false);
}

static int list_endpoints(struct command *command)
{
    struct arena *arena = command->arena;
    bool includes_fenced = options_has(command->options, "include-fenced-brokers");
    bool are_controllers = options_has(command->options, "bootstrap-controller");
    struct cluster_info cluster;
    if (includes_fenced && are_controllers) {
        return command_usage_error(command, "The option --include-fenced-brokers is only "
                                            "supported with --bootstrap-server option");
    }
    if (!command_connect(command)) {
        return 1;
    }
    if (!admin_describe_cluster(command->client, arena, includes_fenced, &cluster)) {
        return command_client_error(command);
    }
    struct column columns[] = {{"ID", 10},
                               {"HOST", 0, true},
                               {"PORT", 10},
                               {"RACK"},
                               {are_controllers ? NULL : "STATE", 10},
                               {"ENDPOINT_TYPE", 15}};
    struct columns table = COLUMNS_OF(arena, columns);
    EACH(node, cluster.nodes) {
        assert(node->address.host != NULL);
        if (node->rack != NULL && text_width(node->rack) > columns[3].width) {
            columns[3].width = text_width(node->rack);
        }
        COLUMNS_ADD(
            &table, text_number(arena, node->id), node->address.host,
            text_number(arena, node->address.port), node->rack != NULL ? node->rack : "null",
            node->is_fenced ? "fenced" : "unfenced", are_controllers ? "controller" : "broker");
    }
    columns[3].width = columns[3].width > 0 ? columns[3].width : 10;
    columns_print(&table);
    return 0;
}

int kafka_cluster_main(int count, char **words)
{
    static const struct option_spec specs[] = {
        {"bootstrap-server|b", "host:port,...", "The brokers to connect to."},
        {"bootstrap-controller|C", "host:port,...", "The controllers to connect to."},
        {"command-config|config|c", "file", "A properties file with client settings."},
        {"id|i", "id", "The node's id.", OPTION_INT32, "unregister|unregister-controller"},
        {"include-fenced-brokers", NULL, "List fenced brokers too.", 0, "list-endpoints"},
        {0},
    };
    static const struct subcommand subcommands[] = {
        {"cluster-id", "Print the cluster id.", cluster_id},
        {"list-endpoints", "List the brokers or the controllers.", list_endpoints},
        {"api-versions", "Print the API versions of each node.", api_versions},
        {"unregister", "Unregister a broker.", unregister_broker},
        {"unregister-controller", "Unregister a controller.", unregister_controller},
        {0},
    };
    static const struct command_spec spec = {
        "kafka-cluster", "Shows the cluster id and the nodes, and unregisters nodes.", specs,
        .subcommands = subcommands, .help_succeeds = true};
    return command_main(&spec, count, words);
}

int kafka_broker_api_versions_main(int count, char **words)
{
    static const struct option_spec specs[] = {OPTIONS_BOOTSTRAP, OPTION_COMMAND_CONFIG, {0}};
    static const struct command_spec spec = {"kafka-broker-api-versions",
                                             "Prints the API versions of each broker.", specs,
                                             api_versions};
    return command_main(&spec, count, words);
}
