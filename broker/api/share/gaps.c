/* DescribeGaps and ReplayShareRecords. For a share group, both go to the share coordinators as a
 * ReadShareGroupStateSummary with Ottla's own fields. Dispatch has authorized the group. */
#include "broker/api/access.h"
#include "broker/api/groups/group_call.h"
#include "broker/api/share/handlers.h"
#include "broker/share_state/state_call.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/request/authorize.h"
#include "messages/gaps.h"
#include "messages/read_share_group_state_summary.h"

#define SUMMARY_TOPIC read_share_group_state_summary_request_read_state_summary_data

enum { CALL_TIMEOUT_MS = 5000, MAX_PARTITIONS = 100000 };

struct summary {
    struct share_state_call call;
    struct request *request;
    struct read_share_group_state_summary_request message;
    struct view *names; /* of its topics */
    size_t partition_count;
};

static struct summary *begin(struct request *request, struct view group, int32_t topic_count)
{
    struct summary *summary = request_take(request, 1, sizeof *summary);
    summary->request = request;
    summary->message.group_id = group;
    summary->message.topics =
        request_take(request, (size_t)topic_count, sizeof *summary->message.topics);
    summary->names = request_take(request, (size_t)topic_count, sizeof *summary->names);
    return summary;
}

static struct SUMMARY_TOPIC *add_topic(struct summary *summary, struct view name, struct uuid id,
                                       int32_t count)
{
    summary->names[summary->message.topics_count] = name;
    struct SUMMARY_TOPIC *topic = &summary->message.topics[summary->message.topics_count++];
    *topic = (struct SUMMARY_TOPIC){
        id, request_take(summary->request, (size_t)count, sizeof *topic->partitions), count};
    summary->partition_count += (size_t)count;
    return topic;
}

static void responded(struct share_state_call *call, const void *message)
{
    struct summary *summary = container_of(call, struct summary, call);
    const struct read_share_group_state_summary_response *states = message;
    struct request *request = summary->request;
    struct describe_gaps_response response = {
        .accounts = request_take(request, summary->partition_count, sizeof *response.accounts)};
    for (int32_t t = 0; t < states->results_count; t++) {
        for (int32_t p = 0; p < states->results[t].partitions_count; p++) {
            const struct read_share_group_state_summary_response_partition_result *state =
                &states->results[t].partitions[p];
            if (state->error_code != KAFKA_NONE) {
                access_respond_with_error(request, state->error_code);
                return;
            }
            if (state->gaps.length > 0) {
                response.accounts[response.accounts_count++] =
                    (struct describe_gaps_response_account){summary->names[t], state->partition,
                                                            state->gaps};
            }
        }
    }
    if (request->api_key == API_DESCRIBE_GAPS) {
        request_answer(request, request->home, &response);
    } else {
        request_answer(request, request->home, &replay_share_records_response_default);
    }
}

static void start(struct summary *summary)
{
    struct request *request = summary->request;
    if (summary->partition_count == 0) {
        responded(&summary->call, &read_share_group_state_summary_response_default);
    } else if (summary->partition_count > MAX_PARTITIONS || summary->message.group_id.length == 0) {
        access_respond_with_error(request, KAFKA_INVALID_REQUEST);
    } else {
        summary->call =
            (struct share_state_call){API_READ_SHARE_GROUP_STATE_SUMMARY, &summary->message,
                                      &request->arena, CALL_TIMEOUT_MS, responded};
        share_state_call(request->home, &summary->call);
    }
}

void describe_gaps_handle(struct request *request)
{
    const struct describe_gaps_request *message = request->message;
    if (message->share_topics_count <= 0) {
        group_call(request, message->group_id);
        return;
    }
    struct summary *summary = begin(request, message->group_id, message->share_topics_count);
    for (int32_t t = 0; t < message->share_topics_count; t++) {
        struct view name = message->share_topics[t];
        const struct topic_image *topic = metadata_topic(request->home->metadata, name);
        if (topic == NULL || topic->partition_count == 0 ||
            summary->partition_count > MAX_PARTITIONS ||
            !request_may_quietly(request, request->home, ACL_DESCRIBE, ACL_TOPIC, name)) {
            continue;
        }
        struct SUMMARY_TOPIC *asked = add_topic(summary, name, topic->id, topic->partition_count);
        for (int32_t p = 0; p < topic->partition_count; p++) {
            asked->partitions[p].partition = p;
            asked->partitions[p].includes_gaps = true;
        }
    }
    start(summary);
}

/* With Read on the group and the topic, the client could also reset the group's offsets. */
void replay_share_records_handle(struct request *request)
{
    const struct replay_share_records_request *message = request->message;
    const struct topic_image *topic = metadata_topic(request->home->metadata, message->topic);
    int16_t error = request_authorize_topic(request, ACL_READ, message->topic);
    if (error != KAFKA_NONE || topic == NULL) {
        access_respond_with_error(request,
                                  error != KAFKA_NONE ? error : KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    struct summary *summary = begin(request, message->group_id, 1);
    struct SUMMARY_TOPIC *asked =
        add_topic(summary, message->topic, topic->id, message->partitions_count);
    for (int32_t p = 0; p < message->partitions_count; p++) {
        asked->partitions[p].partition = message->partitions[p].partition;
        asked->partitions[p].replay_first = message->partitions[p].first;
        asked->partitions[p].replay_end = message->partitions[p].end;
    }
    start(summary);
}
