/* Any node describes ACLs from its own image; the active controller changes them. */
#include "client/admin/acls.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "messages/create_acls.h"
#include "messages/delete_acls.h"
#include "messages/describe_acls.h"
#include "messages/extensions.h"

const char *const binding_resource_types[] = {
    "UNKNOWN",          "ANY",  "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID",
    "DELEGATION_TOKEN", "USER", NULL};
const char *const binding_pattern_types[] = {"UNKNOWN", "ANY",      "MATCH",
                                             "LITERAL", "PREFIXED", NULL};
const char *const binding_operations[] = {"UNKNOWN",
                                          "ANY",
                                          "ALL",
                                          "READ",
                                          "WRITE",
                                          "CREATE",
                                          "DELETE",
                                          "ALTER",
                                          "DESCRIBE",
                                          "CLUSTER_ACTION",
                                          "DESCRIBE_CONFIGS",
                                          "ALTER_CONFIGS",
                                          "IDEMPOTENT_WRITE",
                                          "CREATE_TOKENS",
                                          "DESCRIBE_TOKENS",
                                          "TWO_PHASE_COMMIT",
                                          NULL};
const char *const binding_permissions[] = {"UNKNOWN", "ANY", "DENY", "ALLOW", NULL};

const char *binding_name(const char *const *names, int number)
{
    assert(strcmp(names[0], "UNKNOWN") == 0);
    for (int i = 0; names[i] != NULL; i++) {
        if (i == number) {
            return names[i];
        }
    }
    return names[0];
}

static int compare_texts(const char *a, const char *b)
{
    return strcmp(a != NULL ? a : "", b != NULL ? b : "");
}

int binding_compare_resources(const struct binding *a, const struct binding *b)
{
    int order = a->resource_type - b->resource_type;
    order = order != 0 ? order : compare_texts(a->name, b->name);
    return order != 0 ? order : a->pattern_type - b->pattern_type;
}

int binding_compare(const void *a, const void *b)
{
    const struct binding *x = a;
    const struct binding *y = b;
    int order = binding_compare_resources(x, y);
    order = order != 0 ? order : compare_texts(x->principal, y->principal);
    order = order != 0 ? order : compare_texts(x->host, y->host);
    order = order != 0 ? order : x->operation - y->operation;
    return order != 0 ? order : x->permission - y->permission;
}

/* The three requests have the same fields in the same order. */
#define FIELDS_OF(acl)                                    \
    {(acl)->resource_type,   view_text((acl)->name),      \
     (acl)->pattern_type,    view_text((acl)->principal), \
     view_text((acl)->host), (acl)->operation,            \
     (acl)->permission}

bool admin_describe_acls(struct client *client, struct arena *arena, const struct binding *filter,
                         struct bindings *found)
{
    assert(filter->resource_type >= BINDING_ANY && filter->pattern_type >= BINDING_ANY);
    struct describe_acls_request request = FIELDS_OF(filter);
    request.copy_mark = filter->copy_mark;
    struct describe_acls_response response;
    if (!client_request(client, TO_ANY, API_DESCRIBE_ACLS, &request, arena, &response) ||
        !client_check(client, response.error_code, response.error_message)) {
        return false;
    }
    EACH_FIELD(resource, response.resources) {
        const char *name = text_of(arena, resource->resource_name);
        EACH_FIELD(acl, resource->acls) {
            *ARRAY_PUSH(arena, *found) =
                (struct binding){resource->resource_type,   name,
                                 resource->pattern_type,    text_of(arena, acl->principal),
                                 text_of(arena, acl->host), acl->operation,
                                 acl->permission_type};
        }
    }
    return true;
}

void admin_warn_of_groups(struct client *client, struct arena *arena, struct bindings acls)
{
    static bool has_asked;
    bool has_group = false;
    EACH(acl, acls) {
        has_group |= text_starts_with(acl->principal, "Group:");
    }
    if (!has_group || client_settings(client)->proxy != NULL || has_asked) {
        return;
    }
    has_asked = true;
    const struct describe_load_request request = {.include_setup = true};
    const struct last_failure before = *client_last_failure(client);
    struct describe_load_response load;
    const struct call call = {TO_ANY, {API_DESCRIBE_LOAD, &request}, &load, arena};
    if (client_call_once(client, &call, client_retry_start(client).deadline) &&
        load.groups_obstacle.length > 0) {
        fprintf(stderr, "WARN ACLs for a group have no effect: %.*s.\n",
                VIEW_PRINT(load.groups_obstacle));
    }
    *client_last_failure(client) = before;
}

struct list_result *admin_add_acls(struct client *client, struct arena *arena, struct bindings acls)
{
    struct create_acls_request request = {0};
    EACH(acl, acls) {
        assert(acl->name != NULL && acl->principal != NULL && acl->host != NULL);
        struct create_acls_request_acl_creation creation = FIELDS_OF(acl);
        creation.copy_mark = acl->copy_mark;
        *ARRAY_PUSH_TO(arena, request.creations, request.creations_count) = creation;
    }
    struct list_result *results = admin_call_list(
        client, arena, TO_CONTROLLER, (struct channel_request){API_CREATE_ACLS, &request});
    if (acls.count > 0 && results->failure.code == KAFKA_NONE) {
        admin_warn_of_groups(client, arena, acls);
    }
    return results;
}

bool admin_create_acls(struct client *client, struct arena *arena, struct bindings acls)
{
    return admin_check_list(client, admin_add_acls(client, arena, acls), acls.count);
}

bool admin_delete_acls(struct client *client, struct arena *arena, struct bindings filters)
{
    struct delete_acls_request request = {0};
    struct delete_acls_response response;
    assert(filters.count > 0);
    EACH(filter, filters) {
        *ARRAY_PUSH_TO(arena, request.filters, request.filters_count) =
            (struct delete_acls_request_delete_acls_filter)FIELDS_OF(filter);
    }
    bool is_deleted =
        client_request(client, TO_CONTROLLER, API_DELETE_ACLS, &request, arena, &response);
    for (int32_t i = 0; is_deleted && i < response.filter_results_count; i++) {
        const struct delete_acls_response_delete_acls_filter_result *result =
            &response.filter_results[i];
        is_deleted = client_check(client, result->error_code, result->error_message);
        EACH_FIELD(acl, result->matching_acls) {
            is_deleted = is_deleted && client_check(client, acl->error_code, acl->error_message);
        }
    }
    return is_deleted && client_check_results(client, response.filter_results_count, filters.count);
}
