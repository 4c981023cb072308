/* Compares each topic's effective settings before and after the change. The synonyms of a setting
 * say what it inherits. */
#include "client/admin/change_losses.h"

#include <inttypes.h>
#include <string.h>

#include "base/min_max.h"
#include "client/admin/guards.h"
#include "client/admin/offsets.h"
#include "client/admin/topics.h"
#include "client/admin/usage/topic_usage.h"
#include "client/util/units.h"
#include "io/clock.h"

enum { POLICY, RETENTION_MS, RETENTION_BYTES, MIN_ISR, KEYS };
enum { TOPICS_AT_ONCE = 200 };

/* Of a topic, and of a broker. */
static const char *const keys[KEYS][2] = {{"cleanup.policy", "log.cleanup.policy"},
                                          {"retention.ms", "log.retention.ms"},
                                          {"retention.bytes", "log.retention.bytes"},
                                          {"min.insync.replicas", "min.insync.replicas"}};

struct rules {
    bool deletes;
    bool compacts;
    int64_t retention_ms;  /* INT64_MAX: no limit, as for the bytes */
    bool is_retention_set; /* Ottla's default spares old timestamps */
    int64_t retention_bytes;
    int64_t min_isr;
};

struct review {
    struct client *client;
    struct arena *arena;
    const struct planned_change *change;
    struct losses *losses;
    const struct topic_info *topic;
    bool is_tiered;
    struct rules before;
    struct rules after;
};

static const char *key_of(const struct planned_change *change, int key)
{
    return keys[key][change->type != ADMIN_TOPIC];
}

static const char *new_value(const struct planned_change *change, int key)
{
    const char *value = NULL;
    EACH(setting, change->set) {
        value = strcmp(setting->key, key_of(change, key)) == 0 ? setting->value : value;
    }
    return value;
}

static bool touches(const struct planned_change *change, int key)
{
    return new_value(change, key) != NULL || strings_contain(change->deleted, key_of(change, key));
}

/* `change` is null for the present value. A lower source wins over a higher one. */
static struct admin_config effective(const struct resource_config *config,
                                     const struct planned_change *change, int key)
{
    const struct admin_config *entry = ARRAY_FIND(config->entries, keys[key][0]);
    if (entry == NULL || change == NULL || !touches(change, key)) {
        return entry != NULL ? *entry : (struct admin_config){keys[key][0]};
    }
    int8_t level = change->type == ADMIN_TOPIC ? ADMIN_SOURCE_TOPIC
                   : change->name[0] != 0      ? ADMIN_SOURCE_BROKER
                                               : ADMIN_SOURCE_DEFAULT_BROKER;
    if (entry->source < level) {
        return *entry;
    }
    if (new_value(change, key) != NULL) {
        return (struct admin_config){entry->name, new_value(change, key), level};
    }
    EACH(synonym, entry->synonyms) {
        if (synonym->source > level && synonym->value != NULL) {
            return *synonym;
        }
    }
    return (struct admin_config){entry->name, key == RETENTION_MS ? "604800000" : NULL,
                                 ADMIN_SOURCE_DEFAULT};
}

static int64_t limit_of(struct arena *arena, struct admin_config entry)
{
    int64_t unit = text_ends_with(entry.name, ".hours")     ? 3600000
                   : text_ends_with(entry.name, ".minutes") ? 60000
                                                            : 1;
    int64_t limit;
    return entry.value != NULL &&
                   text_to_int64(text_trim(arena, entry.value), 0, INT64_MAX / unit, &limit)
               ? limit * unit
               : INT64_MAX;
}

static struct rules rules_of(struct arena *arena, const struct resource_config *config,
                             const struct planned_change *change)
{
    const char *policy = effective(config, change, POLICY).value;
    const struct admin_config retention = effective(config, change, RETENTION_MS);
    int64_t min_isr = limit_of(arena, effective(config, change, MIN_ISR));
    bool deletes = policy == NULL || strstr(policy, "delete") != NULL;
    return (struct rules){deletes,
                          policy != NULL && strstr(policy, "compact") != NULL,
                          deletes ? limit_of(arena, retention) : INT64_MAX,
                          retention.source != ADMIN_SOURCE_DEFAULT,
                          deletes ? limit_of(arena, effective(config, change, RETENTION_BYTES))
                                  : INT64_MAX,
                          min_isr == INT64_MAX ? 1 : min_isr};
}

/* The offsets that are older than the time, or all for ADMIN_LATEST. -1: unknown. */
static int64_t count_before(const struct review *review, int64_t timestamp)
{
    struct topic_info topic = *review->topic;
    struct arena *arena = review->arena;
    struct topic_partitions all = admin_partitions_of(arena, (struct topic_infos){&topic, 1});
    struct partition_offsets starts;
    struct partition_offsets ends;
    struct partition_offsets found;
    int64_t count = 0;
    EACH(partition, topic.partitions) {
        count = partition->leader < 0 ? -1 : count;
    }
    if (count < 0 || !admin_require_offsets(review->client, arena, all, ADMIN_EARLIEST, &starts) ||
        !admin_require_offsets(review->client, arena, all, ADMIN_LATEST, &ends) ||
        !admin_require_offsets(review->client, arena, all, timestamp, &found)) {
        return -1;
    }
    for (int32_t i = 0; i < all.count; i++) {
        int64_t end = found.items[i].offset >= 0 ? found.items[i].offset : ends.items[i].offset;
        count += max_i64(end - starts.items[i].offset, 0);
    }
    return count;
}

/* Compaction and transaction markers make the number of records smaller. */
static const char *describe_count(struct arena *arena, int64_t count)
{
    return count < 0
               ? "an unknown number of records"
               : text_format(arena, "up to %" PRId64 " record%s", count, count == 1 ? "" : "s");
}

static void review_age(const struct review *review)
{
    const struct rules *before = &review->before;
    const struct rules *after = &review->after;
    if (after->retention_ms == INT64_MAX || (after->retention_ms >= before->retention_ms &&
                                             after->is_retention_set <= before->is_retention_set)) {
        return;
    }
    const char *age = units_describe_ms(review->arena, after->retention_ms);
    int64_t count = count_before(review, max_i64(clock_wall_ms() - after->retention_ms, 0));
    if (count != 0) {
        losses_add(review->losses, "%s: deletes %s older than %s.", review->topic->name,
                   describe_count(review->arena, count), age);
    } else if (before->compacts && !before->deletes && count_before(review, ADMIN_LATEST) != 0) {
        losses_add(review->losses, "%s: the latest value of each key is deleted after %s.",
                   review->topic->name, age);
    }
}

static void review_size(const struct review *review)
{
    int64_t limit = review->after.retention_bytes;
    if (limit >= review->before.retention_bytes || count_before(review, ADMIN_LATEST) == 0) {
        return;
    }
    struct topic_infos parts = {0};
    EACH(partition, review->topic->partitions) {
        struct topic_info *part = ARRAY_PUSH(review->arena, parts);
        *part = *review->topic;
        part->partitions.items = partition;
        part->partitions.count = 1;
    }
    int64_t excess = 0;
    const int64_t *sizes = admin_topic_sizes(review->client, review->arena, parts);
    EACH_OF(size, sizes, parts.count) {
        excess = *size < 0 || excess < 0 ? -1 : excess + max_i64(*size - limit, 0);
    }
    if (excess < 0 || review->is_tiered) {
        losses_add(review->losses,
                   "%s: deletes the oldest records of each partition above %" PRId64
                   " bytes. Their sizes are unknown.",
                   review->topic->name, limit);
    } else if (excess > 0) {
        losses_add(review->losses, "%s: deletes up to %" PRId64 " bytes of its oldest records.",
                   review->topic->name, excess);
    }
}

static void review_keys(const struct review *review)
{
    const char *name = review->topic->name;
    bool starts = review->after.compacts && !review->before.compacts;
    bool strands =
        review->after.compacts && review->change->partition_count > review->topic->partitions.count;
    int64_t count = starts || strands ? count_before(review, ADMIN_LATEST) : 0;
    if (starts && count != 0) {
        losses_add(
            review->losses,
            "%s: of %s, compaction keeps only the latest of each key, and none without a key.",
            name, describe_count(review->arena, count));
    }
    if (strands && count != 0) {
        losses_add(review->losses,
                   "%s: keys move to other partitions. Their present values, in %s, stay behind, "
                   "and later values and tombstones do not replace them.",
                   name, describe_count(review->arena, count));
    }
}

static void review_stops(const struct review *review)
{
    const struct rules *before = &review->before;
    const struct rules *after = &review->after;
    int32_t replicas = admin_replication_factor(review->topic);
    if (after->min_isr > before->min_isr && after->min_isr > replicas) {
        losses_add(review->losses,
                   "%s: writes with acks=all stop, because min.insync.replicas=%" PRId64
                   " is above its replication factor of %d.",
                   review->topic->name, after->min_isr, replicas);
    }
    if (!after->deletes && !after->compacts && (before->deletes || before->compacts)) {
        losses_add(review->losses,
                   "%s: without a cleanup policy, retention and compaction stop, and the log grows "
                   "until the disk is full.",
                   review->topic->name);
    }
}

static bool review_topics(struct review *review, struct topic_infos topics)
{
    struct strings names = {0};
    struct resource_configs configs;
    EACH(topic, topics) {
        strings_add(review->arena, &names, topic->name);
    }
    if (!admin_describe_configs(review->client, review->arena, ADMIN_TOPIC, names, true,
                                &configs)) {
        return false;
    }
    EACH(config, configs) {
        const char *tiered = admin_config_value(config, "remote.storage.enable");
        review->topic = ARRAY_FIND(topics, config->name);
        if (config->failure.code != KAFKA_NONE) {
            losses_add(review->losses, "%s: the effect is unknown. %s", config->name,
                       config->failure.message);
        } else if (review->topic != NULL && review->losses->omitted == 0) {
            review->before = rules_of(review->arena, config, NULL);
            review->after = rules_of(review->arena, config, review->change);
            review->is_tiered = tiered != NULL && strcmp(tiered, "true") == 0;
            review_age(review);
            review_size(review);
            review_keys(review);
            review_stops(review);
        }
    }
    return true;
}

static bool find_losses(struct client *client, const struct planned_change *change,
                        struct losses *losses)
{
    struct topic_infos topics;
    const char *name = change->name;
    struct internal_topics internal;
    /* The brokers reject more partitions for an internal topic. */
    bool matters =
        change->partition_count > 0 && !(guards_read_internal(client, losses->arena, &internal) &&
                                         guards_is_internal(internal, name));
    for (int key = 0; key < KEYS && change->type != ADMIN_GROUP; key++) {
        matters = matters || touches(change, key);
    }
    if (!matters) {
        return true;
    }
    bool is_done =
        change->type == ADMIN_TOPIC
            ? admin_describe_topics(client, losses->arena, (struct strings){&name, 1}, &topics)
            : client_fetch_topics(client, NULL, losses->arena, &topics);
    if (!is_done && client_failure(client).code == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        losses_add(losses, "%s: the effect is unknown without Describe on the topic.", name);
        return true;
    }
    for (int32_t i = 0; is_done && i < topics.count && losses->omitted == 0; i += TOPICS_AT_ONCE) {
        struct arena arena;
        array_arena_init(&arena);
        is_done =
            review_topics(&(struct review){client, &arena, change, losses},
                          (struct topic_infos){topics.items + i,
                                               (int32_t)min_i64(topics.count - i, TOPICS_AT_ONCE)});
        arena_free(&arena);
    }
    return is_done;
}

bool admin_change_losses(struct client *client, const struct planned_change *change,
                         bool is_dry_run, struct losses *losses)
{
    return find_losses(client, change, losses) &&
           (change->set.count == 0 || (losses->count == 0 && !is_dry_run) ||
            admin_validate_config(client, losses->arena, change->type, change->name, change->set));
}
