/* Reads each group's state summary from the share coordinators, and then the partitions' end
 * offsets from their leaders. The groups of a request take turns. */
#include "broker/api/groups/share_offsets.h"

#include <assert.h>

#include "broker/metadata/cache/metadata_cache.h"
#include "broker/share_state/state_call.h"
#include "broker/request/node_call.h"
#include "messages/list_offsets.h"
#include "messages/read_share_group_state_summary.h"
#include "protocol/share_outcomes.h"

#define OUT_GROUP describe_share_group_offsets_response_describe_share_group_offsets_response_group
#define OUT_TOPIC describe_share_group_offsets_response_describe_share_group_offsets_response_topic
#define OUT_PARTITION \
    describe_share_group_offsets_response_describe_share_group_offsets_response_partition

enum { CALL_TIMEOUT_MS = 5000, LIST_OFFSETS_VERSION = 7, LATEST_TIMESTAMP = -1 };
enum { GROUPS_MAX = 1000 }; /* with partitions, in one request */

/* A partition whose lag is wanted. */
struct lagging {
    struct OUT_PARTITION *out;
    struct view topic;
    int32_t leader;
    int32_t complete_count; /* of the records from the start offset on */
    bool is_asked;
};

struct describer {
    struct share_state_call summary;
    struct node_call leader;
    struct request *request;
    struct describe_share_group_offsets_response *response;
    int32_t next_group;
    int32_t described_groups;
    struct lagging *partitions; /* of the group in turn, in the order of the summary request */
    int32_t count;
};

static void next_group(struct describer *describer);
static void next_leader(struct describer *describer);

static void end_offsets_done(struct node_call *call, const void *message)
{
    struct describer *describer = container_of(call, struct describer, leader);
    const struct list_offsets_response *response = message;
    int32_t t = 0;
    int32_t p = 0;
    for (int32_t i = 0; i < describer->count; i++) {
        struct lagging *at = &describer->partitions[i];
        if (!at->is_asked) {
            continue;
        }
        at->is_asked = false;
        bool has_result =
            response != NULL && t < response->topics_count &&
            p < response->topics[t].partitions_count &&
            view_equal(response->topics[t].name, at->topic) &&
            response->topics[t].partitions[p].partition_index == at->out->partition_index;
        if (!has_result) {
            continue;
        }
        const struct list_offsets_response_list_offsets_partition_response *end =
            &response->topics[t].partitions[p];
        if (end->error_code == KAFKA_NONE && end->offset >= 0) {
            int64_t lag = end->offset > at->out->start_offset
                              ? end->offset - at->out->start_offset - at->complete_count
                              : 0;
            at->out->lag = lag > 0 ? lag : 0;
        }
        p = (p + 1) % response->topics[t].partitions_count;
        t += p == 0;
    }
    next_leader(describer);
}

/* The lag stays unknown for a partition whose leader does not respond. */
static void next_leader(struct describer *describer)
{
    struct request *request = describer->request;
    int32_t leader = -1;
    size_t count = 0;
    for (int32_t i = 0; i < describer->count; i++) {
        leader = leader < 0 ? describer->partitions[i].leader : leader;
        count += leader >= 0 && describer->partitions[i].leader == leader;
    }
    if (leader < 0) {
        next_group(describer);
        return;
    }
    struct list_offsets_request message = list_offsets_request_default;
    struct list_offsets_request_list_offsets_partition *next = request_elements(
        request, count, &list_offsets_request_list_offsets_partition_default, sizeof *next);
    message.replica_id = -1;
    message.topics = request_take(request, count, sizeof *message.topics);
    for (int32_t i = 0; i < describer->count; i++) {
        struct lagging *at = &describer->partitions[i];
        if (at->leader != leader) {
            continue;
        }
        if (message.topics_count == 0 ||
            !view_equal(message.topics[message.topics_count - 1].name, at->topic)) {
            message.topics[message.topics_count++] =
                (struct list_offsets_request_list_offsets_topic){at->topic, next};
        }
        message.topics[message.topics_count - 1].partitions_count++;
        next->partition_index = at->out->partition_index;
        (next++)->timestamp = LATEST_TIMESTAMP;
        at->leader = -1;
        at->is_asked = true;
    }
    describer->leader = (struct node_call){leader, API_LIST_OFFSETS, LIST_OFFSETS_VERSION,
                                           CALL_TIMEOUT_MS, end_offsets_done};
    node_call(request->home, &describer->leader, &message);
}

static void summary_done(struct share_state_call *call, const void *message)
{
    struct describer *describer = container_of(call, struct describer, summary);
    const struct read_share_group_state_summary_response *response = message;
    struct shard *home = describer->request->home;
    struct lagging *at = describer->partitions;
    for (int32_t t = 0; t < response->results_count; t++) {
        const struct topic_image *topic =
            metadata_topic_by_id(home->metadata, response->results[t].topic_id);
        for (int32_t p = 0; p < response->results[t].partitions_count; p++, at++) {
            const struct read_share_group_state_summary_response_partition_result *state =
                &response->results[t].partitions[p];
            assert(at < describer->partitions + describer->count);
            if (state->error_code != KAFKA_NONE) {
                at->out->error_code = state->error_code;
                continue;
            }
            at->out->start_offset = state->start_offset;
            at->out->leader_epoch = state->leader_epoch;
            SHARE_OUTCOMES_COPY(at->out->outcomes, state->outcomes);
            at->complete_count =
                state->delivery_complete_count > 0 ? state->delivery_complete_count : 0;
            if (state->start_offset >= 0 && topic != NULL &&
                topic_image_has(topic, state->partition)) {
                at->leader = node_call_leader(home, topic, state->partition);
            }
        }
    }
    next_leader(describer);
}

static void add_topic(struct describer *describer, const struct OUT_TOPIC *out,
                      struct read_share_group_state_summary_request *summary)
{
    struct request *request = describer->request;
    const struct topic_image *topic = metadata_topic_by_id(request->home->metadata, out->topic_id);
    struct read_share_group_state_summary_request_read_state_summary_data one = {
        out->topic_id,
        request_take(request, (size_t)out->partitions_count, sizeof *one.partitions)};
    for (int32_t p = 0; p < out->partitions_count && topic != NULL; p++) {
        struct OUT_PARTITION *partition = &out->partitions[p];
        if (request->has_stale_names && partition->partition_index >= topic->partition_count) {
            partition->error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        }
        if (partition->error_code == KAFKA_NONE &&
            topic_image_has(topic, partition->partition_index)) {
            one.partitions[one.partitions_count++].partition = partition->partition_index;
            describer->partitions[describer->count++] =
                (struct lagging){partition, out->topic_name, -1};
        }
    }
    if (one.partitions_count > 0) {
        summary->topics[summary->topics_count++] = one;
    }
}

/* Returns whether the group has partitions, and the call has started. */
static bool start_group(struct describer *describer, struct OUT_GROUP *group)
{
    struct request *request = describer->request;
    struct read_share_group_state_summary_request *summary =
        request_take(request, 1, sizeof *summary);
    size_t total = 0;
    for (int32_t t = 0; t < group->topics_count; t++) {
        total += (size_t)group->topics[t].partitions_count;
    }
    describer->partitions = request_take(request, total, sizeof *describer->partitions);
    describer->count = 0;
    summary->group_id = group->group_id;
    summary->topics = request_take(request, (size_t)group->topics_count, sizeof *summary->topics);
    for (int32_t t = 0; t < group->topics_count; t++) {
        add_topic(describer, &group->topics[t], summary);
    }
    if (describer->count == 0) {
        return false;
    }
    if (describer->described_groups++ >= GROUPS_MAX) {
        group->topics_count = 0;
        group->error_code = KAFKA_INVALID_REQUEST;
        group->error_message = VIEW_LITERAL("One request may describe at most 1,000 share groups.");
        return false;
    }
    describer->summary = (struct share_state_call){API_READ_SHARE_GROUP_STATE_SUMMARY, summary,
                                                   &request->arena, CALL_TIMEOUT_MS, summary_done};
    share_state_call(request->home, &describer->summary);
    return true;
}

static void next_group(struct describer *describer)
{
    assert(describer->next_group <= describer->response->groups_count);
    const struct describe_share_group_offsets_response *response = describer->response;
    while (describer->next_group < response->groups_count) {
        if (start_group(describer, &response->groups[describer->next_group++])) {
            return;
        }
    }
    request_answer(describer->request, describer->request->home, response);
}

void share_offsets_complete(struct request *request,
                            struct describe_share_group_offsets_response *response)
{
    assert(request->api_key == API_DESCRIBE_SHARE_GROUP_OFFSETS);
    struct describer *describer = request_take(request, 1, sizeof *describer);
    describer->request = request;
    describer->response = response;
    next_group(describer);
}
