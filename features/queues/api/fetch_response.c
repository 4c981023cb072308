/* The responses of ShareFetch and ShareAcknowledge. Batches go out from the log's memory or file
 * without a copy. */
#include <assert.h>

#include "broker/api/faults/injection.h"
#include "broker/api/node_endpoint.h"
#include "broker/api/records/splice.h"
#include "features/queues/api/fetch_state.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/group_config.h"
#include "broker/metadata/topic_image.h"
#include "broker/diagnostics/topic_traffic.h"
#include "broker/request/accounting.h"
#include "broker/request/request_quota.h"

static void fill_gap(struct request *request, size_t gap, struct evbuffer *out)
{
    assert(gap < request->gap_count && out == request->connection->out);
    const struct share_part *part = ((const struct share_fetch *)request->state)->sent[gap];
    splice_log_read(request->connection, &part->read.batches, part->skipped_bytes,
                    part->record_bytes, part->part.group_id);
}

/* The hint of KIP-951, if the part has been sent elsewhere. */
static bool find_leader(const struct share_part *part, struct told_nodes *nodes,
                        struct told_leader *leader)
{
    if (part->part.error != KAFKA_NOT_LEADER_OR_FOLLOWER &&
        part->acknowledge_error != KAFKA_NOT_LEADER_OR_FOLLOWER) {
        return false;
    }
    *leader = told_leader_of(part->fetch->request, part->part.group_id);
    told_nodes_add(nodes, part->fetch->request, leader->id);
    return true;
}

static int32_t lock_timeout_ms(const struct share_fetch *fetch)
{
    const struct shard *home = fetch->request->home;
    return (int32_t)group_config_number(home->metadata->cluster, home->broker->config, fetch->group,
                                        GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS);
}

static void fill_partition(const struct share_part *part, struct told_nodes *nodes,
                           struct share_fetch_response_partition_data *out)
{
    assert((part->record_bytes > 0) == (part->acquisition.record_count > 0));
    struct told_leader leader;
    *out = share_fetch_response_partition_data_default;
    out->partition_index = part->key.partition;
    out->error_code = part->part.error;
    out->acknowledge_error_code = part->acknowledge_error;
    out->acknowledge_error_message = view_text(part->acknowledge_message);
    out->records = (struct message_records){VIEW_EMPTY, (uint32_t)part->record_bytes};
    out->acquired_records = (void *)part->acquisition.ranges.data;
    out->acquired_records_count =
        (int32_t)(part->acquisition.ranges.length / sizeof *out->acquired_records);
    if (find_leader(part, nodes, &leader)) {
        out->current_leader.leader_id = leader.id;
        out->current_leader.leader_epoch = leader.epoch;
    }
}

static void count_traffic(const struct share_part *part)
{
    uint64_t *counters = topic_traffic_get(part->fetch->request->home, part->topic->id);
    if (counters != NULL) {
        accounting_read(part->fetch->request, part->topic->id, counters, part->record_bytes);
    }
}

static void respond_to_fetch(struct share_fetch *fetch)
{
    struct request *request = fetch->request;
    struct share_fetch_response response = share_fetch_response_default;
    struct share_fetch_response_partition_data *data =
        request_take(request, fetch->part_count, sizeof *data);
    struct share_fetch_response_share_fetchable_topic_response *topic = NULL;
    struct told_nodes nodes = {0};
    size_t gaps = 0;
    response.responses = request_take(request, fetch->part_count, sizeof *topic);
    fetch->sent = request_take(request, fetch->part_count, sizeof(struct share_part *));
    for (size_t i = 0; i < fetch->part_count; i++) {
        struct share_part *part = &fetch->parts[i];
        if (part->record_bytes > 0) {
            fetch->sent[gaps++] = part;
            count_traffic(part);
        } else if (part->part.error == KAFKA_NONE && !fetch->opens_session &&
                   !(part->is_named && fetch->has_acknowledgements)) {
            continue;
        }
        if (topic == NULL || !uuid_equal(topic->topic_id, part->key.topic_id)) {
            topic = &response.responses[response.responses_count++];
            topic->topic_id = part->key.topic_id;
            topic->partitions = data;
        }
        topic->partitions_count++;
        fill_partition(part, &nodes, data++);
    }
    response.node_endpoints =
        request_take(request, (size_t)nodes.count, sizeof *response.node_endpoints);
    response.node_endpoints_count = nodes.count;
    for (int32_t i = 0; i < nodes.count; i++) {
        const struct node_endpoint *node = &nodes.items[i];
        response.node_endpoints[i] = (struct share_fetch_response_node_endpoint){
            node->node_id, node->host, node->port, node->rack};
    }
    response.acquisition_lock_timeout_ms = lock_timeout_ms(fetch);
    if (request->quota != NULL) {
        request_quota_charge_share_fetch(request, fetch->byte_count + fetch->filtered_bytes);
    }
    request->fill_gap = fill_gap;
    request_answer(request, request->home, &response);
}

static void respond_to_acknowledge(struct share_fetch *fetch)
{
    assert(fetch->record_count == 0);
    struct request *request = fetch->request;
    struct share_acknowledge_response response = share_acknowledge_response_default;
    struct share_acknowledge_response_partition_data *data =
        request_elements(request, fetch->part_count,
                         &share_acknowledge_response_partition_data_default, sizeof *data);
    struct share_acknowledge_response_share_acknowledge_topic_response *topic = NULL;
    struct told_nodes nodes = {0};
    response.responses = request_take(request, fetch->part_count, sizeof *topic);
    for (size_t i = 0; i < fetch->part_count; i++) {
        const struct share_part *part = &fetch->parts[i];
        struct told_leader leader;
        if (topic == NULL || !uuid_equal(topic->topic_id, part->key.topic_id)) {
            topic = &response.responses[response.responses_count++];
            topic->topic_id = part->key.topic_id;
            topic->partitions = &data[i];
        }
        topic->partitions_count++;
        data[i].partition_index = part->key.partition;
        data[i].error_code = part->acknowledge_error;
        data[i].error_message = view_text(part->acknowledge_message);
        if (find_leader(part, &nodes, &leader)) {
            data[i].current_leader.leader_id = leader.id;
            data[i].current_leader.leader_epoch = leader.epoch;
        }
    }
    response.node_endpoints =
        request_take(request, (size_t)nodes.count, sizeof *response.node_endpoints);
    response.node_endpoints_count = nodes.count;
    for (int32_t i = 0; i < nodes.count; i++) {
        const struct node_endpoint *node = &nodes.items[i];
        response.node_endpoints[i] = (struct share_acknowledge_response_node_endpoint){
            node->node_id, node->host, node->port, node->rack};
    }
    response.acquisition_lock_timeout_ms = lock_timeout_ms(fetch);
    request_answer(request, request->home, &response);
}

void share_fetch_respond(struct share_fetch *fetch)
{
    assert(!fetch->wake.set && !fetch->deadline.set);
    for (size_t i = 0; fetch->request->injection != NULL && i < fetch->part_count; i++) {
        struct share_part *part = &fetch->parts[i];
        if (part->is_acknowledged && part->acknowledge_error == KAFKA_NONE) {
            part->acknowledge_error =
                injected_error(fetch->request, part->topic->name, part->key.partition, FAULT_AFTER);
        }
    }
    if (fetch->request->api_key == API_SHARE_FETCH) {
        respond_to_fetch(fetch);
    } else {
        respond_to_acknowledge(fetch);
    }
}
