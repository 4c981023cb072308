/* Copies the state batches of a share partition from one share coordinator to another. Each request
 * names the leader epoch that the coordinator has already, so that it fences no leader. */
#include "messages/find_coordinator.h"
#include "messages/read_share_group_state.h"
#include "messages/read_share_group_state_summary.h"
#include "messages/write_share_group_state.h"
#include "features/mirror/copy/group_sync.h"

enum { KEY_TYPE_SHARE = 2, DELIVERY_ACKNOWLEDGED = 2, DELIVERY_ARCHIVED = 4 };

/* The share partition in one of the clusters. */
struct side {
    struct client *client;
    struct uuid topic_id;
    int32_t partition;
    struct target coordinator;
    struct read_share_group_state_summary_response_partition_result summary;
};

/* Whether a response of the share coordinator has one result, without an error. */
#define HAS_RESULT(client, response)                                            \
    (client_check_results((client), (response).results_count, 1) &&             \
     client_check_results((client), (response).results->partitions_count, 1) && \
     client_check((client), (response).results->partitions->error_code,         \
                  (response).results->partitions->error_message))

static bool find_coordinator(struct group_sync *sync, struct side *side)
{
    struct view key = arena_format(&sync->arena, "%s:%s:%d", sync->group,
                                   text_uuid(&sync->arena, side->topic_id), side->partition);
    const struct find_coordinator_request request = {VIEW_EMPTY, KEY_TYPE_SHARE, &key, 1};
    struct find_coordinator_response response;
    if (!client_request(side->client, TO_ANY, API_FIND_COORDINATOR, &request, &sync->arena,
                        &response) ||
        !client_check_results(side->client, response.coordinators_count, 1)) {
        return false;
    }
    side->coordinator = TO_NODE(response.coordinators->node_id);
    return client_check(side->client, response.coordinators->error_code, VIEW_NULL);
}

static bool read_summary(struct group_sync *sync, struct side *side)
{
    struct read_share_group_state_summary_request_partition_data partition = {side->partition};
    struct read_share_group_state_summary_request_read_state_summary_data topic = {side->topic_id,
                                                                                   &partition, 1};
    const struct read_share_group_state_summary_request request = {view_text(sync->group), &topic,
                                                                   1};
    struct read_share_group_state_summary_response response;
    if (!find_coordinator(sync, side) ||
        !client_request(side->client, side->coordinator, API_READ_SHARE_GROUP_STATE_SUMMARY,
                        &request, &sync->arena, &response) ||
        !HAS_RESULT(side->client, response)) {
        return false;
    }
    side->summary = *response.results->partitions;
    return true;
}

/* Only the records below `end_offset` exist here. */
static bool read_batches(struct group_sync *sync, const struct side *side, int64_t end_offset,
                         struct write_share_group_state_request_partition_data *state)
{
    int32_t epoch = side->summary.leader_epoch;
    struct read_share_group_state_request_partition_data partition = {side->partition,
                                                                      epoch > 0 ? epoch : 0};
    struct read_share_group_state_request_read_state_data topic = {side->topic_id, &partition, 1};
    const struct read_share_group_state_request request = {view_text(sync->group), &topic, 1};
    struct read_share_group_state_response response;
    if (!client_request(side->client, side->coordinator, API_READ_SHARE_GROUP_STATE, &request,
                        &sync->arena, &response) ||
        !HAS_RESULT(side->client, response)) {
        return false;
    }
    uint64_t complete = 0;
    EACH_FIELD(batch, response.results->partitions->state_batches) {
        int64_t first =
            batch->first_offset > state->start_offset ? batch->first_offset : state->start_offset;
        int64_t last = batch->last_offset < end_offset ? batch->last_offset : end_offset - 1;
        if (first > last) {
            continue;
        }
        *ADMIN_PUSH(&sync->arena, state->state_batches) =
            (struct write_share_group_state_request_state_batch){first, last, batch->delivery_state,
                                                                 batch->delivery_count};
        if (batch->delivery_state == DELIVERY_ACKNOWLEDGED ||
            batch->delivery_state == DELIVERY_ARCHIVED) {
            complete += (uint64_t)(last - first) + 1;
        }
    }
    state->delivery_complete_count = complete < INT32_MAX ? (int32_t)complete : INT32_MAX;
    return true;
}

struct client *share_state_copy(struct group_sync *sync, const struct share_offset *source)
{
    struct mirror_session *session = sync->round->session;
    const struct mirror_topic_status *copy = mirror_followed_topic(sync->round, source->key.topic);
    const struct topic_info *original = ARRAY_FIND(sync->round->topics, source->key.topic);
    struct side from = {session->source, original->id, source->key.partition};
    struct side to = {session->local, copy->definition->topic_id, source->key.partition};
    struct write_share_group_state_request_partition_data state = {to.partition,
                                                                   .start_offset = source->start};
    if (!read_summary(sync, &from) ||
        !read_batches(sync, &from, copy->partitions[to.partition].end_offset, &state)) {
        return from.client;
    }
    if (!read_summary(sync, &to)) {
        return to.client;
    }
    struct write_share_group_state_request_write_state_data topic = {to.topic_id, &state, 1};
    const struct write_share_group_state_request request = {view_text(sync->group), &topic, 1};
    struct write_share_group_state_response response;
    state.state_epoch = to.summary.state_epoch;
    state.leader_epoch = to.summary.leader_epoch;
    return client_request(to.client, to.coordinator, API_WRITE_SHARE_GROUP_STATE, &request,
                          &sync->arena, &response) &&
                   HAS_RESULT(to.client, response)
               ? NULL
               : to.client;
}
