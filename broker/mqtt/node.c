/* Access decisions, which listeners and the coordinator both make. */
#include "broker/mqtt/node.h"

#include <assert.h>

#include "broker/authorizer/acl_cache.h"
#include "broker/authorizer/authorizer.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/format_level.h"
#include "broker/metadata/topic_image.h"
#include "broker/replica/replicas.h"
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

const struct topic_image *mqtt_state_topic(const struct shard *shard)
{
    const struct topic_image *topic =
        replicas_topic(shard->replicas, VIEW_LITERAL(TOPIC_MQTT_STATE));
    return topic != NULL && topic->partition_count > 0 &&
                   shard->replicas->cluster->format_level >= FORMAT_LEVEL_MQTT
               ? topic
               : NULL;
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

bool mqtt_may(struct shard *shard, const struct mqtt_question *question, struct view address,
              const char *action)
{
    const struct broker *broker = shard->broker;
    assert(question->user.data != NULL && question->name.length > 0);
    if (broker->authorizer == NULL && broker->mqtt->rules.access == NULL) {
        return true;
    }
    const struct principal principal = {question->user, address};
    const struct acl_question acl = {shard->replicas->cluster->security.acls, &principal,
                                     authorizer_policy(broker->authorizer, question->user),
                                     ACL_TOPIC};
    enum acl_operation operation = question->right == MQTT_READ ? ACL_READ : ACL_WRITE;
    if (broker->authorizer != NULL && acl.policy == ACL_POLICY_UNRESTRICTED) {
        return true;
    }
    struct view denied = !mqtt_rules_allow(&broker->mqtt->rules, question) ? question->name
                         : broker->authorizer != NULL
                             ? denied_topic(shard, question, &acl, operation)
                             : VIEW_NULL;
    if (denied.data != NULL && action != NULL) {
        shard->counters.denials[ACL_TOPIC]++;
        audit_denial(&principal, action, operation, ACL_TOPIC, denied);
    }
    return denied.data == NULL;
}

bool mqtt_may_publish(struct shard *shard, const struct mqtt_message *message, const char *action)
{
    const struct mqtt_question question = {message->user, message->client_id, MQTT_WRITE,
                                           message->topic};
    struct view rest = message->topic;
    struct view first = mqtt_next_level(&rest);
    return !view_is(first, "$SYS") && !view_is(first, "$share") &&
           mqtt_may(shard, &question, message->address, action);
}
