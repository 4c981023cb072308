/* Creates the source's topics here, and follows their partition counts and configs. */
#include <assert.h>

#include "base/log.h"
#include "client/admin/configs.h"
#include "client/util/pattern.h"
#include "features/mirror/copy/coordinator.h"
#include "features/mirror/copy/memo.h"

enum { TOPICS_PER_REQUEST = 100 };

struct topic_sync {
    struct mirror_round *round;
    uint64_t defaults_hash; /* of this cluster's dynamic defaults */
    const struct buffer *synced;
    struct buffer next_synced;
};

static void log_skipped(const struct mirror_session *session, struct arena *arena,
                        const char *topic, const struct update_mirror_response *response)
{
    struct strings keys = {0};
    EACH_FIELD(key, response->skipped_configs) {
        strings_add(arena, &keys, text_of(arena, *key));
    }
    if (keys.count > 0) {
        log_info("mirror", "Mirror %s does not copy these configs of %s: %s", session->name, topic,
                 strings_join(arena, keys, ", "));
    }
}

static void report_failure(struct mirror_round *round, const char *topic, const char *action,
                           struct failure failure)
{
    if (failure.code == KAFKA_TOPIC_ALREADY_EXISTS || failure.code == KAFKA_INVALID_CONFIG ||
        failure.code == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        mirror_lasting_problem(round, topic, action, failure.message);
    } else {
        mirror_problem(round->session, topic, action, failure.message);
    }
}

/* Without a topic id, the copiers must have compared each log with the source's. */
static bool is_known_same(const struct mirror_topic_status *local, const struct topic_info *topic)
{
    bool is_compared = true;
    EACH_OF(partition, local->partitions, local->definition->partition_count) {
        is_compared &= partition->source_end_offset >= 0;
    }
    return is_compared || mirror_topic_identity(local->definition, topic) == IDENTITY_SAME;
}

static void list_rest(struct mirror_round *round, struct arena *arena,
                      const struct resource_config *config)
{
    struct strings keys = {0};
    EACH(entry, config->entries) {
        if (entry->source == ADMIN_SOURCE_TOPIC &&
            round->session->host->key_fate(ADMIN_TOPIC, entry->name, entry->value) ==
                MIRROR_KEY_STAYS) {
            strings_add(arena, &keys, entry->name);
        }
    }
    if (keys.count > 0) {
        losses_add(&round->session->report.warnings, "%s: the configs %s are not copied.",
                   config->name, strings_join(arena, keys, ", "));
    }
}

/* False if the source has failed. */
static bool sync_topic(struct topic_sync *sync, struct arena *arena,
                       const struct resource_config *config)
{
    struct mirror_round *round = sync->round;
    struct mirror_session *session = round->session;
    const struct topic_info *topic = ARRAY_FIND(round->topics, config->name);
    const struct mirror_topic_status *local = ARRAY_FIND(round->status->topics, config->name);
    assert(topic != NULL && config->failure.code == KAFKA_NONE);
    struct update_mirror_response response;
    struct update_mirror_request request = {.update = MIRROR_SYNC_TOPIC,
                                            .topic = view_text(topic->name),
                                            .stop_reason = VIEW_EMPTY,
                                            .source_topic_id = topic->id,
                                            .partition_count = topic->partitions.count};
    uint64_t hash =
        memo_hash(sync->defaults_hash + (uint64_t)request.partition_count, request.topic);
    EACH(entry, config->entries) {
        const struct update_mirror_request_config copy = {
            view_text(entry->name), view_text(entry->value), entry->source == ADMIN_SOURCE_TOPIC};
        if (entry->value != NULL) {
            *ADMIN_PUSH(arena, request.configs) = copy;
            hash = memo_hash(memo_hash(hash + copy.is_override, copy.name), copy.value);
        }
    }
    if (round->lists_rest) {
        list_rest(round, arena, config);
    }
    if (memo_has(sync->synced, hash) && local != NULL) {
        memo_add(&sync->next_synced, hash);
    } else if (local != NULL && !is_known_same(local, topic)) {
        losses_add(&session->report.pending, "%s: its configs are not compared yet.", topic->name);
    } else if (!mirror_confirm_source(round, topic->name)) {
        return mirror_problem(session, topic->name, "Cannot mirror the topic",
                              client_failure(session->source).message);
    } else if (mirror_update(session, request, arena, &response)) {
        memo_add(&sync->next_synced, hash);
        log_skipped(session, arena, topic->name, &response);
    } else {
        report_failure(round, topic->name, "Cannot mirror the topic",
                       client_failure(session->local));
    }
    return true;
}

/* A topic is not created without its configs: a wrong retention or policy would delete records. */
static bool sync_some(struct topic_sync *sync, struct strings names)
{
    struct client *source = sync->round->session->source;
    struct resource_configs configs;
    struct arena arena;
    array_arena_init(&arena);
    bool is_described =
        admin_describe_configs(source, &arena, ADMIN_TOPIC, names, false, &configs) ||
        mirror_problem(sync->round->session, NULL, "Cannot read the source's topic configs",
                       client_failure(source).message);
    for (int32_t i = 0; i < names.count && is_described; i++) {
        const struct resource_config *config = ARRAY_FIND(configs, names.items[i]);
        assert(config != NULL);
        if (config->failure.code == KAFKA_NONE) {
            is_described = sync_topic(sync, &arena, config);
        } else {
            report_failure(sync->round, config->name, "DescribeConfigs failed at the source",
                           config->failure);
        }
    }
    arena_free(&arena);
    return is_described;
}

/* A topic that the source has deleted keeps its records here. */
static void add_mirrored(struct mirror_round *round, struct strings *names)
{
    static const char recreated[] =
        "The source has deleted the topic and created it again. This may be the last copy of the "
        "old one; deleting it here copies the new one.";
    struct mirror_session *session = round->session;
    EACH(local, round->status->topics) {
        const struct topic_info *topic = ARRAY_FIND(round->topics, local->name);
        if (local->definition->stop_reason.data != NULL) {
            continue;
        }
        if (topic == NULL) {
            mirror_lasting_problem(round, local->name,
                                   "The source no longer lists the topic, so this may be its last "
                                   "copy. If it was deleted on purpose, delete it here too.",
                                   NULL);
        } else if (topic->error_code != KAFKA_NONE) {
            mirror_problem(session, local->name, "The source cannot describe the topic",
                           failure_default_message(topic->error_code));
        } else if (mirror_topic_identity(local->definition, topic) != IDENTITY_DIFFERENT) {
            strings_add(round->arena, names, local->name);
        } else if (round->is_read_only ||
                   !mirror_stop_topic(session, local->definition, recreated)) {
            mirror_problem(session, local->name, recreated, NULL);
        }
    }
}

/* A changed default here needs new overrides. A static one changes with a restart. */
static uint64_t hash_defaults(const struct mirror_round *round)
{
    const char *all_brokers = "";
    struct resource_configs configs;
    uint64_t hash = 0;
    if (admin_describe_configs(round->session->local, round->arena, ADMIN_BROKER,
                               (struct strings){&all_brokers, 1}, false, &configs)) {
        EACH(entry, configs.items->entries) {
            hash = memo_hash(memo_hash(hash, view_text(entry->name)), view_text(entry->value));
        }
    }
    return hash;
}

void mirror_sync_topics(struct mirror_round *round, struct buffer *synced)
{
    struct mirror_session *session = round->session;
    struct arena *arena = round->arena;
    struct strings candidates = {0};
    struct strings names;
    EACH(topic, round->topics) {
        if (!topic->is_internal && topic->partitions.count > 0 &&
            ARRAY_FIND(round->status->topics, topic->name) == NULL) {
            strings_add(arena, &candidates, topic->name);
        }
    }
    const char *error =
        pattern_select(arena, text_of(arena, session->host->mirror->pattern), candidates, &names);
    if (error != NULL) {
        mirror_problem(session, NULL, error, NULL);
    }
    for (int32_t i = 0; i < names.count && round->is_read_only; i++) {
        losses_add(&session->report.pending, "%s: the topic is not copied yet.", names.items[i]);
    }
    add_mirrored(round, &names);
    if (round->is_read_only) {
        return;
    }
    struct topic_sync sync = {round, hash_defaults(round), synced};
    bool is_reachable = true;
    for (int32_t i = 0; i < names.count && is_reachable; i += TOPICS_PER_REQUEST) {
        int32_t count = names.count - i < TOPICS_PER_REQUEST ? names.count - i : TOPICS_PER_REQUEST;
        is_reachable = sync_some(&sync, (struct strings){names.items + i, count});
    }
    memo_replace(synced, &sync.next_synced);
}
