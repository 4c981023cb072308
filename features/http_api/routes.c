/* The route table. Only GET changes nothing, and so only GET is allowed in read-only mode. */
#include "features/http_api/routes.h"

#include <assert.h>
#include <string.h>

#include "features/http_api/handlers.h"
#include "client/util/text.h"

const struct route api_routes[] = {
    {"/openapi.json", "GET", {{api_get_openapi}}},
    {"/session", "GET", {{api_get_session}}},
    {"/permissions", "GET", {{api_get_permissions}}},
    {"/doctor", "GET", {{api_get_doctor}}},
    {"/findings", "GET", {{api_list_findings}}},
    {"/changes", "GET", {{api_list_changes}}},
    {"/cluster", "GET", {{api_get_cluster}}},
    {"/quorum", "GET", {{api_get_quorum}}},
    {"/brokers/*", "DELETE", {{api_remove_broker}}},
    {"/brokers/*/configs",
     "GET, PATCH",
     {{api_get_broker_configs}, {api_change_broker_configs, BODY_CONFIGURE_CLUSTER}}},
    {"/stats", "GET", {{api_get_stats}}},
    {"/stats/history", "GET", {{api_get_history}}},
    {"/reassignments",
     "GET, POST, DELETE",
     {{api_list_reassignments},
      {api_start_reassignments, BODY_ALTER_CLUSTER},
      {api_cancel_reassignments}}},
    {"/reassignments/plan", "GET", {{api_plan_reassignments}}},
    {"/balance", "GET, POST", {{api_get_balance}, {api_alter_balance, BODY_ALTER_CLUSTER}}},
    {"/elections", "POST", {{api_elect_leaders}}},
    {"/topics", "GET, POST", {{api_list_topics}, {api_create_topic, BODY_CREATE_TOPIC}}},
    {"/topics/*", "GET, DELETE", {{api_get_topic}, {api_delete_topic}}},
    {"/topics/*/configs",
     "GET, PATCH",
     {{api_get_topic_configs}, {api_change_topic_configs, BODY_CONFIGURE_TOPIC}}},
    {"/topics/*/partitions", "POST", {{api_add_partitions, BODY_ALTER_TOPIC}}},
    {"/topics/*/replicas", "POST", {{api_change_replication_factor, BODY_ALTER_CLUSTER}}},
    {"/topics/*/records",
     "GET, POST, DELETE",
     {{api_read_records}, {api_produce_records, BODY_WRITE_TOPIC}, {api_truncate_topic}}},
    {"/topics/*/copy", "POST", {{api_copy_records, BODY_READ_TOPIC}}},
    {"/topics/*/groups", "GET", {{api_list_topic_groups}}},
    {"/topics/*/held", "GET", {{api_get_held}}},
    {"/topics/*/use", "GET", {{api_get_topic_use}}},
    {"/topics/*/replay", "POST", {{api_replay, BODY_READ_TOPIC}}},
    {"/topics/*/trace", "GET", {{api_trace}}},
    {"/clients", "GET", {{api_list_clients}}},
    {"/clients/applications", "GET", {{api_list_applications}}},
    {"/clients/slow", "GET", {{api_list_slow_requests}}},
    {"/clients/errors", "GET", {{api_list_client_errors}}},
    {"/delayed", "GET", {{api_list_delayed}}},
    {"/groups", "GET", {{api_list_groups}}},
    {"/groups/*", "GET, DELETE", {{api_get_group}, {api_delete_group}}},
    {"/groups/*/configs",
     "GET, PATCH",
     {{api_get_group_configs}, {api_change_group_configs, BODY_CONFIGURE_GROUP}}},
    {"/groups/*/offsets", "DELETE", {{api_delete_offsets}}},
    {"/groups/*/rebalance", "GET", {{api_get_rebalance}}},
    {"/groups/*/reset", "POST", {{api_reset_group, BODY_DESCRIBE_GROUP}}},
    {"/groups/*/replay", "POST", {{api_replay_queue, BODY_DESCRIBE_GROUP}}},
    {"/groups/*/skip", "POST", {{api_skip_record, BODY_DESCRIBE_GROUP}}},
    {"/transactions", "GET", {{api_list_transactions}}},
    {"/transactions/*", "GET", {{api_get_transaction}}},
    {"/transactions/*/abort", "POST", {{api_abort_transaction}}},
    {"/backups", "GET, POST", {{api_list_backups}, {api_create_backup}}},
    {"/backups/restore", "POST", {{api_restore_topic, BODY_ALTER_CLUSTER}}},
    {"/backups/status", "GET", {{api_get_backup_status}}},
    {"/mirrors", "GET, POST", {{api_list_mirrors}, {api_create_mirror, BODY_ALTER_CLUSTER}}},
    {"/mirrors/*",
     "GET, PATCH, DELETE",
     {{api_get_mirror}, {api_alter_mirror, BODY_ALTER_CLUSTER}, {api_delete_mirror}}},
    {"/mirrors/*/pause", "POST", {{api_pause_mirror}}},
    {"/mirrors/*/resume", "POST", {{api_resume_mirror}}},
    {"/mirrors/*/promote", "POST", {{api_promote_mirror, BODY_ALTER_CLUSTER}}},
    {"/mqtt/clients", "GET", {{api_list_mqtt_clients}}},
    {"/mqtt/clients/*", "DELETE", {{api_disconnect_mqtt_client}}},
    {"/mqtt/sessions", "GET", {{api_list_mqtt_sessions}}},
    {"/mqtt/sessions/*", "GET, DELETE", {{api_get_mqtt_session}, {api_delete_mqtt_session}}},
    {"/mqtt/retained", "GET", {{api_list_mqtt_retained}}},
    {"/mqtt/retained/*", "GET, DELETE", {{api_get_mqtt_retained}, {api_delete_mqtt_retained}}},
    {"/users", "GET", {{api_list_users}}},
    {"/users/*", "PUT, DELETE", {{api_put_user, BODY_ALTER_CLUSTER}, {api_delete_user}}},
    {"/tokens", "GET, POST", {{api_list_tokens}, {api_create_token, BODY_LOGIN}}},
    {"/tokens/*", "DELETE", {{api_expire_token}}},
    {"/acls",
     "GET, POST, DELETE",
     {{api_list_acls}, {api_create_acl, BODY_ALTER_CLUSTER}, {api_delete_acl}}},
    {"/quotas", "GET, PATCH", {{api_list_quotas}, {api_change_quota, BODY_CONFIGURE_CLUSTER}}},
    {0},
};

const struct route *route_find(const struct route *routes, const char *path, struct view *name)
{
    for (size_t i = 0; routes[i].path != NULL; i++) {
        const char *pattern = routes[i].path;
        size_t fixed = strcspn(pattern, "*");
        if (strncmp(path, pattern, fixed) != 0) {
            continue;
        }
        size_t variable = pattern[fixed] == '*' ? strcspn(path + fixed, "/") : 0;
        if (strcmp(path + fixed + variable, pattern + fixed + (variable > 0)) == 0) {
            *name = (struct view){(const uint8_t *)path + fixed, variable};
            return &routes[i];
        }
    }
    return NULL;
}

const struct route_method *route_method(const struct route *route, struct arena *arena,
                                        const char *method)
{
    struct strings methods = text_split(arena, route->allow, ',');
    assert(methods.count <= (int32_t)(sizeof route->methods / sizeof *route->methods));
    for (int32_t i = 0; i < methods.count; i++) {
        if (strcmp(methods.items[i], method) == 0) {
            assert(route->methods[i].handle != NULL);
            return &route->methods[i];
        }
    }
    return NULL;
}
