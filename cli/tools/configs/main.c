/* kafka-configs: options and the choice of entities. */
#include <assert.h>
#include <string.h>

#include "client/admin/configs.h"
#include "cli/container/early_users.h"
#include "cli/tools/configs/entities.h"
#include "cli/tools/tools.h"

static const struct option_spec specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_BOOTSTRAP_CONTROLLER,
    OPTION_COMMAND_CONFIG,
    {"describe", NULL, "Show the dynamic configuration."},
    {"all", NULL, "With --describe, show static and default values too."},
    {"alter", NULL, "Change the configuration."},
    {"add-config", "k1=v1,k2=[a,b]", "Keys to set; brackets enclose a value with commas.",
     OPTION_REPEATS, "alter"},
    {"add-config-file", "file", "A properties file with keys to set.", 0, "alter"},
    {"delete-config", "k1,k2", "Keys to remove.", OPTION_REPEATS, "alter"},
    {"entity-type", "type",
     "topics, brokers, broker-loggers, groups, client-metrics, users, clients or ips. Only users "
     "and clients can be combined.",
     OPTION_REPEATS},
    {"entity-name", "name", "The entity of the corresponding type.", OPTION_REPEATS},
    {"entity-default", NULL, "The default entity of brokers, users, clients or ips."},
    {"topic", "name", "Short for --entity-type topics --entity-name."},
    {"broker", "id", "A broker."},
    {"broker-defaults", NULL, "The defaults of all brokers."},
    {"broker-logger", "id", "The loggers of a broker."},
    {"group", "id", "A group."},
    {"client-metrics", "name", "A client metrics subscription."},
    {"user", "principal", "A user."},
    {"user-defaults", NULL, "The defaults of all users."},
    {"client", "id", "A client id."},
    {"client-defaults", NULL, "The defaults of all client ids."},
    {"ip", "address", "An IP address."},
    {"ip-defaults", NULL, "The defaults of all IP addresses."},
    {0},
};

/* In the order in which Kafka's tool combines the short options. */
static const struct entity_type types[] = {
    {"topics", "topic", NULL, ADMIN_TOPIC, ADMIN_SOURCE_TOPIC},
    {"clients", "client", "client-defaults", .quota_type = "client-id"},
    {"users", "user", "user-defaults", .quota_type = "user"},
    {"brokers", "broker", "broker-defaults", ADMIN_BROKER, ADMIN_SOURCE_BROKER},
    {"broker-loggers", "broker-logger", NULL, ADMIN_BROKER_LOGGER, ADMIN_SOURCE_BROKER_LOGGER},
    {"ips", "ip", "ip-defaults", .quota_type = "ip"},
    {"client-metrics", "client-metrics", NULL, ADMIN_CLIENT_METRICS, ADMIN_SOURCE_CLIENT_METRICS},
    {"groups", "group", NULL, ADMIN_GROUP, ADMIN_SOURCE_GROUP},
    {0},
};

/* This and the next functions return an error message, or null. */
static const char *add_type(struct arena *arena, const char *name, struct entities *entities)
{
    assert(entities->count <= 2);
    const struct entity_type *type = types;
    while (type->name != NULL && strcmp(type->name, name) != 0) {
        type++;
    }
    if (type->name == NULL) {
        return text_format(arena,
                           "Invalid entity type %s, the entity type must be one of topics, "
                           "brokers, broker-loggers, groups, client-metrics, users, "
                           "clients, ips",
                           name);
    }
    if (entities->count > 0) {
        const char *pair = text_format(arena, "%s %s", entities->types[0]->name, name);
        if (entities->count == 2 ||
            (strcmp(pair, "users clients") != 0 && strcmp(pair, "clients users") != 0)) {
            return "Only 'users' and 'clients' entity types may be specified together, once each";
        }
    }
    entities->types[entities->count++] = type;
    return NULL;
}

static const char *read_entities(const struct command *command, struct entities *entities)
{
    assert(entities->count == 0);
    const struct options *options = command->options;
    struct arena *arena = command->arena;
    struct strings type_names = {0};
    for (int is_default = 0; is_default < 2; is_default++) {
        for (const struct entity_type *type = types; type->name != NULL; type++) {
            const char *option = is_default ? type->defaults_option : type->option;
            if (option != NULL && options_has(options, option)) {
                strings_add(arena, &type_names, type->name);
                strings_add(arena, &entities->names,
                            is_default ? "" : options_value(options, option));
            }
        }
    }
    if (type_names.count > 0 && options_has(options, "entity-type|entity-name|entity-default")) {
        return "--entity-{type,name,default} should not be used in conjunction with specific "
               "entity flags";
    }
    EACH(given, options->given) {
        if (options_is(given, "entity-type")) {
            strings_add(arena, &type_names, given->value);
        } else if (options_is(given, "entity-name") || options_is(given, "entity-default")) {
            strings_add(arena, &entities->names, given->value != NULL ? given->value : "");
        }
    }
    EACH(name, type_names) {
        const char *error = add_type(arena, *name, entities);
        if (error != NULL) {
            return error;
        }
    }
    return entities->count > 0 ? NULL : "At least one entity type must be specified";
}

static const char *check_names(const struct command *command, const struct entities *entities)
{
    assert(entities->count > 0);
    const struct entity_type *type = entities->types[0];
    const char *name = entities->names.count > 0 ? entities->names.items[0] : NULL;
    bool is_alter = options_has(command->options, "alter");
    int32_t id;
    if (entities->names.count > entities->count) {
        return "More entity names specified than entity types";
    }
    if ((entities->names.count < entities->count &&
         (is_alter || type->resource == ADMIN_BROKER_LOGGER)) ||
        (name != NULL && name[0] == '\0' && type->defaults_option == NULL)) {
        return text_format(command->arena, "An entity name must be specified with --%s of %s",
                           is_alter ? "alter" : "describe", type->name);
    }
    if ((type->resource == ADMIN_BROKER || type->resource == ADMIN_BROKER_LOGGER) && name != NULL &&
        name[0] != '\0' && !text_to_int32(name, &id)) {
        return text_format(
            command->arena,
            "The entity name for %s must be a valid integer broker id, but it is: %s", type->name,
            name);
    }
    return NULL;
}

static const char *read_changes(const struct command *command, struct entities *entities)
{
    assert(entities->added.count == 0);
    const struct options *options = command->options;
    struct arena *arena = command->arena;
    const char *path = options_value(options, "add-config-file");
    struct strings additions = options_values(options, "add-config");
    struct strings deletions = options_values(options, "delete-config");
    if (path != NULL && additions.count > 0) {
        return "Only one of --add-config or --add-config-file must be specified";
    }
    const char *error = path != NULL ? props_load(arena, path, &entities->added) : NULL;
    EACH(list, additions) {
        if (!props_parse_list(arena, *list, &entities->added)) {
            return "Invalid entity config: all configs to be added must be in the format "
                   "\"key=val\" or  \"key=[val1,val2]\" to group values which contain commas.";
        }
    }
    EACH(prop, entities->added) {
        const char *valid = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789$._-";
        if (prop->key[strspn(prop->key, valid)] != '\0') {
            return text_format(arena, "Invalid character found for config key: %s", prop->key);
        }
    }
    entities->deleted = text_split(arena, strings_join(arena, deletions, ","), ',');
    return error != NULL || options_has(options, "add-config|add-config-file|delete-config")
               ? error
               : "At least one of --add-config, --add-config-file, or --delete-config must be "
                 "specified with --alter";
}

static bool alter(struct command *command, const struct entities *entities)
{
    assert(entities->names.count == entities->count);
    const struct entity_type *type = entities->types[0];
    if (!(type->resource != 0 ? configs_alter_resource : configs_alter_quotas)(command, entities)) {
        return false;
    }
    const char *name = entities->names.items[0];
    if (name[0] != '\0') {
        printf("Completed updating config for %.*s %s.\n", (int)strlen(type->name) - 1, type->name,
               name);
    } else {
        printf("Completed updating default config for %s in the cluster.\n", type->name);
    }
    return true;
}

static int run(struct command *command)
{
    bool is_alter = options_has(command->options, "alter");
    struct entities entities = {0};
    const char *error = options_count(command->options, "describe|alter") != 1
                            ? "Command must include exactly one action: --describe, --alter"
                            : read_entities(command, &entities);
    error = error != NULL ? error : check_names(command, &entities);
    error = error != NULL || !is_alter ? error : read_changes(command, &entities);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    command->needs_no_broker =
        options_has(command->options, "zookeeper") && early_users_are_possible();
    if (!command_connect(command)) {
        return 1;
    }
    assert(entities.types[0] != NULL);
    if (is_alter                           ? alter(command, &entities)
        : entities.types[0]->resource != 0 ? configs_describe_resources(command, &entities)
                                           : configs_describe_quotas(command, &entities)) {
        return 0;
    }
    struct failure failure = client_failure(command->client);
    return failure.code == FAILURE_ARGUMENT ? command_error("%s", failure.message)
                                            : command_client_error(command);
}

int kafka_configs_main(int count, char **words)
{
    static const struct command_spec spec = {
        "kafka-configs", "Shows and changes configuration, quotas and SCRAM credentials.", specs,
        run};
    return command_main(&spec, count, words);
}
