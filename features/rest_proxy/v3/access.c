/* The lists of ACLs and consumer groups in v3. */
#include <ctype.h>
#include <strings.h>

#include "client/admin/acls.h"
#include "client/admin/groups.h"
#include "client/schemas/remote_registry.h"
#include "features/rest_proxy/json.h"
#include "features/rest_proxy/routes.h"
#include "features/rest_proxy/v3/resources.h"

static int8_t filter_of(struct rest_exchange *exchange, const char *key, const char *const *names)
{
    const char *text = props_take(&exchange->query, key);
    for (int number = BINDING_ANY; text != NULL && names[number] != NULL; number++) {
        if (strcasecmp(text, names[number]) == 0) {
            return (int8_t)number;
        }
    }
    if (text != NULL) {
        task_reject(exchange->task, "The parameter \"%s\" cannot be \"%.200s\".", key, text);
    }
    return BINDING_ANY;
}

static void put_acl(struct v3_place cluster, const struct binding *acl)
{
    struct task *task = cluster.exchange->task;
    const char *const fields[][2] = {
        {"resource_type", binding_name(binding_resource_types, acl->resource_type)},
        {"resource_name", acl->name},
        {"pattern_type", binding_name(binding_pattern_types, acl->pattern_type)},
        {"principal", acl->principal},
        {"host", acl->host},
        {"operation", binding_name(binding_operations, acl->operation)},
        {"permission", binding_name(binding_permissions, acl->permission)}};
    struct v3_place place = v3_child(cluster, "acls");
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        place.url = task_format(task, "%s%c%s=%s", place.url, i == 0 ? '?' : '&', fields[i][0],
                                remote_quote(task, fields[i][1]));
    }
    v3_begin(place, "KafkaAcl");
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        rest_put(cluster.exchange, ",%s:%s", fields[i][0], fields[i][1]);
    }
    rest_put(cluster.exchange, "}");
}

/* A cluster without an authorizer has no ACLs. */
void v3_acls(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    struct bindings acls = {0};
    const struct binding filter = {filter_of(exchange, "resource_type", binding_resource_types),
                                   props_take(&exchange->query, "resource_name"),
                                   filter_of(exchange, "pattern_type", binding_pattern_types),
                                   props_take(&exchange->query, "principal"),
                                   props_take(&exchange->query, "host"),
                                   filter_of(exchange, "operation", binding_operations),
                                   filter_of(exchange, "permission", binding_permissions)};
    rest_check(exchange, admin_describe_acls(exchange->client, exchange->arena, &filter, &acls) ||
                             client_failure(exchange->client).code == KAFKA_SECURITY_DISABLED);
    v3_begin_list(cluster, "KafkaAcl", "/acls");
    EACH(acl, acls) {
        put_acl(cluster, acl);
    }
    rest_put(exchange, "]}");
}

/* "PreparingRebalance" becomes "PREPARING_REBALANCE". */
static const char *state_name(struct task *task, const char *state)
{
    struct sink out = {task};
    for (const char *at = state; *at != 0; at++) {
        sink_text(&out, at > state && isupper((uint8_t)*at) ? "_" : "");
        sink_byte(&out, (unsigned)toupper((uint8_t)*at));
    }
    return sink_string(&out);
}

/* False if the group is gone. */
static bool put_group(struct v3_place cluster, const struct group_listing *listing,
                      struct group_description group)
{
    struct rest_exchange *exchange = cluster.exchange;
    if (!client_check_failure(exchange->client, group.failure)) {
        rest_check(exchange, client_failure(exchange->client).code == KAFKA_GROUP_ID_NOT_FOUND);
        return false;
    }
    v3_begin(v3_below(cluster, "consumer-group", remote_quote(exchange->task, listing->id)),
             "KafkaConsumerGroup");
    rest_put(exchange, ",'consumer_group_id':%s,'is_simple':%i,'partition_assignor':%s,'state':%s",
             listing->id, *listing->protocol == 0, group.assignor,
             state_name(exchange->task, group.state));
    v3_link(v3_numbered(cluster, "broker", group.coordinator.id), "coordinator", "");
    rest_put(exchange, "}");
    return true;
}

void v3_groups(struct rest_exchange *exchange)
{
    struct v3_place cluster = v3_open(exchange);
    const char *wanted = exchange->parts[PART_NAME];
    struct group_listings groups;
    bool is_found = false;
    rest_check(exchange, admin_list_groups(exchange->client, exchange->arena, true, &groups));
    if (!groups.is_complete) {
        task_fail(exchange->task, REST_BUSY, "A group coordinator is offline.");
    }
    if (wanted == NULL) {
        v3_begin_list(cluster, "KafkaConsumerGroup", "/consumer-groups");
    }
    struct strings ids = {0};
    EACH(listing, groups) {
        if (wanted == NULL || same_text(wanted, listing->id)) {
            strings_add(exchange->arena, &ids, listing->id);
        }
    }
    const struct group_description *described =
        admin_describe_groups(exchange->client, exchange->arena, ids);
    EACH_OF(group, described, ids.count) {
        is_found |= put_group(cluster, ARRAY_FIND(groups, group->id), *group);
    }
    if (wanted == NULL) {
        rest_put(exchange, "]}");
    } else if (!is_found) {
        task_fail(exchange->task, REST_NOT_FOUND, "Consumer group %s does not exist.", wanted);
    }
}
