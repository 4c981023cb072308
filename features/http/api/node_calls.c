/* ACLs, the audit log and the key table, for the services. */
#include "features/http/api/node_calls.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>

#include "broker/authorizer/authorizer.h"
#include "broker/config/describe.h"
#include "broker/config/value.h"
#include "features/http/api/exposure.h"
#include "broker/node.h"
#include "broker/security/audit.h"
#include "broker/security/credentials.h"
#include "broker/security/node_security.h"
#include "messages/errors.h"

static void audit(const struct http_api_call *call, const char *route, const char *response,
                  int kafka_error)
{
    const char *const members[][2] = {
        {"{\"path\":", call->path}, {",\"query\":", call->query}, {",\"response\":", response}};
    struct buffer details = {0};
    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        size_t length = details.length;
        buffer_append(&details, members[i][0], strlen(members[i][0]));
        audit_quote(&details, view_text(members[i][1]));
        details.length = details.length < AUDIT_DETAILS_BYTES ? details.length : length;
    }
    assert(details.length > 0);
    buffer_append(&details, "}", 1);
    audit_change(&(struct audit_change){&call->principal, route, buffer_view(&details),
                                        kafka_error_name(kafka_error)});
    buffer_free(&details);
}

static bool authorize(const struct http_api_call *call, const char *route,
                      enum acl_operation operation, enum acl_resource resource, struct view name)
{
    const struct broker *broker = call->broker;
    enum acl_policy policy = broker == NULL
                                 ? ACL_POLICY_UNRESTRICTED
                                 : authorizer_policy(broker->authorizer, &call->principal);
    if (policy == ACL_POLICY_UNRESTRICTED) {
        return true;
    }
    struct record_table *acls = credentials_acls(node_security_credentials(broker->security));
    const struct acl_question question = {acls, &call->principal, policy, resource};
    const struct acl_question of_cluster = {acls, &call->principal, policy, ACL_CLUSTER};
    uint32_t allowed = name.data != NULL ? acl_allowed_operations(&question, name)
                                         : acl_allowed_operations(&of_cluster, ACL_CLUSTER_NAME);
    bool is_allowed = (allowed & 1U << operation) != 0 ||
                      (name.data == NULL && acl_allows_any(&question, operation));
    record_table_unref(acls);
    if (!is_allowed && route != NULL) {
        audit_denial(&call->principal, route, operation, resource,
                     name.data != NULL ? name : VIEW_LITERAL("*"));
    }
    return is_allowed;
}

static bool holds_login(const struct broker *broker, struct view user, struct login_term *term)
{
    return broker == NULL ||
           credentials_hold(node_security_credentials(broker->security), user, term);
}

static bool has_password(const struct http_api_call *call, int mechanism, const char *user,
                         const char *password)
{
    if (credentials_has_password(node_security_credentials(call->broker->security),
                                 (enum sasl_mechanism)mechanism, view_text(user),
                                 view_text(password))) {
        return true;
    }
    char *address = view_copy_text(call->principal.address);
    audit_login(&(struct audit_login){VIEW_LITERAL("HTTP"), address, "admin API", view_text(user),
                                      "a repeated creation has another password"});
    free(address);
    poll(&(struct pollfd){call->interrupt_fd, POLLIN}, 1,
         config_int(call->broker->config, CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS));
    return false;
}

static struct setting_info describe_setting(int resource_type, const char *name)
{
    static const char *const statuses[] = {[CONFIG_STATUS_SUPPORTED] = "supported",
                                           [CONFIG_STATUS_IGNORED] = "ignored",
                                           [CONFIG_STATUS_REJECTED] = "rejected"};
    enum config_scope scope = resource_type == CONFIG_RESOURCE_TOPIC   ? CONFIG_SCOPE_TOPIC
                              : resource_type == CONFIG_RESOURCE_GROUP ? CONFIG_SCOPE_GROUP
                                                                       : CONFIG_SCOPE_BROKER;
    enum config_key key;
    if (!config_key_find(scope, view_text(name), &key)) {
        return (struct setting_info){0};
    }
    const struct config_key_info *info = &config_keys[key];
    assert(info->status <= CONFIG_STATUS_REJECTED);
    return (struct setting_info){statuses[info->status], info->documentation, info->allowed,
                                 info->default_text};
}

void node_calls_attach(struct http_api_call *call, const struct broker *broker)
{
    call->broker = broker;
    call->authorize = authorize;
    call->audit = audit;
    call->has_password = has_password;
    call->holds_login = holds_login;
    call->describe_setting = describe_setting;
    if (broker != NULL) {
        call->is_read_only = config_bool(broker->config, CONFIG_OTTLA_HTTP_API_READ_ONLY);
        call->cluster_name = config_string(broker->config, CONFIG_OTTLA_HTTP_CLUSTER_NAME);
        call->needs_login = exposure_needs_login(broker);
        call->node_id = broker->node_id;
        call->incarnation = broker->self.incarnation;
    }
}
