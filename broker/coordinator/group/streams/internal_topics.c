/* Creates the repartition and changelog topics of a streams group.
 *
 * It does so with the rights of the member whose heartbeat found them missing, and reports a
 * failure in the heartbeat's status. */
#include <assert.h>
#include <stdio.h>

#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/group/streams/streams.h"
#include "messages/create_topics.h"

enum { CREATION_INTERVAL_MS = 1000, CREATION_TIMEOUT_MS = 30000 };

static void describe_topic(const struct internal_topic *topic, struct arena *arena,
                           struct create_topics_request_creatable_topic *out)
{
    const struct TOPIC_INFO *info = topic->info;
    assert(topic->partition_count > 0);
    *out = (struct create_topics_request_creatable_topic){
        .name = info->name,
        .num_partitions = topic->partition_count,
        .replication_factor = info->replication_factor != 0 ? info->replication_factor : -1,
        .configs = arena_take_unbounded(arena, info->topic_configs_count, sizeof *out->configs),
        .configs_count = info->topic_configs_count};
    for (int32_t i = 0; i < info->topic_configs_count; i++) {
        out->configs[i] = (struct create_topics_request_creatable_topic_config){
            info->topic_configs[i].key, info->topic_configs[i].value};
    }
}

void streams_create_topics(struct modern_call *call, struct modern_group *group)
{
    struct streams_group *streams = group->streams;
    const struct topology *topology = &streams->topology;
    int64_t since_ms = modern_now(group) - streams->creation_ms;
    assert(topology->status == STREAMS_MISSING_INTERNAL_TOPICS);
    if (group->ticket != 0 || (since_ms >= 0 && since_ms < CREATION_INTERVAL_MS)) {
        return;
    }
    struct arena arena;
    arena_init_unbounded(&arena);
    struct create_topics_request request = {
        .topics = arena_take_unbounded(&arena, topology->internal_count, sizeof *request.topics),
        .timeout_ms = CREATION_TIMEOUT_MS};
    for (int32_t i = 0; i < topology->internal_count; i++) {
        if (topology->internal[i].existing_count == 0) {
            describe_topic(&topology->internal[i], &arena, &request.topics[request.topics_count++]);
        }
    }
    streams->creation_ms = modern_now(group);
    modern_call_remote(group, API_CREATE_TOPICS, &request, call->context.token);
    arena_free(&arena);
}

void streams_topics_created(struct modern_group *group, const void *response)
{
    const struct create_topics_response *result = response;
    struct streams_group *streams = group->streams;
    coordinator_text_free(&streams->creation_error);
    for (int32_t i = 0; result != NULL && i < result->topics_count; i++) {
        const struct create_topics_response_creatable_topic_result *topic = &result->topics[i];
        if (topic->error_code != KAFKA_NONE && topic->error_code != KAFKA_TOPIC_ALREADY_EXISTS) {
            char text[TOPOLOGY_DETAIL_BYTES];
            struct view why = topic->error_message.data != NULL ? topic->error_message : VIEW_EMPTY;
            snprintf(text, sizeof text, "Creating %.*s failed with %s. %.*s",
                     VIEW_PRINT(topic->name), kafka_error_name(topic->error_code), VIEW_PRINT(why));
            streams->creation_error = coordinator_text_copy(view_text(text));
            return;
        }
    }
}
