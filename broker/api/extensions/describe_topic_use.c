/* DescribeTopicUse: the guards of topics, their last write and read, and their held records. The
 * request visits the shards in turn, and each adds its own figures. */
#include "broker/api/extensions/handlers.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/config/guards.h"
#include "broker/net/shard.h"
#include "broker/replica/admin.h"
#include "broker/replica/read.h"
#include "broker/replica/replicas.h"
#include "broker/replica/status.h"
#include "broker/request/authorize.h"
#include "broker/request/name_set.h"
#include "broker/request/request.h"
#include "messages/steering.h"
#include "storage/partition_log.h"

#define TOPIC_USE describe_topic_use_response_topic

static void raise_to(int64_t *time_ms, int64_t other_ms)
{
    *time_ms = other_ms > 0 && other_ms > *time_ms ? other_ms : *time_ms;
}

/* Unlike the traffic counters, this survives a restart and covers a mirror's writes. */
static int64_t last_append_ms(const struct partition *partition)
{
    for (size_t i = replica_segment_count(partition); i > 0; i--) {
        struct log_segment_info segment = replica_segment(partition, i - 1);
        if (segment.size_bytes > 0) {
            return segment.modified_ms;
        }
    }
    return -1;
}

static void add_hold(struct request *request, struct shard *shard, struct held_records held,
                     struct TOPIC_USE *out)
{
    if (!request_may_quietly(request, shard, ACL_DESCRIBE, ACL_GROUP, held.group)) {
        held.group = VIEW_NULL;
    }
    if (out->holds == NULL) {
        out->holds = request_take(request, RETENTION_MAX_GROUPS, sizeof *out->holds);
    }
    for (int32_t i = 0; i < RETENTION_MAX_GROUPS; i++) {
        if (i == out->holds_count) {
            out->holds[out->holds_count++].group = arena_copy(&request->arena, held.group);
        }
        if (view_equal(out->holds[i].group, held.group)) {
            out->holds[i].held_bytes += held.bytes;
            return;
        }
    }
}

static void add_use(struct request *request, struct shard *shard, struct TOPIC_USE *out)
{
    const struct topic_image *topic = metadata_topic(shard->metadata, out->name);
    if (topic == NULL) {
        return;
    }
    const uint64_t *traffic = topic_traffic_find(shard, topic->id);
    if (traffic != NULL) {
        raise_to(&out->written_ms, (int64_t)traffic[TRAFFIC_WRITTEN_MS]);
        raise_to(&out->read_ms, (int64_t)traffic[TRAFFIC_READ_MS]);
        raise_to(&out->cut_ms, (int64_t)traffic[TRAFFIC_CUT_MS]);
    }
    for (int32_t number = 0; number < topic->partition_count; number++) {
        const struct partition *partition =
            replicas_partition(shard->replicas, topic_image_group(topic, number)->id, number);
        if (replica_is_open(partition) && partition_place(partition).leads) {
            raise_to(&out->written_ms, last_append_ms(partition));
        }
        struct held_records held = retention_held(partition);
        if (held.bytes > 0) {
            add_hold(request, shard, held, out);
        }
    }
}

static void visit_shard(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    struct describe_topic_use_response *response = request->state;
    for (int32_t i = 0; i < response->topics_count; i++) {
        add_use(request, shard, &response->topics[i]);
    }
    if (shard->number + 1 < shard->broker->shard_count) {
        request_send(request, shard + 1, visit_shard);
    } else {
        request_answer(request, shard, response);
    }
}

static void add_topic(struct request *request, const struct topic_image *topic)
{
    struct describe_topic_use_response *response = request->state;
    const struct topic_settings *settings = topic_image_settings(topic);
    const struct mirror_image *mirrors = &request->home->metadata->cluster->mirrors;
    if (request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
        response->topics[response->topics_count++] =
            (struct TOPIC_USE){.name = arena_copy(&request->arena, topic->name),
                               .is_protected = settings->is_protected,
                               .is_read_only = settings->is_read_only,
                               .waits_for_groups = settings->waits_for_groups,
                               .is_mirrored = mirror_image_topic(mirrors, topic->id) != NULL,
                               .written_ms = -1,
                               .read_ms = -1,
                               .cut_ms = -1,
                               .retention_ms = settings->retention_ms};
    }
}

static struct view schema_topic_for(struct request *request)
{
    const struct describe_topic_use_request *message = request->message;
    struct view name =
        config_text(request->home->broker->config, CONFIG_OTTLA_SCHEMA_REGISTRY_TOPIC);
    bool is_known = request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TOPIC, name);
    for (int32_t i = 0; i < message->names_count && !is_known; i++) {
        is_known = view_equal(message->names[i], name);
    }
    return is_known ? name : VIEW_NULL;
}

void describe_topic_use_handle(struct request *request)
{
    const struct describe_topic_use_request *message = request->message;
    const struct metadata_cache *metadata = request->home->metadata;
    struct describe_topic_use_response *response = request_take(request, 1, sizeof *response);
    size_t room = metadata->topics_by_name.count;
    const struct topic_image *topic;
    struct name_set seen;
    uint32_t cursor = 0;
    if (message->names_count >= 0 && (size_t)message->names_count < room) {
        room = (size_t)message->names_count;
    }
    response->topics = request_take(request, room, sizeof *response->topics);
    response->schema_topic = schema_topic_for(request);
    request->state = response;
    name_set_init(&seen, room, &request->arena);
    for (int32_t i = 0; i < message->names_count; i++) {
        topic = metadata_topic(metadata, message->names[i]);
        if (topic != NULL && name_set_add(&seen, topic->name)) {
            add_topic(request, topic);
        }
    }
    while (message->names_count < 0 &&
           (topic = topic_index_next(&metadata->topics_by_name, &cursor)) != NULL) {
        if (topic_image_settings(topic)->waits_for_groups) {
            add_topic(request, topic);
        }
    }
    if (message->include_use) {
        request_send(request, request->home->broker->shards, visit_shard);
    } else {
        request_answer(request, request->home, response);
    }
}
