/* ListOffsets requests inside PeerForward. The HTTP thread encodes and decodes them; shard 0 only
 * sends and receives bytes. */
#include "features/http/metrics/end_offsets.h"

#include <assert.h>

#include "features/http/metrics/snapshot.h"
#include "broker/peer/peers.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "messages/list_offsets.h"
#include "messages/peer_controller.h"
#include "protocol/codec.h"

enum {
    VERSION = 6,
    LATEST_TIMESTAMP = -1,
    MAX_PARTITIONS = 512, /* of one request, which the leader serves in one turn of its loop */
    TIMEOUT_MS = 2000,
};

struct end_offset_call {
    struct peer_call call;
    struct end_offset_call *next;
    struct snapshot *snapshot;
    struct buffer request;
    struct buffer response; /* empty if the call failed */
};

/* The request that is being built for one leader. */
struct builder {
    struct snapshot *snapshot;
    int32_t leader;
    const struct topic_sample *last_topic;
    int32_t topic_count;
    int32_t partition_count;
    struct list_offsets_request_list_offsets_topic topics[MAX_PARTITIONS];
    struct list_offsets_request_list_offsets_partition partitions[MAX_PARTITIONS];
};

static void responded(struct peer_call *peer_call, enum status status, struct slice body)
{
    struct end_offset_call *call = container_of(peer_call, struct end_offset_call, call);
    assert(call->response.length == 0);
    if (status == STATUS_OK) {
        buffer_append(&call->response, body.data, body.length);
    }
    snapshot_part_done(call->snapshot);
}

static void flush(struct builder *builder)
{
    if (builder->partition_count == 0) {
        return;
    }
    assert(builder->topic_count > 0 && builder->topic_count <= builder->partition_count);
    struct snapshot *snapshot = builder->snapshot;
    struct end_offset_call *call = snapshot_take(snapshot, 1, sizeof *call);
    struct list_offsets_request request = list_offsets_request_default;
    struct buffer body = {0};
    request.replica_id = -1;
    request.topics = builder->topics;
    request.topics_count = builder->topic_count;
    enum status status = message_encode_to(&list_offsets_request_type, VERSION, &request, &body);
    assert(status == STATUS_OK);
    struct peer_forward_request outer = {.api_key = API_LIST_OFFSETS,
                                         .api_version = VERSION,
                                         .client_id = VIEW_LITERAL("metrics"),
                                         .body = buffer_view(&body)};
    status = message_encode_to(&peer_forward_request_type, 0, &outer, &call->request);
    assert(status == STATUS_OK);
    (void)status;
    buffer_free(&body);
    call->call = (struct peer_call){.node = builder->leader,
                                    .api_key = API_PEER_FORWARD,
                                    .timeout_ms = TIMEOUT_MS,
                                    .done = responded};
    call->snapshot = snapshot;
    call->next = snapshot->calls;
    snapshot->calls = call;
    builder->topic_count = 0;
    builder->partition_count = 0;
    builder->last_topic = NULL;
}

static void add(struct builder *builder, const struct topic_sample *topic, int32_t partition)
{
    assert(builder->partition_count < MAX_PARTITIONS);
    struct list_offsets_request_list_offsets_partition *added =
        &builder->partitions[builder->partition_count++];
    *added = list_offsets_request_list_offsets_partition_default;
    added->partition_index = partition;
    added->timestamp = LATEST_TIMESTAMP;
    if (topic != builder->last_topic) {
        builder->last_topic = topic;
        builder->topics[builder->topic_count++] = (struct list_offsets_request_list_offsets_topic){
            .name = topic->image->name, .partitions = added};
    }
    builder->topics[builder->topic_count - 1].partitions_count++;
    if (builder->partition_count == MAX_PARTITIONS) {
        flush(builder);
    }
}

static void add_all_of_leader(struct builder *builder)
{
    const struct snapshot *snapshot = builder->snapshot;
    for (size_t t = 0; t < snapshot->topic_count; t++) {
        const struct topic_sample *topic = &snapshot->topics[t];
        for (int32_t p = 0; p < topic->image->partition_count; p++) {
            if (topic->partitions[p].is_consumed &&
                topic_sample_group(topic, p)->leader == builder->leader) {
                add(builder, topic, p);
            }
        }
    }
    flush(builder);
}

static void mark_consumed(const struct consumer_sample *consumer)
{
    for (; consumer != NULL; consumer = consumer->next) {
        for (const struct consumed_topic *at = consumer->topics; at != NULL; at = at->next) {
            for (size_t i = 0; i < at->count; i++) {
                at->topic->partitions[at->offsets[i].partition].is_consumed = true;
            }
        }
    }
}

static bool send_slice(struct shard_job *job)
{
    struct snapshot *snapshot = job->snapshot;
    struct end_offset_call *call = snapshot->next_call;
    assert(call != NULL);
    snapshot->next_call = call->next;
    atomic_fetch_add(&snapshot->pending, 1);
    peers_call(job->shard, &call->call, buffer_view(&call->request));
    return snapshot->next_call != NULL;
}

bool end_offsets_request(struct snapshot *snapshot)
{
    struct builder *builder = snapshot_take(snapshot, 1, sizeof *builder);
    assert(snapshot->calls == NULL);
    builder->snapshot = snapshot;
    for (int i = 0; i < snapshot->shard_count; i++) {
        mark_consumed(snapshot->shards[i].consumers);
    }
    for (int32_t i = 0; i < snapshot->cluster->broker_count; i++) {
        builder->leader = snapshot->cluster->brokers[i].id;
        if (builder->leader != snapshot->broker->node_id) {
            add_all_of_leader(builder);
        }
    }
    if (snapshot->calls == NULL) {
        return false;
    }
    snapshot->next_call = snapshot->calls;
    atomic_store(&snapshot->pending, 1);
    snapshot_start_job(snapshot, &snapshot->first_shard_job, &snapshot->broker->shards[0],
                       send_slice);
    return true;
}

static void apply_topic(const struct snapshot *snapshot,
                        const struct list_offsets_response_list_offsets_topic_response *result)
{
    struct topic_sample *topic = snapshot_topic(snapshot, result->name);
    for (int32_t i = 0; topic != NULL && i < result->partitions_count; i++) {
        int32_t number = result->partitions[i].partition_index;
        if (result->partitions[i].error_code == KAFKA_NONE && result->partitions[i].offset >= 0 &&
            topic_image_has(topic->image, number)) {
            topic->partitions[number].has_end = true;
            topic->partitions[number].end_offset = result->partitions[i].offset;
        }
    }
}

void end_offsets_apply(struct snapshot *snapshot)
{
    assert(atomic_load(&snapshot->pending) == 0);
    for (const struct end_offset_call *call = snapshot->calls; call != NULL; call = call->next) {
        struct view bytes = buffer_view(&call->response);
        struct peer_forward_response outer;
        struct list_offsets_response response;
        if (message_decode(&peer_forward_response_type, 0, &bytes, &snapshot->arena, &outer) !=
                STATUS_OK ||
            outer.error_code != KAFKA_NONE ||
            message_decode(&list_offsets_response_type, VERSION, &outer.body, &snapshot->arena,
                           &response) != STATUS_OK) {
            continue;
        }
        for (int32_t i = 0; i < response.topics_count; i++) {
            apply_topic(snapshot, &response.topics[i]);
        }
    }
}

void end_offsets_free(struct snapshot *snapshot)
{
    for (struct end_offset_call *call = snapshot->calls; call != NULL; call = call->next) {
        buffer_free(&call->request);
        buffer_free(&call->response);
    }
    snapshot->calls = NULL;
}
