/* Access decisions, which listeners and the coordinator both make. */
#include "features/mqtt/node.h"

#include <assert.h>

#include "base/log.h"
#include "broker/authorizer/acl_cache.h"
#include "broker/authorizer/authorizer.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/security/audit.h"
#include "io/clock.h"
#include "protocol/mqtt/topic.h"

enum { LOG_LINES_PER_SECOND = 5 };

int64_t mqtt_total(const struct broker *broker, enum mqtt_metric metric)
{
    int64_t total = 0;
    assert(metric < MQTT_METRICS);
    for (int i = 0; i < broker->shard_count; i++) {
        total += atomic_load(&broker->mqtt->locals[i].metrics[metric]);
    }
    return total;
}

bool mqtt_may_log(const struct shard *shard)
{
    struct mqtt_local *local = mqtt_local(shard);
    uint64_t second = clock_monotonic_ms() / 1000;
    local->log_lines = second == local->log_second ? local->log_lines + 1 : 1;
    local->log_second = second;
    return local->log_lines <= LOG_LINES_PER_SECOND;
}

struct lost_tail mqtt_lost_tail(const struct shard *shard, struct uuid topic_id, int32_t partition,
                                int32_t tail_epoch)
{
    return lost_tails_find(shard->metadata->cluster->lost_tails, topic_id, partition, tail_epoch);
}

const struct topic_image *mqtt_state_topic(const struct shard *shard)
{
    const struct topic_image *topic =
        metadata_topic(shard->metadata, VIEW_LITERAL(TOPIC_MQTT_STATE));
    return topic != NULL && topic->partition_count > 0 ? topic : NULL;
}

/* The Kafka topic whose ACLs deny it, or the null view. */
static struct view denied_topic(struct shard *shard, const struct mqtt_question *question,
                                const struct acl_question *acl, enum acl_operation operation)
{
    const struct mqtt_rules *rules = &shard->broker->mqtt->rules;
    uint64_t topics = mqtt_rules_topics(rules, question->name);
    struct view denied = VIEW_NULL;
    assert(topics != 0);
    for (int i = 0; i < rules->topic_count; i++) {
        if (!(topics >> i & 1)) {
            continue;
        }
        if (!(acl_cache_allowed_operations(&shard->acl_cache, acl, rules->topics[i]) >> operation &
              1)) {
            denied = rules->topics[i];
        } else if (!question->needs_all) {
            return VIEW_NULL;
        }
    }
    return denied;
}

static const struct mqtt_access *effective_rules(struct shard *shard)
{
    struct mqtt_local *local = mqtt_local(shard);
    if (local->cluster != shard->metadata->cluster) {
        bool was_set = local->access.is_set;
        cluster_image_unref(local->cluster);
        local->cluster = cluster_image_ref(shard->metadata->cluster);
        arena_free(&local->access_arena);
        arena_init(&local->access_arena, SIZE_MAX);
        mqtt_access_parse(
            cluster_image_setting(local->cluster, VIEW_EMPTY, CONFIG_OTTLA_MQTT_ACCESS_RULES),
            &local->access_arena, &local->access);
        if (was_set && !local->access.is_set && !shard->broker->mqtt->rules.access.is_set) {
            log_warn("mqtt",
                     "ottla.mqtt.access.rules was removed: only ACLs restrict MQTT clients now.");
        }
    }
    return local->access.is_set ? &local->access : &shard->broker->mqtt->rules.access;
}

bool mqtt_may(struct shard *shard, const struct mqtt_question *question, struct view address,
              const char *action)
{
    const struct broker *broker = shard->broker;
    const struct mqtt_access *access = effective_rules(shard);
    assert(question->user.data != NULL && question->name.length > 0);
    if (broker->authorizer == NULL && !access->is_set) {
        return true;
    }
    const struct principal principal = {question->user, address, .groups = question->groups};
    const struct acl_question acl = {shard->metadata->cluster->security.acls, &principal,
                                     authorizer_policy(broker->authorizer, &principal), ACL_TOPIC};
    enum acl_operation operation = question->right == MQTT_READ ? ACL_READ : ACL_WRITE;
    if (broker->authorizer != NULL && acl.policy == ACL_POLICY_UNRESTRICTED) {
        return true;
    }
    bool needs_acls = broker->authorizer != NULL &&
                      (!access->is_set || shard->metadata->cluster->mqtt_needs_acls);
    struct view denied = !mqtt_rules_allow(access, question) ? question->name
                         : needs_acls ? denied_topic(shard, question, &acl, operation)
                                      : VIEW_NULL;
    if (denied.data != NULL && action != NULL) {
        shard->counters.denials[ACL_TOPIC]++;
        audit_denial(&principal, action, operation, ACL_TOPIC, denied);
    }
    return denied.data == NULL;
}

/* A Mosquitto bridge reports its state in $SYS/broker/connection/CLIENT_ID/state. */
static bool is_reserved(struct view topic, struct view client_id)
{
    const struct view parts[] = {VIEW_LITERAL("$SYS/broker/connection/"), client_id,
                                 VIEW_LITERAL("/state")};
    struct view rest = topic;
    struct view first = mqtt_next_level(&rest);
    if (!view_is(first, "$SYS")) {
        return view_is(first, "$share");
    }
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (!view_starts_with(topic, parts[i])) {
            return true;
        }
        topic = view_slice(topic, parts[i].length, topic.length - parts[i].length);
    }
    return topic.length > 0;
}

bool mqtt_may_publish(struct shard *shard, const struct mqtt_message *message, const char *action)
{
    const struct mqtt_question question = {message->user, message->client_id, MQTT_WRITE,
                                           message->topic, .groups = message->groups};
    return !is_reserved(message->topic, message->client_id) &&
           mqtt_may(shard, &question, message->address, action);
}
