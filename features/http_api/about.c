/* The API's description of itself and of the caller. */
#include <assert.h>
#include <string.h>

#include "base/view_split.h"
#include "broker/version.h"
#include "client/admin/acls.h"
#include "features/http_api/handlers.h"
#include "messages/describe_cluster.h"
#include "features/registry/registry.h"

json_t *api_get_openapi(struct exchange *exchange)
{
    json_t *document = api_ready(exchange) ? json_loads(api_openapi_document, 0, NULL) : NULL;
    assert(document != NULL || exchange->complaint != NULL);
    return document;
}

/* A bit for each ACL operation. The broker reports none without Describe, and audits nothing. */
static uint32_t cluster_operations(struct exchange *exchange)
{
    struct describe_cluster_request request = describe_cluster_request_default;
    struct describe_cluster_response response;
    request.include_cluster_authorized_operations = true;
    bool is_known = client_request(exchange->client, TO_ANY, API_DESCRIBE_CLUSTER, &request,
                                   exchange->arena, &response) &&
                    response.cluster_authorized_operations > 0;
    return is_known ? (uint32_t)response.cluster_authorized_operations : 0;
}

bool api_may_describe_cluster(struct exchange *exchange)
{
    return (cluster_operations(exchange) & 1U << ACL_DESCRIBE) != 0;
}

json_t *api_get_session(struct exchange *exchange)
{
    if (!api_ready(exchange)) {
        return NULL;
    }
    uint32_t allowed = cluster_operations(exchange);
    json_t *operations = json_array();
    for (int i = 0; binding_operations[i] != NULL; i++) {
        if ((allowed & 1U << i) != 0) {
            json_array_append_new(operations, json_string(binding_operations[i]));
        }
    }
    json_t *groups = json_array();
    for (struct view rest = exchange->call->principal.groups; rest.length > 0;) {
        json_array_append_new(groups, json_of_text(view_take_field(&rest, '\n')));
    }
    const char *name = exchange->call->cluster_name;
    return json_pack("{sososbsssosbso}", "user", json_of_text(exchange->call->principal.user),
                     "groups", groups, "read_only", exchange->call->is_read_only, "version",
                     OTTLA_VERSION, "cluster_operations", operations, "external_registry",
                     registry_has_external(exchange->call->service), "cluster_name",
                     json_of_string(name != NULL ? name : ""));
}

json_t *api_get_permissions(struct exchange *exchange)
{
    static const char *const types[] = {"TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", NULL};
    static const enum acl_resource resources[] = {ACL_TOPIC, ACL_GROUP, ACL_CLUSTER,
                                                  ACL_TRANSACTIONAL_ID};
    const char *type = api_query(exchange, "resource_type");
    enum acl_resource resource =
        resources[api_choice(exchange, "resource_type", type != NULL ? type : "", types, 0)];
    struct view name = view_text(api_query(exchange, "resource_name"));
    if (!api_ready(exchange)) {
        return NULL;
    }
    json_t *operations = json_array();
    for (enum acl_operation each = ACL_READ; binding_operations[each] != NULL; each++) {
        if (exchange->call->authorize(exchange->call, NULL, each, resource,
                                      resource == ACL_CLUSTER ? ACL_CLUSTER_NAME : name)) {
            json_array_append_new(operations, json_string(binding_operations[each]));
        }
    }
    return json_pack("{so}", "operations", operations);
}
