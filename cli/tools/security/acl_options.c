/* The ACLs are the product of the resources, their operations, the principals and the hosts. */
#include "cli/tools/security/acl_options.h"

#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

enum { TOPIC = 2, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER, RESOURCE_END };

const struct option_spec acl_option_specs[] = {
    OPTIONS_BOOTSTRAP,
    OPTION_BOOTSTRAP_CONTROLLER,
    OPTION_COMMAND_CONFIG,
    {"add", NULL, "Add ACLs."},
    {"remove", NULL, "Remove ACLs; without a principal, all of the resource."},
    {"list", NULL, "List the ACLs of the resources, or all."},
    {"topic", "topic", "A topic; '*' stands for all.", OPTION_REPEATS},
    {"group", "group", "A consumer group; '*' stands for all.", OPTION_REPEATS},
    {"cluster", NULL, "The cluster."},
    {"transactional-id", "id", "A transactional id; '*' stands for all.", OPTION_REPEATS},
    {"delegation-token", "id", "A delegation token; '*' stands for all.", OPTION_REPEATS},
    {"user-principal", "principal", "A user as the resource, for CreateTokens and DescribeTokens.",
     OPTION_REPEATS},
    {"resource-pattern-type", "type",
     "literal (the default) or prefixed. With --list and --remove also any, for the exact name, "
     "and match, for all ACLs that affect the resource."},
    {"operation", "operation",
     "All (the default), Read, Write, Create, Delete, Alter, Describe, ClusterAction, "
     "DescribeConfigs, AlterConfigs, IdempotentWrite, CreateTokens, DescribeTokens or "
     "TwoPhaseCommit.",
     OPTION_REPEATS},
    {"allow-principal", "principal", "A principal to allow, as User:NAME; User:* stands for all.",
     OPTION_REPEATS, "add|remove"},
    {"deny-principal", "principal", "A principal to deny. Denials win.", OPTION_REPEATS,
     "add|remove"},
    {"allow-host", "address", "The address for --allow-principal; by default all.", OPTION_REPEATS,
     "add|remove"},
    {"deny-host", "address", "The address for --deny-principal; by default all.", OPTION_REPEATS,
     "add|remove"},
    {"principal", "principal", "List only the ACLs of this principal.", OPTION_REPEATS, "list"},
    {"producer", NULL,
     "Write, Describe and Create on the topics; Write and Describe on the transactional ids.", 0,
     "add|remove"},
    {"consumer", NULL, "Read and Describe on the topics, and Read on the groups.", 0, "add|remove"},
    {"idempotent", NULL, "With --producer, also IdempotentWrite on the cluster."},
    {"force", NULL, "Do not ask for confirmation."},
    {"authorizer-properties|authorizer", "properties", "", OPTION_HIDDEN | OPTION_REPEATS},
    {0},
};

static const struct {
    const char *option;
    const char *operations; /* besides All */
    const char *of_producer;
    const char *of_consumer;
} resources[RESOURCE_END] = {
    [TOPIC] = {"topic",
               "Read, Write, Create, Describe, Delete, Alter, DescribeConfigs, AlterConfigs",
               "Write,Describe,Create", "Read,Describe"},
    [GROUP] = {"group", "Read, Describe, Delete, DescribeConfigs, AlterConfigs", NULL, "Read"},
    [CLUSTER] = {"cluster",
                 "Create, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite, "
                 "Alter, Describe",
                 "IdempotentWrite"},
    [TRANSACTIONAL_ID] = {"transactional-id", "Describe, Write, TwoPhaseCommit", "Write,Describe"},
    [DELEGATION_TOKEN] = {"delegation-token", "Describe"},
    [USER] = {"user-principal", "CreateTokens, DescribeTokens"},
};

static bool is_name(const char *name, const char *text)
{
    for (;; name++, text++) {
        name += *name == '_';
        text += *text == '_';
        if (*name == '\0' || *name != toupper((uint8_t)*text)) {
            return *name == *text;
        }
    }
}

/* Ignores case and underscores. 0, the number of UNKNOWN, if the list does not have the text. */
static int8_t number_of(const char *const *names, const char *text)
{
    for (int8_t i = 0; names[i] != NULL; i++) {
        if (is_name(names[i], text)) {
            return i;
        }
    }
    return 0;
}

static bool has_operation(struct arena *arena, int type, int8_t operation)
{
    assert(type >= TOPIC && type < RESOURCE_END);
    struct strings names = text_split(arena, resources[type].operations, ',');
    bool has = operation == number_of(binding_operations, "All");
    EACH(name, names) {
        has |= operation == number_of(binding_operations, *name);
    }
    return has;
}

static struct strings operations_of(const struct command *command, int type)
{
    const struct options *options = command->options;
    if (!options_has(options, "producer|consumer")) {
        return options_has(options, "operation") ? options_values(options, "operation")
                                                 : text_split(command->arena, "All", ',');
    }
    struct strings lists = {0};
    if (options_has(options, "producer") && resources[type].of_producer != NULL &&
        (type != CLUSTER || options_has(options, "idempotent"))) {
        strings_add(command->arena, &lists, resources[type].of_producer);
    }
    if (options_has(options, "consumer") && resources[type].of_consumer != NULL) {
        strings_add(command->arena, &lists, resources[type].of_consumer);
    }
    return lists.count > 0
               ? text_split(command->arena, strings_join(command->arena, lists, ","), ',')
               : lists;
}

static void add_entries(const struct command *command, struct binding acl, int8_t permission,
                        struct bindings *acls)
{
    struct arena *arena = command->arena;
    bool allows = permission == BINDING_ALLOW;
    struct strings principals =
        options_values(command->options, allows ? "allow-principal" : "deny-principal");
    struct strings hosts = options_values(command->options, allows ? "allow-host" : "deny-host");
    hosts = hosts.count > 0 ? hosts : text_split(arena, "*", ',');
    acl.permission = permission;
    assert(acl.operation > BINDING_ANY);
    EACH(principal, principals) {
        EACH(host, hosts) {
            acl.principal = text_trim(arena, *principal);
            acl.host = text_trim(arena, *host);
            *ARRAY_PUSH(arena, *acls) = acl;
        }
    }
}

static const char *add_resource(const struct command *command, struct binding acl,
                                struct bindings *acls)
{
    struct strings operations = operations_of(command, acl.resource_type);
    if (!options_has(command->options, "allow-principal|deny-principal")) {
        if (operations.count > 0) {
            *ARRAY_PUSH(command->arena, *acls) = acl;
        }
        return NULL;
    }
    EACH(operation, operations) {
        acl.operation = number_of(binding_operations, text_trim(command->arena, *operation));
        if (!has_operation(command->arena, acl.resource_type, acl.operation)) {
            return text_format(command->arena, "ResourceType %s only supports operations %s, All",
                               binding_resource_types[acl.resource_type],
                               resources[acl.resource_type].operations);
        }
        add_entries(command, acl, BINDING_ALLOW, acls);
        add_entries(command, acl, BINDING_DENY, acls);
    }
    return NULL;
}

static const char *check_principals(const struct command *command)
{
    EACH(given, command->options->given) {
        if ((options_is(given, "allow-principal") || options_is(given, "deny-principal") ||
             options_is(given, "principal")) &&
            strchr(given->value, ':') == NULL) {
            return text_format(command->arena,
                               "expected a string in format principalType:principalName but got %s",
                               given->value);
        }
    }
    return NULL;
}

static const char *check_combinations(const struct options *options)
{
    bool is_producer = options_has(options, "producer");
    if (options_count(options, "add|remove|list") != 1) {
        return "Command must include exactly one action: --list, --add, --remove.";
    }
    if (options_has(options, "producer|consumer") &&
        options_has(options, "operation|deny-principal|deny-host")) {
        return "--producer and --consumer can't be used with --operation, --deny-principal or "
               "--deny-host";
    }
    if (is_producer && !options_has(options, "topic")) {
        return "With --producer you must specify a --topic";
    }
    if (!is_producer && options_has(options, "idempotent")) {
        return "The --idempotent option is only available if --producer is set";
    }
    if (options_has(options, "consumer") &&
        (options_count(options, "topic|group") != 2 ||
         (!is_producer && options_has(options, "cluster|transactional-id")))) {
        return "With --consumer you must specify a --topic and a --group and no --cluster or "
               "--transactional-id option should be specified.";
    }
    return options_has(options, "add") && !options_has(options, "allow-principal|deny-principal")
               ? "You must specify one of: --allow-principal, --deny-principal when trying to add "
                 "ACLs."
               : NULL;
}

static const char *add_resources(const struct command *command, int8_t pattern,
                                 struct bindings *acls)
{
    const char *error = NULL;
    for (int type = TOPIC; type < RESOURCE_END; type++) {
        struct binding acl = {(int8_t)type, "kafka-cluster", pattern,    NULL,
                              NULL,         BINDING_ANY,     BINDING_ANY};
        struct strings names = {0};
        if (type != CLUSTER) {
            names = options_values(command->options, resources[type].option);
        } else if (options_has(command->options, "cluster|idempotent")) {
            acl.pattern_type = BINDING_LITERAL;
            strings_add(command->arena, &names, acl.name);
        }
        EACH(name, names) {
            acl.name = type == TRANSACTIONAL_ID ? *name : text_trim(command->arena, *name);
            error = error != NULL ? error : add_resource(command, acl, acls);
        }
    }
    return error;
}

const char *acl_options_read(const struct command *command, struct bindings *acls)
{
    const char *text = options_value(command->options, "resource-pattern-type");
    int8_t pattern = text != NULL ? number_of(binding_pattern_types, text) : BINDING_LITERAL;
    const char *error = check_combinations(command->options);
    error = error != NULL ? error : check_principals(command);
    assert(acls->count == 0);
    if (error != NULL) {
        return error;
    }
    if (pattern == 0) {
        return "--resource-pattern-type must be literal, prefixed, any or match";
    }
    if (pattern < BINDING_LITERAL && options_has(command->options, "add")) {
        return text_format(
            command->arena,
            "A '--resource-pattern-type' value of '%s' is not valid when adding acls.",
            binding_pattern_types[pattern]);
    }
    error = add_resources(command, pattern, acls);
    ARRAY_SORT(*acls, binding_compare);
    struct bindings all = *acls;
    acls->count = 0;
    EACH(acl, all) {
        if (acls->count == 0 || binding_compare(acl, &acls->items[acls->count - 1]) != 0) {
            acls->items[acls->count++] = *acl;
        }
    }
    return error == NULL && acls->count == 0 && !options_has(command->options, "list")
               ? "You must provide at least one resource: --topic <topic> or --cluster or --group "
                 "<group> or --delegation-token <Delegation Token ID>"
               : error;
}
