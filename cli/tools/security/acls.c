/* kafka-acls: adds, removes and lists ACLs. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/tools/security/acl_options.h"
#include "cli/tools/tools.h"

static const char *resource_text(struct arena *arena, const struct binding *acl)
{
    assert(acl->name != NULL);
    return text_format(arena, "ResourcePattern(resourceType=%s, name=%s, patternType=%s)",
                       binding_name(binding_resource_types, acl->resource_type), acl->name,
                       binding_name(binding_pattern_types, acl->pattern_type));
}

static const char *entry_text(struct arena *arena, const struct binding *acl)
{
    assert(acl->principal != NULL && acl->host != NULL);
    return text_format(arena, "(principal=%s, host=%s, operation=%s, permissionType=%s)",
                       acl->principal, acl->host, binding_name(binding_operations, acl->operation),
                       binding_name(binding_permissions, acl->permission));
}

static void print_entries(struct arena *arena, struct bindings acls)
{
    EACH(acl, acls) {
        printf("\t%s\n", entry_text(arena, acl));
    }
}

/* Takes the ACLs of the first resource of a sorted list. */
static bool take_resource(struct bindings *rest, struct bindings *same)
{
    *same = (struct bindings){rest->items, 0};
    while (rest->count > 0 && binding_compare_resources(same->items, rest->items) == 0) {
        *rest = (struct bindings){rest->items + 1, rest->count - 1};
        same->count++;
    }
    return same->count > 0;
}

static bool add(struct command *command, struct bindings wanted)
{
    struct arena *arena = command->arena;
    struct binding filter = {wanted.items->resource_type, wanted.items->name,
                             wanted.items->pattern_type, .operation = BINDING_ANY,
                             .permission = BINDING_ANY};
    struct bindings existing = {0};
    struct bindings missing = {0};
    if (!admin_describe_acls(command->client, arena, &filter, &existing)) {
        return false;
    }
    ARRAY_SORT(existing, binding_compare);
    EACH(acl, wanted) {
        if (existing.count > 0 &&
            bsearch(acl, existing.items, (size_t)existing.count, sizeof *acl, binding_compare)) {
            printf("Acl (pattern=%s, entry=%s) already exists.\n", resource_text(arena, acl),
                   entry_text(arena, acl));
        } else {
            *ARRAY_PUSH(arena, missing) = *acl;
        }
    }
    if (missing.count == 0) {
        return true;
    }
    printf("Adding ACLs for resource `%s`: \n ", resource_text(arena, missing.items));
    print_entries(arena, missing);
    putchar('\n');
    return admin_create_acls(command->client, arena, missing);
}

static bool remove_if_confirmed(struct command *command, struct bindings filters)
{
    if (options_has(command->options, "force")) {
        return admin_delete_acls(command->client, command->arena, filters);
    }
    if (filters.items->principal == NULL) {
        assert(filters.count == 1);
        printf("Are you sure you want to delete all ACLs for");
    } else {
        printf("Are you sure you want to remove ACLs: \n ");
        print_entries(command->arena, filters);
        printf(" from");
    }
    printf(" resource filter `%s`? (y/n)\n", resource_text(command->arena, filters.items));
    (void)fflush(stdout);
    char reply[256];
    if (fgets(reply, sizeof reply, stdin) == NULL) {
        return failure_set(client_last_failure(command->client), FAILURE_ARGUMENT,
                           "There is no reply on stdin; --force removes without asking.");
    }
    return strcasecmp(text_trim(command->arena, reply), "y") != 0 ||
           admin_delete_acls(command->client, command->arena, filters);
}

/* `principal` is null for all. Filters may overlap, so an ACL may be in the list twice. */
static void print_current(struct arena *arena, struct bindings found, const char *principal)
{
    struct bindings shown = {0};
    struct bindings same;
    EACH(acl, found) {
        if ((principal == NULL || strcmp(principal, acl->principal) == 0) &&
            (acl == found.items || binding_compare(acl - 1, acl) != 0)) {
            *ARRAY_PUSH(arena, shown) = *acl;
        }
    }
    while (take_resource(&shown, &same)) {
        printf("Current ACLs for resource `%s`:\n", resource_text(arena, same.items));
        print_entries(arena, same);
        putchar('\n');
    }
}

static bool list(struct command *command, struct bindings filters)
{
    struct binding all = {BINDING_ANY, NULL, BINDING_ANY, NULL, NULL, BINDING_ANY, BINDING_ANY};
    struct strings principals = options_values(command->options, "principal");
    struct bindings found = {0};
    filters = filters.count > 0 ? filters : (struct bindings){&all, 1};
    EACH(filter, filters) {
        if (!admin_describe_acls(command->client, command->arena, filter, &found)) {
            return false;
        }
    }
    ARRAY_SORT(found, binding_compare);
    strings_sort_unique(&principals);
    EACH(given, principals) {
        const char *principal = text_trim(command->arena, *given);
        printf("ACLs for principal `%s`\n", principal);
        print_current(command->arena, found, principal);
    }
    if (principals.count == 0) {
        print_current(command->arena, found, NULL);
    }
    return true;
}

static int run(struct command *command)
{
    struct bindings acls = {0};
    struct bindings same;
    const char *error = acl_options_read(command, &acls);
    if (error != NULL) {
        return command_usage_error(command, "%s", error);
    }
    if (!command_connect(command)) {
        return 1;
    }
    bool is_listing = options_has(command->options, "list");
    bool is_done = !is_listing || list(command, acls);
    while (!is_listing && is_done && take_resource(&acls, &same)) {
        is_done = options_has(command->options, "add") ? add(command, same)
                                                       : remove_if_confirmed(command, same);
    }
    if (!is_done) {
        printf("Error while executing ACL command: %s\n",
               failure_text(command->arena, client_failure(command->client)));
    }
    return !is_done;
}

int kafka_acls_main(int count, char **words)
{
    static const struct command_spec spec = {"kafka-acls", "Adds, removes and lists ACLs.",
                                             acl_option_specs, run};
    return command_main(&spec, count, words);
}
