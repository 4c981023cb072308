/* Creates the source's topics here, and follows their partition counts and configs. */
#include <assert.h>

#include "base/log.h"
#include "client/admin/configs.h"
#include "client/util/pattern.h"
#include "services/mirror/coordinator.h"
#include "services/mirror/memo.h"

enum { TOPICS_PER_REQUEST = 100 };

struct topic_sync {
    struct mirror_session *session;
    const struct mirror_status *status;
    struct topic_infos source;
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

static void sync_topic(struct topic_sync *sync, struct arena *arena,
                       const struct resource_config *config)
{
    const struct topic_info *topic = ARRAY_FIND(sync->source, config->name);
    assert(topic != NULL && config->failure.code == KAFKA_NONE);
    struct update_mirror_response response;
    struct update_mirror_request request = {.update = MIRROR_SYNC_TOPIC,
                                            .topic = view_text(topic->name),
                                            .stop_reason = VIEW_EMPTY,
                                            .source_topic_id = topic->id,
                                            .partition_count = topic->partitions.count};
    uint64_t hash = memo_hash((uint64_t)request.partition_count, request.topic);
    EACH(entry, config->entries) {
        const struct update_mirror_request_config copy = {
            view_text(entry->name), view_text(entry->value), entry->source == ADMIN_SOURCE_TOPIC};
        if (entry->value != NULL) {
            *ADMIN_PUSH(arena, request.configs) = copy;
            hash = memo_hash(memo_hash(hash + copy.is_override, copy.name), copy.value);
        }
    }
    if (memo_has(sync->synced, hash) && ARRAY_FIND(sync->status->topics, topic->name) != NULL) {
        memo_add(&sync->next_synced, hash);
    } else if (mirror_update(sync->session, request, arena, &response)) {
        memo_add(&sync->next_synced, hash);
        log_skipped(sync->session, arena, topic->name, &response);
    } else {
        mirror_problem(sync->session, topic->name, "Cannot mirror the topic",
                       client_failure(sync->session->local).message);
    }
}

/* A topic is not created without its configs: a wrong retention or policy would delete records. */
static bool sync_some(struct topic_sync *sync, struct strings names)
{
    struct client *source = sync->session->source;
    struct resource_configs configs;
    struct arena arena;
    array_arena_init(&arena);
    bool is_described =
        admin_describe_configs(source, &arena, ADMIN_TOPIC, names, false, &configs) ||
        mirror_problem(sync->session, NULL, "Cannot read the source's topic configs",
                       client_failure(source).message);
    for (int32_t i = 0; i < names.count && is_described; i++) {
        const struct resource_config *config = ARRAY_FIND(configs, names.items[i]);
        assert(config != NULL);
        if (config->failure.code == KAFKA_NONE) {
            sync_topic(sync, &arena, config);
        } else {
            mirror_problem(sync->session, config->name, "DescribeConfigs failed at the source",
                           config->failure.message);
        }
    }
    arena_free(&arena);
    return is_described;
}

/* A topic that the source has deleted keeps its records here. */
static void add_mirrored(struct topic_sync *sync, struct arena *arena, struct strings *names)
{
    EACH(local, sync->status->topics) {
        const struct topic_info *topic = ARRAY_FIND(sync->source, local->name);
        if (local->definition->stop_reason.data != NULL) {
            continue;
        }
        if (topic == NULL || topic->error_code != KAFKA_NONE) {
            mirror_problem(sync->session, local->name,
                           "The source no longer lists the topic. If it was deleted on purpose, "
                           "delete it here too.",
                           NULL);
        } else if (mirror_is_same_topic(local->definition, topic)) {
            strings_add(arena, names, local->name);
        } else if (!mirror_stop_topic(sync->session, local->definition,
                                      "The source has deleted the topic and created it again. "
                                      "Delete the topic here to copy the new one.")) {
            mirror_problem(sync->session, local->name, "Cannot stop the topic",
                           client_failure(sync->session->local).message);
        }
    }
}

bool mirror_sync_topics(struct mirror_session *session, struct arena *arena,
                        const struct mirror_status *status, struct buffer *synced)
{
    struct topic_sync sync = {session, status, .synced = synced};
    struct strings candidates = {0};
    struct strings names;
    if (!client_fetch_topics(session->source, NULL, arena, &sync.source)) {
        return mirror_problem(session, NULL, "Cannot list the source's topics",
                              client_failure(session->source).message);
    }
    EACH(topic, sync.source) {
        if (!topic->is_internal && topic->partitions.count > 0 &&
            ARRAY_FIND(status->topics, topic->name) == NULL) {
            strings_add(arena, &candidates, topic->name);
        }
    }
    const char *error =
        pattern_select(arena, text_of(arena, session->host->mirror->pattern), candidates, &names);
    if (error != NULL) {
        mirror_problem(session, NULL, error, NULL);
    }
    add_mirrored(&sync, arena, &names);
    bool is_reachable = true;
    for (int32_t i = 0; i < names.count && is_reachable; i += TOPICS_PER_REQUEST) {
        int32_t count = names.count - i < TOPICS_PER_REQUEST ? names.count - i : TOPICS_PER_REQUEST;
        is_reachable = sync_some(&sync, (struct strings){names.items + i, count});
    }
    memo_replace(synced, &sync.next_synced);
    return true;
}
