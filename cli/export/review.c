/* Kafka applies the dynamic configs of a broker all or none, and only logs a failure. So none of
 * them may have a value that it rejects. */
#include "cli/export/review.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "broker/config/carried.h"
#include "broker/config/topic_name.h"
#include "broker/config/value.h"
#include "broker/security/acl.h"
#include "client/admin/acls.h"

enum { NAMED_TOPICS = 5 };

struct review review_begin(struct arena *arena)
{
    return (struct review){arena, {arena}, {arena}, {arena}};
}

/* Topics -------------------------------------------------------------------------------------- */

static void list_records(struct review *review, const struct topic_review *topic)
{
    struct losses *losses = &review->losses;
    if (topic->doubtful.count > 0) {
        losses_add(losses,
                   "%s: no majority of the replicas can be read, so records may be missing in the "
                   "partitions %s.",
                   topic->name, ints_join(review->arena, topic->doubtful, ", "));
    }
    if (topic->remote_offsets > 0) {
        losses_add(losses, "%s: %" PRId64 " offsets are only in the remote store.", topic->name,
                   topic->remote_offsets);
    }
    if (topic->delayed > 0) {
        losses_add(losses, "%s: %" PRId64 " delayed records are not delivered yet.", topic->name,
                   topic->delayed);
    }
    if (topic->is_mirrored) {
        losses_add(losses, "%s: its mirror is not promoted, and copies nothing more.", topic->name);
    }
    if (strcmp(topic->name, TOPIC_SHARE_GROUP_STATE) == 0 && topic->has_records) {
        losses_add(&review->changes,
                   "Brokers: queues get Kafka's defaults. They retry at once, and deliver aborted "
                   "records unless the group sets share.isolation.level.");
    }
    if (strcmp(topic->name, TOPIC_MQTT_STATE) == 0 && topic->has_records) {
        losses_add(losses, "MQTT: the sessions, subscriptions and retained messages.");
    }
}

/* Whether a topic key that Kafka lacks has no effect with this value. */
static bool acts_as_kafka(enum config_key key, const char *value)
{
    bool is_delay = key == TOPIC_CONFIG_OTTLA_DELAYED_DELIVERY_ENABLE;
    return view_equal(view_text(value),
                      view_text(is_delay ? "false" : config_keys[key].default_text));
}

/* With Ottla, acks=all means a majority whatever the key says. */
static void require_majority(struct review *review, const struct topic_review *topic,
                             struct props *configs)
{
    int32_t min_isr = topic->default_min_isr;
    int32_t majority = topic->replicas / 2 + 1;
    const char *own = props_take(configs, "min.insync.replicas");
    if (topic->replicas > 2 && (own == NULL || text_to_int32(own, &min_isr)) &&
        min_isr < majority) {
        props_set(review->arena, configs, "min.insync.replicas",
                  text_number(review->arena, majority));
        strings_add(review->arena, &review->raised_topics, topic->name);
    }
}

/* Kafka writes updates to __share_group_state under the key of their snapshot, and prunes it with
 * DeleteRecords. Compaction would lose them. */
static void keep_records(struct review *review, const struct topic_review *topic,
                         const char *groups, struct props *configs)
{
    if (strcmp(topic->name, TOPIC_SHARE_GROUP_STATE) == 0) {
        props_set(review->arena, configs, "cleanup.policy", "delete");
        props_set(review->arena, configs, "retention.ms", "-1");
    } else if (groups != NULL) {
        props_set(review->arena, configs, "retention.ms", "-1");
        props_set(review->arena, configs, "retention.bytes", "-1");
        losses_add(&review->settings,
                   "%s: the config ottla.retention.groups. It gets retention.ms=-1 and "
                   "retention.bytes=-1, so that Kafka keeps the records that %s has not read.",
                   topic->name, groups);
    }
}

struct props review_topic(struct review *review, const struct topic_review *topic)
{
    struct arena *arena = review->arena;
    struct props configs = {0};
    struct strings left = {0};
    const char *groups = NULL;
    list_records(review, topic);
    EACH(one, topic->overrides) {
        enum config_key key = CONFIG_KEY_COUNT;
        bool is_known = config_key_find(CONFIG_SCOPE_TOPIC, view_text(one->key), &key);
        int fate = is_known ? config_keys[key].in_export : FATE_LISTED;
        if (key == TOPIC_CONFIG_SEGMENT_BYTES &&
            topic_override_is_legacy((struct topic_override){key, view_text(one->value)})) {
            if (props_take(&configs, "internal.segment.bytes") == NULL) {
                props_set(arena, &configs, "internal.segment.bytes", one->value);
            }
            losses_add(&review->changes, "%s: segment.bytes becomes internal.segment.bytes.",
                       topic->name);
        } else if (fate == FATE_CARRIED || fate == FATE_TRANSLATED) {
            props_set(arena, &configs, one->key, one->value);
        } else if (fate == FATE_NONE || (is_known && acts_as_kafka(key, one->value))) {
            continue;
        } else if (key == TOPIC_CONFIG_OTTLA_DELETION_PROTECTION_ENABLE &&
                   strcmp(topic->name, "_schemas") == 0) {
            losses_add(&review->changes, "_schemas: the registry's deletion protection ends.");
        } else if (key == TOPIC_CONFIG_OTTLA_RETENTION_GROUPS) {
            groups = one->value;
        } else if (fate == FATE_LOSS) {
            losses_add(&review->losses, "%s: the config %s, so Kafka serves it and takes writes.",
                       topic->name, one->key);
        } else {
            strings_add(arena, &left, one->key);
        }
    }
    strings_sort_unique(&left);
    if (left.count > 0) {
        losses_add(&review->settings, "%s: the configs %s.", topic->name,
                   strings_join(arena, left, ", "));
    }
    keep_records(review, topic, groups, &configs);
    require_majority(review, topic, &configs);
    return configs;
}

/* Other configs ------------------------------------------------------------------------------- */

const char *review_broker_value(struct arena *arena, enum config_key key, const char *value)
{
    int64_t number;
    if (key == CONFIG_LOG_RETENTION_MS && text_to_int64(value, INT64_MIN, 0, &number)) {
        return number < 0 ? "-1" : "1";
    }
    for (int i = TOPIC_CONFIG_FIRST; i < TOPIC_CONFIG_FIRST + TOPIC_CONFIG_COUNT; i++) {
        EACH_OF(synonym, config_keys[i].synonyms, config_keys[i].synonym_count) {
            struct config_value parsed;
            struct view why;
            if (synonym->key == key && synonym->multiplier == 1 &&
                config_value_parse((enum config_key)i, view_text(value), arena, &parsed, &why) !=
                    STATUS_OK) {
                return NULL;
            }
        }
    }
    return value;
}

const char *review_config(struct review *review, enum config_scope scope, const char *name,
                          const char *value)
{
    enum config_key key;
    if (!config_key_find(scope, view_text(name), &key)) {
        bool is_kafkas = text_starts_with(name, "listener.name.") &&
                         strstr(name, ".ottla.") == NULL && strstr(name, ".confluent.") == NULL;
        if (!is_kafkas) {
            strings_add(review->arena, &review->other_keys, name);
        }
        return is_kafkas ? value : NULL;
    }
    int fate = config_keys[key].in_export;
    const char *valid =
        scope == CONFIG_SCOPE_BROKER ? review_broker_value(review->arena, key, value) : value;
    if (fate == FATE_CARRIED && valid == NULL) {
        losses_add(carried_guards_records(key) ? &review->losses : &review->settings,
                   "Brokers: %s=%s, which Kafka rejects.", name, value);
    } else if (fate == FATE_LISTED) {
        strings_add(review->arena, &review->other_keys, name);
    } else if (fate == FATE_NONE) {
        losses_add(&review->changes, "Brokers: %s is left out, with tiered storage.", name);
    } else if (fate == FATE_CARRIED && strcmp(valid, value) != 0) {
        losses_add(&review->changes, "Brokers: %s=%s becomes %s.", name, value, valid);
    }
    return fate == FATE_CARRIED ? valid : NULL;
}

void review_static(struct review *review, const char *name, const char *value)
{
    enum config_key key;
    value = text_trim(review->arena, value);
    if (!carried_find_broker_key(name, &key) || value[0] == '\0' ||
        view_is(view_text(config_keys[key].default_text), value)) {
        return;
    }
    if (config_keys[key].in_export == FATE_LOSS) {
        losses_add(&review->losses, "Brokers: %s, which decides who gets in.", name);
    } else if (carried_guards_records(key) &&
               review_broker_value(review->arena, key, value) == NULL) {
        losses_add(&review->losses, "Brokers: %s=%s, which Kafka rejects.", name, value);
    }
}

/* ACLs ---------------------------------------------------------------------------------------- */

/* Kafka compares a single address as text, in the form of Java's Inet6Address. */
static const char *java_host(struct arena *arena, const char *host)
{
    uint8_t bytes[16];
    struct strings groups = {0};
    if (inet_pton(AF_INET6, host, bytes) != 1) {
        return host;
    }
    for (size_t at = 0; at < sizeof bytes; at += 2) {
        strings_add(arena, &groups, text_format(arena, "%x", load_be16(bytes + at)));
    }
    return strings_join(arena, groups, ":");
}

const char *review_acl(struct review *review, const struct binding *acl, bool is_enforced)
{
    const char *effect = NULL;
    if (text_starts_with(acl->principal, ACL_GROUP_PREFIX)) {
        effect = acl->permission == BINDING_DENY ? "Kafka never applies it, so it denies nothing"
                                                 : "Kafka never applies it, so it allows nothing";
    } else if (acl->name[0] == '*' && acl->permission == BINDING_ALLOW &&
               (acl->name[1] != '\0' || acl->pattern_type != BINDING_LITERAL)) {
        effect = "Kafka overlooks the Deny rules of * for such a name";
    }
    if (effect != NULL && is_enforced) {
        losses_add(&review->losses, "The ACL %s %s of %s on %s %s: %s.",
                   binding_name(binding_permissions, acl->permission),
                   binding_name(binding_operations, acl->operation), acl->principal,
                   binding_name(binding_resource_types, acl->resource_type), acl->name, effect);
    }
    return java_host(review->arena, acl->host);
}

/* The report ---------------------------------------------------------------------------------- */

static void print_list(const char *heading, const char *bullet, struct losses list)
{
    if (list.count > 0) {
        fprintf(stderr, "%s\n", heading);
    }
    EACH(item, list) {
        fprintf(stderr, "  %s %s\n", bullet, text_printable(list.arena, *item));
    }
}

static void summarize(struct review *review)
{
    struct strings raised = review->raised_topics;
    strings_sort_unique(&review->other_keys);
    if (review->other_keys.count > 0) {
        losses_add(&review->settings, "Brokers and groups: the dynamic configs %s.",
                   strings_join(review->arena, review->other_keys, ", "));
    }
    if (raised.count > 0) {
        raised.count = raised.count < NAMED_TOPICS ? raised.count : NAMED_TOPICS;
        losses_add(&review->changes, "min.insync.replicas becomes a majority in %d topics: %s%s",
                   review->raised_topics.count, strings_join(review->arena, raised, ", "),
                   raised.count < review->raised_topics.count ? " and others." : ".");
    }
}

bool review_report(struct review *review, bool accepts_loss, bool accepts_settings)
{
    summarize(review);
    fflush(stdout);
    print_list("These change for Kafka:", "*", review->changes);
    print_list("Kafka does not get these settings:", "-", review->settings);
    print_list("Kafka does not get these records or rights:", "-", review->losses);
    if (accepts_loss ||
        (review->losses.count == 0 && (accepts_settings || review->settings.count == 0))) {
        return true;
    }
    fprintf(stderr, "Nothing was exported. Remove the causes, or give %s.\n",
            review->losses.count > 0 ? "--accept-loss"
                                     : "--accept-settings, which --accept-loss includes");
    return false;
}
