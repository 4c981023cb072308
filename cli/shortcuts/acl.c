/* `ottla acl`. Its options are translated to those of kafka-acls, so both mean the same ACLs. */
#include "cli/shortcuts/people.h"

#include <assert.h>
#include <string.h>

#include "cli/shortcuts/report.h"
#include "cli/tools/security/acl_options.h"
#include "client/admin/guards.h"

#define RESOURCES "topic|group|transactional-id|cluster"
#define OPERATIONS "operation|producer|consumer"
#define CHANGES "allow|deny|delete"

static const struct option_spec options[] = {
    {"topic|t", "name", "A topic, or '*' for all.", OPTION_REPEATS},
    {"group|g", "id", "A group, or '*' for all.", OPTION_REPEATS},
    {"transactional-id", "id", "A transactional id, or '*' for all.", OPTION_REPEATS},
    {"cluster", NULL, "The cluster."},
    {"prefix", NULL, "The names are prefixes."},
    {"producer", NULL,
     "Write, Describe and Create on the topics; Write and Describe on transactional ids.", 0,
     "allow|delete"},
    {"consumer", NULL, "Read and Describe on the topics; Read on the groups.", 0, "allow|delete"},
    {"operation|o", "name,...",
     "read, write, create, delete, alter, describe, describe-configs, alter-configs, "
     "cluster-action, idempotent-write or all.",
     OPTION_REPEATS, CHANGES},
    {"host", "address", "Only from this IP address or CIDR range.", 0, CHANGES},
    {"dry-run", NULL, "Only show the ACLs.", 0, CHANGES},
    OPTION_YES,
    OPTION_JSON,
    OPTIONS_PEOPLE,
    {0},
};

static const char *principal_of(const struct command *command)
{
    const char *name = command->options->words.count > 0 ? command->options->words.items[0] : NULL;
    return name == NULL || strchr(name, ':') != NULL ? name
                                                     : text_format(command->arena, "User:%s", name);
}

static void add_option(struct arena *arena, struct strings *words, const char *name,
                       const char *value)
{
    strings_add(arena, words,
                value != NULL ? text_format(arena, "--%s=%s", name, value)
                              : text_format(arena, "--%s", name));
}

/* Null, or the objection to an option's value. */
static const char *translate(const struct command *command, const struct given_option *given,
                             struct strings *words)
{
    struct arena *arena = command->arena;
    struct strings same = text_split(arena, RESOURCES "|producer|consumer", '|');
    if (options_is(given, "operation")) {
        char *list = text_mutable(arena, given->value);
        for (char *dash = list; (dash = strchr(dash, '-')) != NULL;) {
            *dash = '_';
        }
        struct strings names = text_split(arena, list, ',');
        EACH(name, names) {
            add_option(arena, words, "operation", *name);
        }
        return names.count > 0 ? NULL : "--operation is empty.";
    }
    EACH(name, same) {
        if (options_is(given, *name)) {
            add_option(arena, words, *name, given->value);
        }
    }
    return NULL;
}

/* The ACLs of the options, with "allow" or "deny". Without either, filters by resource. */
static const char *expand(const struct command *command, const char *permission,
                          const char *pattern, struct bindings *acls)
{
    struct arena *arena = command->arena;
    const char *host = options_value(command->options, "host");
    struct strings words = {0};
    struct options translated;
    const char *error = NULL;
    assert(permission == NULL || principal_of(command) != NULL);
    if (options_has(command->options, "producer") &&
        (options_has(command->options, "cluster") ||
         (options_has(command->options, "group") && !options_has(command->options, "consumer")))) {
        return "--producer applies only to topics and transactional ids.";
    }
    add_option(arena, &words, permission != NULL ? "add" : "list", NULL);
    add_option(arena, &words, "resource-pattern-type",
               options_has(command->options, "prefix") ? "prefixed" : pattern);
    if (permission != NULL) {
        add_option(arena, &words, text_format(arena, "%s-principal", permission),
                   principal_of(command));
        add_option(arena, &words, text_format(arena, "%s-host", permission),
                   host != NULL ? host : "*");
    }
    EACH(given, command->options->given) {
        error = error != NULL ? error : translate(command, given, &words);
    }
    error = error != NULL ? error : options_parse(arena, acl_option_specs, words, &translated);
    const struct command tool = {command->spec, arena, &translated};
    return error != NULL ? error : acl_options_read(&tool, acls);
}

static json_t *rows_of(struct bindings acls)
{
    json_t *rows = json_array();
    EACH(acl, acls) {
        json_array_append_new(
            rows, json_pack("{sosssssssossso}", "principal", json_of_string(acl->principal),
                            "permission", binding_name(binding_permissions, acl->permission),
                            "operation", binding_name(binding_operations, acl->operation),
                            "resource", binding_name(binding_resource_types, acl->resource_type),
                            "name", json_of_string(acl->name), "pattern",
                            binding_name(binding_pattern_types, acl->pattern_type), "host",
                            json_of_string(acl->host)));
    }
    return rows;
}

static int report_change(const struct command *command, const char *verb, struct bindings acls)
{
    assert(acls.count > 0);
    report_print(command, rows_of(acls), "");
    if (!options_has(command->options, "json")) {
        puts(options_has(command->options, "dry-run")
                 ? "Nothing was changed."
                 : text_format(command->arena, "%s %d ACL%s.", verb, acls.count,
                               acls.count == 1 ? "" : "s"));
    }
    return 0;
}

/* The existing ACLs that the options select, sorted. Returns 0, or the exit code. */
static int find(struct command *command, const char *pattern, struct bindings *acls)
{
    const struct options *given = command->options;
    struct binding any = {BINDING_ANY, NULL, BINDING_ANY, .operation = BINDING_ANY};
    struct bindings filters = {0};
    struct bindings found = {0};
    const char *error =
        options_has(given, RESOURCES)
            ? expand(command, options_has(given, OPERATIONS) ? "allow" : NULL, pattern, &filters)
        : options_has(given, OPERATIONS "|prefix") ? "Name a resource, such as --topic NAME."
                                                   : NULL;
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!people_connect(command)) {
        return 1;
    }
    filters = options_has(given, RESOURCES) ? filters : (struct bindings){&any, 1};
    EACH(filter, filters) {
        filter->principal = principal_of(command);
        filter->host = options_value(given, "host");
        filter->permission = options_has(given, "producer|consumer") ? BINDING_ALLOW : BINDING_ANY;
        if (!admin_describe_acls(command->client, command->arena, filter, &found)) {
            return people_error(command, "list the ACLs");
        }
    }
    ARRAY_SORT(found, binding_compare);
    EACH(acl, found) {
        if (acl == found.items || binding_compare(acl - 1, acl) != 0) {
            *ARRAY_PUSH(command->arena, *acls) = *acl;
        }
    }
    return 0;
}

static int list(struct command *command)
{
    struct bindings acls = {0};
    int code = people_expect_words(command, 0, 1, "user") ? find(command, "match", &acls) : 2;
    if (code != 0) {
        return code;
    }
    admin_warn_of_groups(command->client, command->arena, acls);
    return report_print(command, rows_of(acls), "No ACLs.");
}

static int add(struct command *command, const char *permission)
{
    struct bindings acls = {0};
    if (!people_expect_words(command, 1, 1, "user")) {
        return 2;
    }
    const char *error = !options_has(command->options, RESOURCES)
                            ? "Name a resource, such as --topic NAME."
                        : !options_has(command->options, OPERATIONS)
                            ? "Give --operation, --producer or --consumer."
                            : expand(command, permission, "literal", &acls);
    EACH(acl, acls) {
        error = error != NULL ? error : guards_acl_fault(command->arena, acl);
    }
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!people_connect(command)) {
        return 1;
    }
    if (!options_has(command->options, "dry-run") &&
        !admin_create_acls(command->client, command->arena, acls)) {
        return people_error(command, "add the ACLs");
    }
    return report_change(command, "Added", acls);
}

static int allow(struct command *command)
{
    return add(command, "allow");
}

static int deny(struct command *command)
{
    return add(command, "deny");
}

static int delete_acls(struct command *command)
{
    struct bindings acls = {0};
    int code = people_expect_words(command, 1, 1, "user") ? find(command, "literal", &acls) : 2;
    if (code != 0 || acls.count == 0) {
        return code != 0 ? code : command_error("No ACL matches. See: ottla acl list");
    }
    if (!options_has(command->options, "dry-run")) {
        if (!people_confirm(command, text_format(command->arena, "Delete %d of the ACLs of %s?",
                                                 acls.count, principal_of(command)))) {
            return 1;
        }
        if (!admin_delete_acls(command->client, command->arena, acls)) {
            return people_error(command, "delete the ACLs");
        }
    }
    return report_change(command, "Deleted", acls);
}

int people_acl_main(int count, char **words)
{
    static const struct subcommand subcommands[] = {
        {"list", "List all ACLs, those of a user, or those that apply to a resource.", list},
        {"allow", "Allow a user operations on resources.", allow},
        {"deny", "Deny them. Deny wins over allow.", deny},
        {"delete", "Delete the ACLs of a user: all, or those that the options select.",
         delete_acls},
        {0},
    };
    static const struct command_spec spec = {
        "ottla acl", "Manages ACLs. A user is a name, '*', User:NAME, or Group:NAME of a token.",
        options,     NULL,
        subcommands, "[user]",
        true,        2};
    return command_main(&spec, count, words);
}
