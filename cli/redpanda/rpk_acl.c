/* rpk security acl. The flags multiply; in a filter, a missing flag matches everything. */
#include <ctype.h>
#include <string.h>

#include "cli/command/command.h"
#include "cli/redpanda/rpk_call.h"
#include "client/admin/guards.h"

enum { MAX_BINDINGS = 10000, COLUMNS = 7 };

/* Case and separators do not count. 0 for an unknown name. */
static int8_t number_of(const char *const *names, const char *name)
{
    for (int i = 1; names[i] != NULL; i++) {
        const char *given = name;
        const char *known = names[i];
        while (*given != 0 && toupper((uint8_t)*given) == *known) {
            given += 1 + strspn(given + 1, "-_.");
            known += 1 + strspn(known + 1, "_");
        }
        if (*given == 0 && *known == 0) {
            return (int8_t)i;
        }
    }
    return 0;
}

static struct strings list_or(struct rpk_call *call, const char *flag, const char *otherwise)
{
    struct strings values = rpk_list(call, flag);
    if (values.count == 0) {
        *ARRAY_PUSH(call->arena, values) = otherwise;
    }
    return values;
}

static struct bindings read_resources(struct rpk_call *call)
{
    static const char *const flags[] = {"topic", "group", "transactional-id"};
    struct bindings resources = {0};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        struct strings names = rpk_list(call, flags[i]);
        EACH(name, names) {
            *ARRAY_PUSH(call->arena, resources) =
                (struct binding){number_of(binding_resource_types, flags[i]), *name};
        }
    }
    if (rpk_switch(call, "cluster")) {
        *ARRAY_PUSH(call->arena, resources) =
            (struct binding){number_of(binding_resource_types, "cluster"), "kafka-cluster"};
    }
    if (resources.count == 0) {
        *ARRAY_PUSH(call->arena, resources) = (struct binding){BINDING_ANY};
    }
    return resources;
}

static void read_entries(struct rpk_call *call, const char *permission, struct bindings *entries)
{
    struct arena *arena = call->arena;
    struct strings names = list_or(call, text_format(arena, "%s-principal", permission), NULL);
    struct strings hosts = list_or(call, text_format(arena, "%s-host", permission), NULL);
    EACH(name, names) {
        const char *principal = *name == NULL || strchr(*name, ':') != NULL
                                    ? *name
                                    : text_format(arena, "User:%s", *name);
        EACH(host, hosts) {
            if ((principal != NULL || *host != NULL) && entries->count <= MAX_BINDINGS) {
                *ARRAY_PUSH(arena, *entries) =
                    (struct binding){.principal = principal,
                                     .host = *host,
                                     .permission = number_of(binding_permissions, permission)};
            }
        }
    }
}

static const char *read_bindings(struct rpk_call *call, const char *pattern, struct bindings *all)
{
    struct bindings resources = read_resources(call);
    struct strings operations = list_or(call, "operation", "any");
    struct bindings entries = {0};
    EACH(flag, call->flags) {
        if (flag->value[strspn(flag->value, ", \t\r\n")] == 0) {
            return text_format(call->arena, "the flag %s is empty", flag->key);
        }
    }
    pattern = rpk_value(call, "resource-pattern-type", pattern);
    read_entries(call, "allow", &entries);
    read_entries(call, "deny", &entries);
    if (entries.count == 0) {
        ARRAY_PUSH(call->arena, entries)->permission = BINDING_ANY;
    }
    if ((int64_t)resources.count * entries.count * operations.count > MAX_BINDINGS) {
        return "the flags give more than 10000 ACLs";
    }
    EACH(resource, resources) {
        EACH(entry, entries) {
            EACH(operation, operations) {
                struct binding binding = {resource->resource_type,
                                          resource->name,
                                          number_of(binding_pattern_types, pattern),
                                          entry->principal,
                                          entry->host,
                                          number_of(binding_operations, *operation),
                                          entry->permission};
                if (binding.pattern_type == 0 || binding.operation == 0) {
                    return text_format(call->arena, "unknown operation or pattern type: %s",
                                       binding.operation == 0 ? *operation : pattern);
                }
                *ARRAY_PUSH(call->arena, *all) = binding;
            }
        }
    }
    return call->words.count == 0 ? NULL : "this command takes only flags";
}

static void print(struct rpk_call *call, struct bindings acls)
{
    struct strings cells = text_split(
        call->arena,
        "PRINCIPAL,HOST,RESOURCE-TYPE,RESOURCE-NAME,RESOURCE-PATTERN-TYPE,OPERATION,PERMISSION",
        ',');
    array_sort(acls.items, acls.count, sizeof *acls.items, binding_compare);
    EACH(acl, acls) {
        if (acl == acls.items || binding_compare(acl - 1, acl) != 0) {
            RPK_ROW(call, &cells, acl->principal, acl->host,
                    binding_name(binding_resource_types, acl->resource_type), acl->name,
                    binding_name(binding_pattern_types, acl->pattern_type),
                    binding_name(binding_operations, acl->operation),
                    binding_name(binding_permissions, acl->permission));
        }
    }
    rpk_print_table(cells, COLUMNS);
}

int rpk_acl_create(struct rpk_call *call)
{
    struct bindings acls = {0};
    const char *error = read_bindings(call, "literal", &acls);
    EACH(acl, acls) {
        acl->host = acl->host != NULL ? acl->host : "*";
        if (acl->name == NULL || acl->principal == NULL || acl->operation == BINDING_ANY) {
            error = "an ACL needs a resource, a principal and an operation";
        }
        error = error != NULL ? error : guards_acl_fault(call->arena, acl);
    }
    if (error != NULL || !rpk_connect(call)) {
        return error != NULL ? command_error("%s", error) : 1;
    }
    if (!admin_create_acls(call->client, call->arena, acls)) {
        return rpk_fail(call, "create the ACLs");
    }
    print(call, acls);
    return 0;
}

static int print_matches(struct rpk_call *call, struct bindings *found)
{
    struct bindings filters = {0};
    const char *error = read_bindings(call, "any", &filters);
    if (error != NULL || !rpk_connect(call)) {
        return error != NULL ? command_error("%s", error) : 1;
    }
    EACH(filter, filters) {
        if (!admin_describe_acls(call->client, call->arena, filter, found)) {
            return rpk_fail(call, "list the ACLs");
        }
    }
    print(call, *found);
    return 0;
}

int rpk_acl_list(struct rpk_call *call)
{
    return print_matches(call, &(struct bindings){0});
}

int rpk_acl_delete(struct rpk_call *call)
{
    struct bindings found = {0};
    bool is_dry = rpk_switch(call, "dry|d");
    int code = print_matches(call, &found);
    if (code != 0 || is_dry || found.count == 0) {
        return code;
    }
    if (!rpk_confirm(call, "Delete these ACLs?")) {
        return 1;
    }
    return admin_delete_acls(call->client, call->arena, found) ? 0
                                                               : rpk_fail(call, "delete the ACLs");
}
