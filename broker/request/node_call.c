/* A local call is a request without a connection. Its start and its end are deferred, so that
 * neither side runs inside the other. */
#include "broker/request/node_call.h"

#include <assert.h>

#include "broker/metadata/topic_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/request/authorize.h"
#include "broker/request/request.h"
#include "messages/api_keys.h"
#include "messages/errors.h"
#include "messages/peer_controller.h"
#include "messages/produce.h"
#include "protocol/api_table.h"

enum { RESPONSE_LIMIT_BYTES = 64 * 1024 * 1024 };

int32_t node_call_leader(const struct shard *shard, const struct topic_image *topic,
                         int32_t partition)
{
    const struct broker *broker = shard->broker;
    int32_t leader =
        directory_get(broker->directory, topic_image_group(topic, partition)->id).leader;
    return leader >= 0 && peers_is_alive(broker, leader) ? leader : -1;
}

/* `body` is null if no response came. */
static void finish(struct node_call *call, struct view body)
{
    const struct message_type *type = api_find(call->api_key)->response;
    struct arena arena;
    arena_init(&arena, RESPONSE_LIMIT_BYTES);
    void *response = arena_require(&arena, 1, type->body->size_bytes);
    bool is_read = body.data != NULL &&
                   message_decode(type, call->api_version, &body, &arena, response) == STATUS_OK;
    call->done(call, is_read ? response : NULL);
    arena_free(&arena);
}

static void peer_answered(struct peer_call *peer, enum status status, struct slice frame)
{
    struct peer_forward_response outer;
    bool is_read = status == STATUS_OK &&
                   message_decode_flat(&peer_forward_response_type, 0, slice_view(frame), &outer) ==
                       STATUS_OK &&
                   outer.error_code == KAFKA_NONE;
    finish(container_of(peer, struct node_call, peer), is_read ? outer.body : VIEW_NULL);
}

void node_forward(struct shard *shard, struct peer_call *call, const struct request_sender *sender,
                  struct peer_forward_request *request)
{
    struct buffer bytes = {0};
    call->api_key = API_PEER_FORWARD;
    call->api_version = request_sender_forward(sender, request);
    message_encode_valid(&peer_forward_request_type, call->api_version, request, &bytes);
    peers_call(shard, call, buffer_view(&bytes));
    buffer_free(&bytes);
}

static void send_to_peer(struct node_call *call)
{
    struct peer_forward_request outer = {.api_key = call->api_key,
                                         .api_version = call->api_version,
                                         .body = buffer_view(&call->body)};
    call->peer = (struct peer_call){
        .node = call->node, .timeout_ms = call->timeout_ms, .done = peer_answered};
    node_forward(call->shard, &call->peer, call->sender, &outer);
}

static void finish_local(struct shard_task *task)
{
    struct node_call *call = container_of(task, struct node_call, task);
    struct request *request = call->local;
    finish(call, request->silent ? VIEW_NULL : request_answer_body(request));
    request_free(request);
}

static void came_home(struct request *request)
{
    struct node_call *call = request->asker;
    assert(request->home == call->shard);
    call->local = request;
    call->task.run = finish_local;
    shard_defer(call->shard, &call->task);
}

static bool run_here(struct node_call *call)
{
    const struct inside_request inside = {.api_key = call->api_key,
                                          .api_version = call->api_version,
                                          .body = buffer_view(&call->body),
                                          .sender = call->sender,
                                          .came_home = came_home,
                                          .asker = call};
    return request_run_inside(call->shard, &inside);
}

static void start(struct shard_task *task)
{
    struct node_call *call = container_of(task, struct node_call, task);
    bool is_started = false;
    if (call->node == call->shard->broker->node_id) {
        is_started = run_here(call);
    } else if (call->node >= 0 && call->shard->peers != NULL) {
        send_to_peer(call);
        is_started = true;
    }
    buffer_free(&call->body);
    if (!is_started) {
        finish(call, VIEW_NULL);
    }
}

void node_call(struct shard *shard, struct node_call *call, const void *message)
{
    assert(call->done != NULL && call->timeout_ms > 0);
    call->shard = shard;
    call->body = (struct buffer){0};
    message_encode_valid(api_find(call->api_key)->request, call->api_version, message, &call->body);
    call->task = (struct shard_task){.run = start};
    shard_defer(shard, &call->task);
}

void node_call_produce(struct shard *shard, struct node_call *call, const struct topic_image *topic,
                       int32_t partition, struct view batch)
{
    struct produce_request_partition_produce_data part = {partition, {batch}};
    struct produce_request_topic_produce_data data = {topic->name, topic->id, &part, 1};
    const struct produce_request request = {.acks = -1,
                                            .timeout_ms = (int32_t)call->timeout_ms,
                                            .topic_data = &data,
                                            .topic_data_count = 1};
    call->node = node_call_leader(shard, topic, partition);
    call->api_key = API_PRODUCE;
    node_call(shard, call, &request);
}

struct produced_batch node_call_produced(const struct produce_response *response)
{
    if (response == NULL || response->responses_count != 1 ||
        response->responses->partition_responses_count != 1) {
        return (struct produced_batch){KAFKA_NETWORK_EXCEPTION, -1};
    }
    return (struct produced_batch){response->responses->partition_responses->error_code,
                                   response->responses->partition_responses->base_offset};
}
