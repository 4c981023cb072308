/* Committed offsets are in the coordinator's memory. A share group's start offsets take a request
 * to the share coordinators. */
#include "broker/api/groups/old_offsets.h"

#include <assert.h>

#include "broker/api/groups/offsets_group.h"
#include "broker/api/security/message_walk.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/group/offset_store.h"
#include "broker/share_state/state_call.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "messages/alter_share_group_offsets.h"
#include "messages/read_share_group_state_summary.h"
#include "protocol/api_table.h"

enum { SUMMARY_TIMEOUT_MS = 2000 };

struct summary_reader {
    struct share_state_call call;
    struct request *request;
    void (*next)(struct request *request);
    int64_t **places; /* of each partition of the summary, in request->old_offsets */
};

static int64_t *read_topic(struct request *request, struct shard *shard,
                           const struct stored_group *group, struct walked topic)
{
    const struct message_field *field = walk_array(topic, "partitions");
    const struct uuid *id = walk_find(topic, "topicId", FIELD_UUID);
    const struct topic_image *by_id =
        id != NULL ? metadata_topic_by_id(shard->metadata, *id) : NULL;
    const struct view *name = by_id != NULL ? &by_id->name : walk_find(topic, "name", FIELD_STRING);
    int32_t count = walk_count(topic, field);
    int64_t *offsets = request_take(request, (size_t)count, sizeof *offsets);
    for (int32_t i = 0; i < count; i++) {
        const int32_t *partition =
            walk_find(walk_element(topic, field, i), "partitionIndex", FIELD_INT32);
        struct coordinator_offset old;
        bool has_old = name->length > 0 && offset_store_find(group, *name, *partition, &old);
        offsets[i] = has_old ? old.offset : -1;
    }
    return offsets;
}

void old_offsets_read_committed(struct request *request, struct shard *shard)
{
    assert(request->api_key == API_OFFSET_COMMIT || request->api_key == API_SEEK_GROUP);
    const struct walked message = {request->api->request->body, request->message,
                                   request->api_version};
    const struct view *id = walk_find(message, "groupId", FIELD_STRING);
    const struct coordinator *coordinator = offsets_coordinator_of_group(shard, *id);
    if (coordinator == NULL) {
        return;
    }
    size_t members;
    const struct stored_group *group = coordinator_stored_group(coordinator, *id, &members);
    const struct message_field *field = walk_array(message, "topics");
    int32_t count = walk_count(message, field);
    request->old_offsets = request_take(request, (size_t)count, sizeof *request->old_offsets);
    for (int32_t i = 0; i < count; i++) {
        request->old_offsets[i] =
            read_topic(request, shard, group, walk_element(message, field, i));
    }
}

static void summary_done(struct share_state_call *call, const void *message)
{
    struct summary_reader *reader = container_of(call, struct summary_reader, call);
    const struct read_share_group_state_summary_response *response = message;
    int64_t **place = reader->places;
    bool is_complete = true;
    for (int32_t t = 0; t < response->results_count; t++) {
        for (int32_t p = 0; p < response->results[t].partitions_count; p++) {
            is_complete &= response->results[t].partitions[p].error_code == KAFKA_NONE;
            **place++ = response->results[t].partitions[p].start_offset;
        }
    }
    if (!is_complete) {
        reader->request->old_offsets = NULL;
    }
    reader->next(reader->request);
}

/* Returns the number of partitions in the summary request. */
static size_t plan_summary(struct summary_reader *reader,
                           struct read_share_group_state_summary_request *summary)
{
    struct request *request = reader->request;
    const struct alter_share_group_offsets_request *message = request->message;
    size_t asked = 0;
    for (int32_t t = 0; t < message->topics_count; t++) {
        const struct topic_image *topic =
            metadata_topic(request->home->metadata, message->topics[t].topic_name);
        size_t count = (size_t)message->topics[t].partitions_count;
        struct read_share_group_state_summary_request_read_state_summary_data one = {
            .partitions = request_take(request, count, sizeof *one.partitions)};
        request->old_offsets[t] = request_take(request, count, sizeof **request->old_offsets);
        for (size_t p = 0; p < count; p++) {
            int32_t partition = message->topics[t].partitions[p].partition_index;
            request->old_offsets[t][p] = -1;
            if (topic != NULL && topic_image_has(topic, partition)) {
                one.topic_id = topic->id;
                one.partitions[one.partitions_count++].partition = partition;
                reader->places[asked++] = &request->old_offsets[t][p];
            }
        }
        if (one.partitions_count > 0) {
            summary->topics[summary->topics_count++] = one;
        }
    }
    return asked;
}

void old_offsets_read_shared(struct request *request, void (*next)(struct request *request))
{
    const struct alter_share_group_offsets_request *message = request->message;
    struct summary_reader *reader = request_take(request, 1, sizeof *reader);
    struct read_share_group_state_summary_request *summary =
        request_take(request, 1, sizeof *summary);
    size_t topic_count = (size_t)message->topics_count;
    size_t total = 0;
    for (size_t t = 0; t < topic_count; t++) {
        total += (size_t)message->topics[t].partitions_count;
    }
    *reader = (struct summary_reader){{API_READ_SHARE_GROUP_STATE_SUMMARY, summary, &request->arena,
                                       SUMMARY_TIMEOUT_MS, summary_done},
                                      request,
                                      next,
                                      request_take(request, total, sizeof *reader->places)};
    summary->group_id = message->group_id;
    summary->topics = request_take(request, topic_count, sizeof *summary->topics);
    request->old_offsets = request_take(request, topic_count, sizeof *request->old_offsets);
    /* Without its topic there is no state, and the call would create the topic. */
    if (plan_summary(reader, summary) > 0 &&
        metadata_topic(request->home->metadata, VIEW_LITERAL(TOPIC_SHARE_GROUP_STATE)) != NULL) {
        share_state_call(request->home, &reader->call);
    } else {
        next(request);
    }
}
