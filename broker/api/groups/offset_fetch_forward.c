/* One PeerForward call without retries: the client retries. */
#include "broker/api/groups/offset_fetch_forward.h"

#include <assert.h>

#include "broker/coordinator/group/coordinator.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/peers.h"
#include "broker/request/node_call.h"
#include "messages/peer_controller.h"

enum { FORWARD_TIMEOUT_MS = 2000 };

struct forwarded_fetch {
    struct peer_call call;
    struct request *request;
};

static bool is_not_coordinator(const struct offset_fetch_response *response)
{
    return response->error_code == KAFKA_NOT_COORDINATOR ||
           (response->groups_count == 1 && response->groups[0].error_code == KAFKA_NOT_COORDINATOR);
}

static void respond_retriable(struct request *request)
{
    struct offset_fetch_response response;
    coordinator_refuse(API_OFFSET_FETCH, request->api_version, request->message,
                       KAFKA_COORDINATOR_LOAD_IN_PROGRESS, &request->arena, &response);
    request_answer(request, request->home, &response);
}

static void forwarded(struct peer_call *call, enum status status, struct slice body)
{
    struct request *request = container_of(call, struct forwarded_fetch, call)->request;
    struct peer_forward_response outer;
    struct offset_fetch_response response;
    struct view bytes = slice_view(body);
    if (status == STATUS_OK &&
        message_decode(&peer_forward_response_type, 0, &bytes, &request->arena, &outer) ==
            STATUS_OK &&
        outer.error_code == KAFKA_NONE &&
        message_decode(&offset_fetch_response_type, request->api_version, &outer.body,
                       &request->arena, &response) == STATUS_OK &&
        !is_not_coordinator(&response)) {
        request_answer(request, request->home, &response);
    } else {
        respond_retriable(request);
    }
}

static void forward(struct request *request, int32_t node)
{
    struct forwarded_fetch *fetch = request_take(request, 1, sizeof *fetch);
    struct peer_forward_request outer = {.api_key = request->api_key,
                                         .api_version = request->api_version,
                                         .client_id = request->client_id,
                                         .body = request->body};
    fetch->request = request;
    fetch->call =
        (struct peer_call){.node = node, .timeout_ms = FORWARD_TIMEOUT_MS, .done = forwarded};
    node_forward(request->home, &fetch->call, &request->sender, &outer);
}

void offset_fetch_respond(struct request *request, const struct offset_fetch_response *local,
                          uint64_t partition_group)
{
    const struct broker *broker = request->home->broker;
    const struct connection *connection = request->connection;
    assert(request->api_key == API_OFFSET_FETCH);
    if (connection == NULL || connection->closed || !is_not_coordinator(local) ||
        connection->synced_partition_group != partition_group) {
        request_answer(request, request->home, local);
        return;
    }
    int32_t leader = directory_get(broker->directory, partition_group).leader;
    if (leader != broker->node_id && peers_is_alive(broker, leader)) {
        forward(request, leader);
    } else {
        respond_retriable(request);
    }
}
