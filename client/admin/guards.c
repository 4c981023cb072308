/* A topic is internal by its name, because one that does not exist yet has no metadata. */
#include "client/admin/guards.h"

#include <string.h>

#include "client/admin/cluster.h"
#include "client/admin/plans/balance.h"
#include "client/admin/steering/topic_use.h"
#include "io/acl_host.h"
#include "messages/steering.h"
#include "protocol/consumption.h"

#define TOPIC_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define POLICY_KEY "cleanup.policy"
#define PROTECTION_KEY "ottla.deletion.protection.enable"

static const struct {
    enum consent needed;
    const char *participle;
} rules[] = {
    [GUARDED_NOTHING] = {CONSENT_NONE, "changed"},
    [GUARDED_CREATION] = {CONSENT_BY_NAME, "created"},
    [GUARDED_RETENTION] = {CONSENT_BY_NAME, "given another retention"},
    [GUARDED_POLICY] = {CONSENT_CONFIRMED, "given another cleanup policy"},
    [GUARDED_TRUNCATION] = {CONSENT_CONFIRMED, "truncated"},
    [GUARDED_DELETION] = {CONSENT_CONFIRMED, "deleted"},
};

/* A client that may not describe the registry's topic learns of it only by naming it. */
bool guards_read_named(struct client *client, struct arena *arena, struct strings names,
                       struct internal_topics *internal)
{
    const struct describe_topic_use_request request = {text_views(arena, names), names.count};
    struct describe_topic_use_response response;
    *internal = (struct internal_topics){0};
    if (!client_request(client, TO_ANY, API_DESCRIBE_TOPIC_USE, &request, arena, &response)) {
        return client_failure(client).code == KAFKA_UNSUPPORTED_VERSION;
    }
    internal->schema_topic = text_or_null(arena, response.schema_topic);
    return true;
}

bool guards_read_internal(struct client *client, struct arena *arena,
                          struct internal_topics *internal)
{
    return guards_read_named(client, arena, (struct strings){0}, internal);
}

/* `_schemas` counts beside a configured name, because a registry process defaults to it. */
bool guards_is_internal(struct internal_topics internal, const char *topic)
{
    static const char *const names[] = {"__consumer_offsets",  "__transaction_state",
                                        "__share_group_state", "__mqtt_state",
                                        CONSUMPTION_TOPIC,     "_schemas"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (strcmp(topic, names[i]) == 0) {
            return true;
        }
    }
    return internal.schema_topic != NULL && strcmp(topic, internal.schema_topic) == 0;
}

/* A null value stands for the key's removal. */
static enum guarded_change change_of_key(const char *topic, const char *key, const char *value)
{
    const char *own_policy = strcmp(topic, CONSUMPTION_TOPIC) == 0 ? "delete" : "compact";
    if (strcmp(key, POLICY_KEY) == 0 && (value == NULL || strcmp(value, own_policy) != 0)) {
        return GUARDED_POLICY;
    }
    return text_starts_with(key, "retention.") ? GUARDED_RETENTION : GUARDED_NOTHING;
}

enum guarded_change guards_config_change(const char *topic, struct props set,
                                         struct strings deleted)
{
    enum guarded_change gravest = GUARDED_NOTHING;
    EACH(setting, set) {
        enum guarded_change change = change_of_key(topic, setting->key, setting->value);
        gravest = change > gravest ? change : gravest;
    }
    EACH(key, deleted) {
        enum guarded_change change = change_of_key(topic, *key, NULL);
        gravest = change > gravest ? change : gravest;
    }
    return gravest;
}

/* DescribeTopicUse needs no further ACL. DescribeConfigs follows if it fails, and has retries. */
static bool check_unprotected(struct client *client, struct arena *arena, const char *topic)
{
    const struct strings names = {&topic, 1};
    struct topic_uses uses = admin_topic_marks(client, arena, names);
    bool is_protected = uses.count > 0 && (uses.items[0].marks & MARK_PROTECTED) != 0;
    if (uses.count == 0) {
        struct resource_configs configs;
        if (!admin_describe_configs(client, arena, ADMIN_TOPIC, names, false, &configs)) {
            return false;
        }
        const char *value = admin_config_value(&configs.items[0], PROTECTION_KEY);
        is_protected = value != NULL && strcmp(value, "true") == 0;
    }
    return !is_protected ||
           failure_set(client_last_failure(client), KAFKA_TOPIC_DELETION_DISABLED,
                       "The topic is protected. Set " PROTECTION_KEY "=false first.");
}

/* One topic of a change. */
struct guarded_topic {
    const char *name;
    enum guarded_change change;
    enum consent consent;
};

/* Gives each topic that is kept from its change a failure. */
static struct list_result *screen(struct client *client, struct arena *arena,
                                  const struct guarded_topic *topics, int32_t count)
{
    struct list_result *results = ARRAY_NEW(arena, count, struct list_result);
    struct strings names = {0};
    struct internal_topics internal = {0};
    for (int32_t i = 0; i < count; i++) {
        if (topics[i].consent < rules[topics[i].change].needed) {
            strings_add(arena, &names, topics[i].name);
        }
    }
    bool is_read = names.count == 0 || guards_read_named(client, arena, names, &internal);
    for (int32_t i = 0; i < count; i++) {
        const struct guarded_topic *topic = &topics[i];
        enum consent needed = rules[topic->change].needed;
        struct failure *failure = &results[i].failure;
        if (topic->consent < needed && !is_read) {
            *failure = client_copy_failure(client, arena);
        } else if (topic->consent < needed && guards_is_internal(internal, topic->name)) {
            *failure = (struct failure){
                KAFKA_INVALID_TOPIC_EXCEPTION,
                text_format(arena, "%s is an internal topic. To have it %s, use `ottla topic`%s.",
                            topic->name, rules[topic->change].participle,
                            needed == CONSENT_CONFIRMED ? " with --yes" : "")};
        }
    }
    return results;
}

/* `passed` has the results of the topics that the screen has let through. */
static struct list_result *merge(struct list_result *screened, int32_t count,
                                 const struct list_result *passed)
{
    EACH_OF(result, screened, count) {
        *result = result->failure.code == KAFKA_NONE ? *passed++ : *result;
    }
    return screened;
}

/* The controller protects a topic from deletion. Its DeleteRecords must work for Kafka Streams. */
bool guards_check(struct client *client, struct arena *arena, const char *topic,
                  enum guarded_change change, enum consent consent)
{
    const struct guarded_topic guarded = {topic, change, consent};
    return admin_check_list(client, screen(client, arena, &guarded, 1), 1) &&
           (change != GUARDED_TRUNCATION || check_unprotected(client, arena, topic));
}

bool guarded_create(struct client *client, struct arena *arena, const struct new_topic *topic,
                    enum consent consent)
{
    return guards_check(client, arena, topic->name, GUARDED_CREATION, consent) &&
           admin_create_topic(client, arena, topic);
}

struct list_result *guarded_alter_all(struct client *client, struct arena *arena,
                                      struct config_changes changes, enum consent consent)
{
    struct guarded_topic *guarded = ARRAY_NEW(arena, changes.count, struct guarded_topic);
    struct config_changes passed = {.validates_only = changes.validates_only};
    for (int32_t at = 0; at < changes.count; at++) {
        const struct config_change *change = &changes.items[at];
        guarded[at] = (struct guarded_topic){
            change->name, guards_config_change(change->name, change->set, change->deleted),
            consent};
    }
    struct list_result *results = screen(client, arena, guarded, changes.count);
    for (int32_t i = 0; i < changes.count; i++) {
        if (results[i].failure.code == KAFKA_NONE) {
            *ARRAY_PUSH(arena, passed) = changes.items[i];
        }
    }
    return merge(results, changes.count, admin_alter_configs(client, arena, ADMIN_TOPIC, passed));
}

bool guarded_alter(struct client *client, struct arena *arena, const char *topic, struct props set,
                   struct strings deleted, enum consent consent)
{
    const struct config_changes changes = {&(struct config_change){topic, set, deleted}, 1};
    return admin_check_list(client, guarded_alter_all(client, arena, changes, consent), 1);
}

bool guarded_truncate(struct client *client, struct arena *arena, const char *topic,
                      struct partition_offsets offsets, enum consent consent)
{
    return guards_check(client, arena, topic, GUARDED_TRUNCATION, consent) &&
           admin_delete_records(client, arena, offsets) && admin_check_offsets(client, offsets);
}

struct list_result *guarded_delete_all(struct client *client, struct arena *arena,
                                       struct strings topics, enum consent consent,
                                       struct strings confirmed)
{
    struct guarded_topic *guarded = ARRAY_NEW(arena, topics.count, struct guarded_topic);
    struct strings passed = {0};
    EACH(name, topics) {
        guarded[name - topics.items] =
            (struct guarded_topic){*name, GUARDED_DELETION,
                                   strings_contain(confirmed, *name) ? CONSENT_CONFIRMED : consent};
    }
    struct list_result *results = screen(client, arena, guarded, topics.count);
    for (int32_t i = 0; i < topics.count; i++) {
        if (results[i].failure.code == KAFKA_NONE) {
            strings_add(arena, &passed, topics.items[i]);
        }
    }
    return merge(results, topics.count, admin_delete_topics(client, arena, passed));
}

bool guarded_delete(struct client *client, struct arena *arena, const char *topic,
                    enum consent consent)
{
    const struct strings one = {&topic, 1};
    return admin_check_list(
        client, guarded_delete_all(client, arena, one, consent, (struct strings){0}), 1);
}

const char *guards_name_fault(struct arena *arena, const char *name)
{
    return strcmp(text_trim(arena, name), name) == 0
               ? NULL
               : text_format(arena, "The name '%.100s' starts or ends with a space.", name);
}

/* The balancer also counts the replicas of topics that the caller may not describe. */
static bool count_replicas(struct client *client, struct arena *arena, int32_t id, int64_t *count)
{
    struct describe_balance_response balance;
    struct topic_infos topics;
    *count = 0;
    if (admin_describe_balance(client, arena, &(struct describe_balance_request){0}, &balance)) {
        EACH_FIELD(broker, balance.brokers) {
            *count += broker->broker_id == id ? broker->replicas : 0;
        }
        return true;
    }
    if (client_failure(client).code != KAFKA_UNSUPPORTED_VERSION ||
        !client_fetch_topics(client, NULL, arena, &topics)) {
        return false;
    }
    EACH(topic, topics) {
        EACH(partition, topic->partitions) {
            *count += ints_contain(partition->replicas, id);
        }
    }
    return true;
}

bool guarded_unregister(struct client *client, struct arena *arena, int32_t id)
{
    struct cluster_info cluster;
    int64_t count;
    if (!admin_describe_cluster(client, arena, true, &cluster)) {
        return false;
    }
    const struct node_info *node = client_find_node(cluster.nodes, id);
    if (node == NULL) {
        return failure_set(client_last_failure(client), KAFKA_RESOURCE_NOT_FOUND,
                           "Broker %d is not registered.", id);
    }
    if (!count_replicas(client, arena, id, &count)) {
        return false;
    }
    if (count > 0 || !node->is_fenced) {
        return failure_set(client_last_failure(client), KAFKA_INVALID_REQUEST,
                           count > 0 ? "Broker %d still has replicas. Drain it first."
                                     : "Broker %d is running. Stop it first.",
                           id);
    }
    return admin_unregister_broker(client, arena, id);
}

const char *guards_acl_fault(struct arena *arena, const struct binding *acl)
{
    bool is_any_name = acl->pattern_type == BINDING_LITERAL && strcmp(acl->name, "*") == 0;
    const char *cause = NULL;
    if (!is_any_name && strchr(acl->name, '*') != NULL) {
        cause = "'*' is no pattern. For the names that start with a text, give that text as a "
                "prefix: --prefix, or the pattern type \"prefixed\"";
    } else if (!is_any_name && acl->resource_type == BINDING_TOPIC &&
               acl->name[strspn(acl->name, TOPIC_LETTERS)] != '\0') {
        cause = "a topic's name has only letters, digits, '.', '_' and '-'";
    } else if (!text_starts_with(acl->principal, "User:") &&
               !text_starts_with(acl->principal, "Group:")) {
        cause = "a principal starts with User: or Group:";
    } else if (strcmp(acl->host, "*") != 0 && !acl_host_is_range(view_text(acl->host))) {
        cause = "a host is '*', an IP address, or a CIDR range such as 10.0.0.0/8";
    }
    return cause != NULL ? text_format(arena, "The ACL for %.100s on %.100s cannot match: %s.",
                                       acl->principal, acl->name, cause)
                         : NULL;
}
