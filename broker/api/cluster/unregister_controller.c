/* UnregisterController. Controllers do not register in the metadata log: a node knows the voters,
 * and the other controllers that have connected to it. The request makes the node forget such a
 * controller if it is down. On the active controller, that removes the learner at once. */
#include <assert.h>

#include "broker/api/handlers.h"
#include "broker/config/listeners.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/cluster_image.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/liveness.h"
#include "broker/peer/peers.h"
#include "broker/quorum/cluster.h"
#include "broker/request/request.h"
#include "messages/errors.h"
#include "messages/unregister_controller.h"

static bool is_active_controller(const struct broker *broker, int32_t id)
{
    assert(id >= 0);
    return id == (broker->in_cluster ? directory_get(broker->directory, METADATA_GROUP_ID).leader
                                     : broker->node_id);
}

static bool is_voter(const struct shard *shard, int32_t id)
{
    int count = 0;
    const struct quorum_voter *voters = cluster_voters(shard, &count);
    assert(count == 0 || voters != NULL);
    return quorum_voter_find(voters, count, id) != NULL;
}

/* Whether the controller was known. RemoveRaftVoter already forgets a voter that is down, and tools
 * unregister it next, so the voter that was removed last counts as known. */
static bool forget(struct shard *shard, int32_t id)
{
    struct broker *broker = shard->broker;
    assert(id >= 0);
    if (!broker->in_cluster) {
        return false;
    }
    bool has_connected = !uuid_is_zero(liveness_controller(broker->liveness, id));
    if (has_connected && !peers_is_alive(broker, id)) {
        liveness_forget_controller(broker->liveness, id);
    }
    return has_connected || id == shard->metadata->cluster->removed_voter;
}

void unregister_controller_handle(struct request *request)
{
    const struct unregister_controller_request *message = request->message;
    struct unregister_controller_response response = {.error_code = KAFKA_INVALID_REQUEST};
    assert(message != NULL);
    int32_t id = message->controller_id;
    if (id >= 0 && is_active_controller(request->home->broker, id)) {
        response.error_message =
            VIEW_LITERAL("Controller cannot unregister itself while it is active.");
    } else if (id >= 0 && is_voter(request->home, id)) {
        response.error_message = arena_format(
            &request->arena, "Controller %d is a voter. Remove it from the quorum first.", id);
    } else if (id >= 0 && forget(request->home, id)) {
        response.error_code = KAFKA_NONE;
    } else {
        response.error_code = KAFKA_CONTROLLER_ID_NOT_REGISTERED;
        response.error_message =
            arena_format(&request->arena, "Controller ID %d is not currently registered.", id);
    }
    request_answer(request, request->home, &response);
}
