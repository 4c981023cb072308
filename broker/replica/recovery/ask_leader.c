/* Encodes and decodes PeerConfirm for its senders. */
#include "broker/replica/recovery/ask_leader.h"

#include <assert.h>

#include "base/arena.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/replica/core/group.h"
#include "messages/api_keys.h"
#include "protocol/codec.h"

enum { RESPONSE_BYTES = 4096 };

int32_t group_other_leader(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    int32_t leader = directory_get(broker->directory, group->id).leader;
    return leader >= 0 && leader != broker->node_id && peers_is_alive(broker, leader) ? leader : -1;
}

void ask_leader(const struct group *group, struct peer_call *call)
{
    const struct peer_confirm_request request = {.group = (int64_t)group->id};
    struct buffer body = {0};
    enum status status =
        message_encode_to(&peer_confirm_request_type, call->api_version, &request, &body);
    assert(status == STATUS_OK);
    (void)status;
    call->api_key = API_PEER_CONFIRM;
    call->is_metadata = group->id == METADATA_GROUP_ID;
    peers_call(group->shard, call, buffer_view(&body));
    buffer_free(&body);
}

bool ask_leader_response(const struct peer_call *call, enum status status, struct slice body,
                         struct peer_confirm_response *response)
{
    struct arena arena;
    *response = (struct peer_confirm_response){0};
    arena_init(&arena, RESPONSE_BYTES);
    if (status == STATUS_OK) {
        status = message_decode_whole(&peer_confirm_response_type, call->api_version,
                                      slice_view(body), &arena, response);
    }
    arena_free(&arena);
    return status == STATUS_OK;
}
