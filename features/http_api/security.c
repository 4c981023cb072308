/* SCRAM users, ACLs and client quotas. */
#include <assert.h>
#include <string.h>

#include "client/admin/guards.h"
#include "client/admin/extensions.h"
#include "client/admin/quota_list.h"
#include "client/admin/users.h"
#include "features/http_api/handlers.h"
#include "client/util/text.h"

enum { ITERATIONS_MIN = 4096, ITERATIONS_MAX = 16384 };

json_t *api_list_users(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct scram_users users;
    if (!api_ready(exchange) ||
        !admin_describe_scram(exchange->client, exchange->arena, NULL, &users)) {
        return NULL;
    }
    ARRAY_SORT(users, array_compare_names);
    struct strings of_nodes = admin_node_users(exchange->client, exchange->arena);
    EACH(user, users) {
        if (page_takes(&page, user->name)) {
            json_t *mechanisms = json_array();
            EACH(credential, user->credentials) {
                json_array_append_new(mechanisms,
                                      json_string(admin_scram_name(credential->mechanism)));
            }
            page_add(&page, json_pack("{sososo*}", "name", json_of_string(user->name), "mechanisms",
                                      mechanisms, "used_by_brokers",
                                      strings_contain(of_nodes, user->name) ? json_true() : NULL));
        }
    }
    return page_finish(&page);
}

json_t *api_put_user(struct exchange *exchange)
{
    static const char *const mechanisms[] = {"SCRAM-SHA-256", "SCRAM-SHA-512", NULL};
    json_t *body = exchange->body;
    int mechanism = api_choice(exchange, "mechanism", api_text(exchange, body, "mechanism", true),
                               mechanisms, 0);
    struct scram_credential credential = {admin_scram_mechanism(mechanisms[mechanism])};
    credential.iterations = (int32_t)api_number(exchange, body, "iterations", ITERATIONS_MIN,
                                                ITERATIONS_MAX, ITERATIONS_MIN);
    credential.password = api_text(exchange, body, "password", true);
    if (credential.password != NULL && credential.password[0] == 0) {
        api_complain(exchange, "\"password\" is empty.");
    }
    const char *fault = guards_name_fault(exchange->arena, exchange->name);
    if (fault != NULL) {
        api_complain(exchange, "%s", fault);
    }
    return api_ready(exchange) &&
                   admin_alter_scram(exchange->client, exchange->arena, exchange->name,
                                     (struct scram_credentials){&credential, 1})
               ? json_object()
               : NULL;
}

/* A request may change only one credential of a user. */
json_t *api_delete_user(struct exchange *exchange)
{
    bool has_deleted = false;
    if (!api_ready(exchange)) {
        return NULL;
    }
    for (enum scram_mechanism mechanism = SCRAM_SHA_256; mechanism <= SCRAM_SHA_512; mechanism++) {
        struct scram_credential credential = {mechanism};
        if (admin_alter_scram(exchange->client, exchange->arena, exchange->name,
                              (struct scram_credentials){&credential, 1})) {
            has_deleted = true;
        } else if (client_failure(exchange->client).code != KAFKA_RESOURCE_NOT_FOUND) {
            return NULL;
        }
    }
    return has_deleted ? json_object()
                       : api_fail(exchange, KAFKA_RESOURCE_NOT_FOUND, "User %s does not exist.",
                                  exchange->name);
}

static const struct binding any_acl = {BINDING_ANY, NULL,        BINDING_ANY, NULL,
                                       NULL,        BINDING_ANY, BINDING_ANY};

/* A field of an ACL, from the body or else from the query. */
static const char *acl_field(struct exchange *exchange, const char *key, const char *otherwise)
{
    bool is_in_body = strcmp(exchange->call->method, "POST") == 0;
    const char *text =
        is_in_body ? api_text(exchange, exchange->body, key, false) : api_query(exchange, key);
    if (text == NULL && otherwise == NULL) {
        api_complain(exchange, "\"%s\" is missing.", key);
    }
    return text != NULL ? text : otherwise;
}

/* The names before `first` are those that only filters have. */
static int8_t acl_number(struct exchange *exchange, const char *key, const char *const *names,
                         int first, const char *otherwise)
{
    return (int8_t)(first + api_choice(exchange, key, acl_field(exchange, key, otherwise),
                                       names + first, 0));
}

static struct binding read_acl(struct exchange *exchange)
{
    enum { FIRST = BINDING_ANY + 1 };
    struct binding acl = {
        acl_number(exchange, "resource_type", binding_resource_types, FIRST, NULL)};
    acl.name = acl_field(exchange, "resource_name", NULL);
    acl.pattern_type =
        acl_number(exchange, "pattern_type", binding_pattern_types, BINDING_LITERAL, "LITERAL");
    acl.principal = acl_field(exchange, "principal", NULL);
    acl.host = acl_field(exchange, "host", "*");
    acl.operation = acl_number(exchange, "operation", binding_operations, FIRST, NULL);
    acl.permission = acl_number(exchange, "permission", binding_permissions, FIRST, "ALLOW");
    return acl;
}

static json_t *acl_of(const struct binding *acl)
{
    return json_pack("{sssosssosossss}", "resource_type",
                     binding_name(binding_resource_types, acl->resource_type), "resource_name",
                     json_of_string(acl->name), "pattern_type",
                     binding_name(binding_pattern_types, acl->pattern_type), "principal",
                     json_of_string(acl->principal), "host", json_of_string(acl->host), "operation",
                     binding_name(binding_operations, acl->operation), "permission",
                     binding_name(binding_permissions, acl->permission));
}

/* An item of a list that has no name of its own. */
struct keyed {
    const char *key;
    const void *item;
};

struct keyed_list {
    struct keyed *items;
    int32_t count;
};

json_t *api_list_acls(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct bindings acls = {0};
    struct keyed_list all = {0};
    struct binding filter = any_acl;
    filter.principal = api_query(exchange, "principal");
    if (!api_ready(exchange) ||
        !admin_describe_acls(exchange->client, exchange->arena, &filter, &acls)) {
        return NULL;
    }
    EACH(acl, acls) {
        *ARRAY_PUSH(exchange->arena, all) =
            (struct keyed){text_format(exchange->arena, "%s\t%s\t%s\t%d.%d.%d.%d", acl->principal,
                                       acl->name, acl->host, acl->resource_type, acl->pattern_type,
                                       acl->operation, acl->permission),
                           acl};
    }
    ARRAY_SORT(all, array_compare_names);
    EACH(one, all) {
        if (page_takes(&page, one->key)) {
            page_add(&page, acl_of(one->item));
        }
    }
    return page_finish(&page);
}

json_t *api_create_acl(struct exchange *exchange)
{
    struct binding acl = read_acl(exchange);
    const char *fault =
        exchange->complaint == NULL ? guards_acl_fault(exchange->arena, &acl) : NULL;
    if (fault != NULL) {
        api_complain(exchange, "%s", fault);
    }
    if (!api_ready(exchange) ||
        !admin_create_acls(exchange->client, exchange->arena, (struct bindings){&acl, 1})) {
        return NULL;
    }
    exchange->call->status = HTTP_CREATED;
    return acl_of(&acl);
}

json_t *api_delete_acl(struct exchange *exchange)
{
    struct binding acl = read_acl(exchange);
    return api_ready(exchange) &&
                   admin_delete_acls(exchange->client, exchange->arena, (struct bindings){&acl, 1})
               ? json_object()
               : NULL;
}

json_t *api_list_quotas(struct exchange *exchange)
{
    struct page page = api_page(exchange);
    struct quotas quotas;
    struct keyed_list all = {0};
    if (!api_ready(exchange) || !admin_list_quotas(exchange->client, exchange->arena, &quotas)) {
        return NULL;
    }
    EACH(quota, quotas) {
        *ARRAY_PUSH(exchange->arena, all) =
            (struct keyed){quota_sort_key(exchange->arena, quota), quota};
    }
    ARRAY_SORT(all, array_compare_names);
    EACH(one, all) {
        if (page_takes(&page, one->key)) {
            page_add(&page, quota_json(one->item));
        }
    }
    return page_finish(&page);
}

static bool has_no_value(struct exchange *exchange, const struct quota *quota)
{
    struct quotas found;
    if (!admin_describe_quotas(exchange->client, exchange->arena, quota->entity, &found)) {
        return false;
    }
    EACH(value, quota->values) {
        if (found.count > 0 && ARRAY_FIND(found.items->values, value->key) != NULL) {
            return api_fail(exchange, KAFKA_DUPLICATE_RESOURCE,
                            "This quota already exists, with %s. Edit it instead.", value->key);
        }
    }
    return true;
}

json_t *api_change_quota(struct exchange *exchange)
{
    struct quota quota = {0};
    json_t *values = api_member(exchange, exchange->body, "values", JSON_OBJECT, true);
    for (size_t i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        const char *name = api_text(exchange, exchange->body, quota_entity_types[i][0], false);
        if (name != NULL) {
            *ARRAY_PUSH(exchange->arena, quota.entity) =
                (struct quota_component){quota_entity_types[i][1], name};
        }
    }
    for (void *at = json_object_iter(values); at != NULL; at = json_object_iter_next(values, at)) {
        const json_t *value = json_object_iter_value(at);
        if (!json_is_number(value) && !json_is_null(value)) {
            api_complain(exchange, "A quota must be a number, or null to remove it.");
        }
        *ARRAY_PUSH(exchange->arena, quota.values) = (struct quota_value){
            json_object_iter_key(at), json_number_value(value), json_is_null(value)};
    }
    if (quota.entity.count == 0) {
        api_complain(exchange, "Give \"user\", \"client_id\", both, or \"ip\".");
    }
    assert(quota.entity.count <= QUOTA_ENTITY_TYPES);
    bool is_new = api_flag(exchange, exchange->body, "create");
    return api_ready(exchange) && (!is_new || has_no_value(exchange, &quota)) &&
                   admin_alter_quotas(exchange->client, exchange->arena, &quota)
               ? json_object()
               : NULL;
}
