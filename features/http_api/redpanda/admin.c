/* The calls of Redpanda's admin API that its Console, Testcontainers and scripts make. As there,
 * unknown parameters are accepted. */
#include <string.h>

#include "broker/version.h"
#include "client/admin/replicas.h"
#include "client/admin/users.h"
#include "client/redpanda/overview.h"
#include "client/redpanda/properties.h"
#include "client/redpanda/users.h"
#include "features/http_api/routes.h"

enum { ITERATIONS = 4096, LISTED_MAX = 128, PROPERTIES_MAX = 1000 };

static bool is_valid(struct exchange *exchange)
{
    return exchange->complaint == NULL || api_ready(exchange);
}

/* The call has no login, in a cluster whose clients need one. */
static bool is_stranger(const struct exchange *exchange)
{
    return exchange->call->needs_login &&
           view_is(exchange->call->principal.user, REDPANDA_ADMIN_USER);
}

static json_t *ask_for_login(struct exchange *exchange)
{
    return api_fail(exchange, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                    "Without a login, this port only creates users that do not exist. Log in, as "
                    "with rpk -X user=NAME -X pass=PASSWORD.");
}

static json_t *list_of(struct strings texts)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < texts.count && i < LISTED_MAX; i++) {
        json_array_append_new(list, json_of_string(texts.items[i]));
    }
    return list;
}

static json_t *get_health(struct exchange *exchange)
{
    struct redpanda_overview found;
    if (!redpanda_overview_read(exchange->client, exchange->arena, &found)) {
        return NULL;
    }
    bool hides_names = is_stranger(exchange);
    return json_pack(
        "{sbsosisososososisi}", "is_healthy", found.reasons.count == 0, "unhealthy_reasons",
        list_of(found.reasons), "controller_id", found.controller_id, "all_nodes",
        json_of_ints(found.all), "nodes_down", json_of_ints(found.down), "leaderless_partitions",
        hides_names ? json_null() : list_of(found.leaderless), "under_replicated_partitions",
        hides_names ? json_null() : list_of(found.lagging), "leaderless_count",
        found.leaderless.count, "under_replicated_count", found.lagging.count);
}

static json_t *broker_of(const struct node_info *node)
{
    return json_pack("{sisososisssbss}", "node_id", node->id, "rack", json_of_string(node->rack),
                     "internal_rpc_address", json_of_string(node->address.host),
                     "internal_rpc_port", node->address.port, "membership_status", "active",
                     "is_alive", !node->is_fenced, "version", "v" OTTLA_VERSION " - Ottla");
}

static json_t *get_brokers(struct exchange *exchange)
{
    struct cluster_info cluster;
    if (!admin_describe_cluster(exchange->client, exchange->arena, true, &cluster)) {
        return NULL;
    }
    json_t *list = exchange->name[0] == '\0' ? json_array() : NULL;
    EACH(node, cluster.nodes) {
        if (list != NULL) {
            json_array_append_new(list, broker_of(node));
        } else if (strcmp(text_number(exchange->arena, node->id), exchange->name) == 0) {
            return broker_of(node);
        }
    }
    return list != NULL ? list : api_fail(exchange, KAFKA_RESOURCE_NOT_FOUND, "No such broker.");
}

/* A client with several addresses finds the active controller by this call and the next. */
static json_t *get_controller(struct exchange *exchange)
{
    struct quorum_description quorum;
    return admin_describe_quorum(exchange->client, exchange->arena, &quorum)
               ? json_pack("{sssssisi}", "ns", "redpanda", "topic", "controller", "partition_id", 0,
                           "leader_id", quorum.leader->id)
               : NULL;
}

static json_t *get_node(struct exchange *exchange)
{
    return json_pack("{si}", "node_id", exchange->call->node_id);
}

static json_t *get_balancer(struct exchange *exchange)
{
    struct reassignments all;
    return admin_list_reassignments(exchange->client, exchange->arena, &all)
               ? json_pack("{sssi}", "status", all.count > 0 ? "in_progress" : "ready",
                           "current_reassignments_count", all.count)
               : NULL;
}

/* Ottla has no licence keys, and no feature that needs one. */
static json_t *get_license(struct exchange *exchange)
{
    (void)exchange;
    return json_pack("{sbsssbs[]}", "loaded", false, "license_status", "not_present", "violation",
                     false, "features");
}

static json_t *list_users(struct exchange *exchange)
{
    struct scram_users users;
    if (is_stranger(exchange)) {
        return ask_for_login(exchange);
    }
    if (!admin_describe_scram(exchange->client, exchange->arena, NULL, &users)) {
        return NULL;
    }
    json_t *names = json_array();
    EACH(user, users) {
        if (!text_is_listed(REDPANDA_ADMIN_USER "," REDPANDA_NODE_USER, user->name)) {
            json_array_append_new(names, json_of_string(user->name));
        }
    }
    return names;
}

/* A stranger may create a user, or repeat that with the same password. */
static json_t *create_user(struct exchange *exchange, const char *name,
                           struct scram_credential credential)
{
    struct scram_users users;
    if (!admin_describe_scram(exchange->client, exchange->arena, name, &users) ||
        (users.count > 0 && !api_check(exchange, users.items->failure))) {
        return NULL;
    }
    if (users.count == 0 && strcmp(exchange->call->method, "PUT") != 0) {
        return admin_replace_scram(exchange->client, exchange->arena, name, credential, false)
                   ? json_object()
                   : NULL;
    }
    return exchange->call->has_password(exchange->call, credential.mechanism, name,
                                        credential.password)
               ? json_object()
               : ask_for_login(exchange);
}

/* Init containers run again, so a POST may meet its user, and a DELETE may miss it. */
static json_t *change_user(struct exchange *exchange)
{
    const char *method = exchange->call->method;
    const char *name = strcmp(method, "POST") == 0
                           ? api_text(exchange, exchange->body, "username", true)
                           : exchange->name;
    struct scram_credential credential = {SCRAM_UNKNOWN, ITERATIONS};
    if (strcmp(method, "DELETE") != 0) {
        const char *algorithm = api_text(exchange, exchange->body, "algorithm", true);
        credential.mechanism = admin_scram_mechanism(algorithm != NULL ? algorithm : "");
        credential.password = api_text(exchange, exchange->body, "password", true);
        if (credential.mechanism == SCRAM_UNKNOWN || view_text(credential.password).length == 0 ||
            name == NULL || name[0] == '\0' || strcmp(name, REDPANDA_ADMIN_USER) == 0) {
            api_complain(exchange, "A user needs a name of its own, a password, and the algorithm "
                                   "SCRAM-SHA-256 or SCRAM-SHA-512.");
        }
    }
    if (!is_valid(exchange)) {
        return NULL;
    }
    if (is_stranger(exchange)) {
        return credential.password != NULL ? create_user(exchange, name, credential)
                                           : ask_for_login(exchange);
    }
    return redpanda_check_user(exchange->client, exchange->arena, name, credential) &&
                   admin_replace_scram(exchange->client, exchange->arena, name, credential,
                                       strcmp(method, "PUT") == 0)
               ? json_object()
               : NULL;
}

static json_t *get_config(struct exchange *exchange)
{
    const char *wanted = api_query(exchange, "key");
    struct resource_config config;
    if (wanted != NULL && redpanda_key_of(wanted) == NULL) {
        api_complain(exchange, "Ottla has no setting for Redpanda's property %s.", wanted);
    }
    if (!is_valid(exchange) || !redpanda_read_config(exchange->client, exchange->arena, &config) ||
        !api_check(exchange, config.failure)) {
        return NULL;
    }
    json_t *values = json_object();
    for (const struct redpanda_key *row = redpanda_keys; row->property != NULL; row++) {
        if (wanted == NULL || strcmp(wanted, row->property) == 0) {
            const char *text = admin_config_value(&config, row->key);
            json_t *typed = json_loads(text, JSON_DECODE_ANY, NULL);
            json_object_set_new(values, row->property,
                                typed != NULL ? typed : json_of_string(text));
        }
    }
    return values;
}

/* This call rejects unknown parameters, such as dry_run. */
static json_t *put_config(struct exchange *exchange)
{
    json_t *upsert = api_member(exchange, exchange->body, "upsert", JSON_OBJECT, true);
    struct strings removed = api_texts(exchange, exchange->body, "remove");
    struct strings skipped = {0};
    struct props settings = {0};
    if (json_object_size(upsert) + (size_t)removed.count > PROPERTIES_MAX) {
        return api_fail(exchange, KAFKA_INVALID_REQUEST, "Give at most %d properties.",
                        PROPERTIES_MAX);
    }
    for (void *at = json_object_iter(upsert); at != NULL; at = json_object_iter_next(upsert, at)) {
        /* In Redpanda, null lifts a limit. The default in its place could delete records. */
        const char *value = json_text_of(exchange->arena, json_object_iter_value(at));
        props_set(exchange->arena, &settings, json_object_iter_key(at),
                  value != NULL ? value : "-1");
    }
    EACH(name, removed) {
        *ARRAY_PUSH(exchange->arena, settings) = (struct prop){*name};
    }
    return api_ready(exchange) &&
                   redpanda_set_properties(exchange->client, exchange->arena, settings,
                                           !is_stranger(exchange), &skipped)
               ? json_pack("{so}", "without_effect", list_of(skipped))
               : NULL;
}

const struct route redpanda_routes[] = {
    {"/v1/brokers", "GET", {{get_brokers}}},
    {"/v1/brokers/*", "GET", {{get_brokers}}},
    {REDPANDA_HEALTH_PATH, "GET", {{get_health}}},
    {"/v1/cluster/partition_balancer/status", "GET", {{get_balancer}}},
    {"/v1/cluster_config", "GET, PUT", {{get_config}, {put_config, BODY_CONFIGURE_CLUSTER}}},
    {"/v1/features/enterprise", "GET", {{get_license}}},
    {"/v1/features/license", "GET", {{get_license}}},
    {"/v1/node_config", "GET", {{get_node}}},
    {"/v1/partitions/redpanda/controller/0", "GET", {{get_controller}}},
    {"/v1/security/users", "GET, POST", {{list_users}, {change_user, BODY_ALTER_CLUSTER}}},
    {"/v1/security/users/*", "PUT, DELETE", {{change_user, BODY_ALTER_CLUSTER}, {change_user}}},
    {0},
};
