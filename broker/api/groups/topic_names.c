/* An announcement often precedes its metadata by a moment, so a client's request waits before it
 * fails. Nodes repeat their own requests. */
#include "broker/api/groups/topic_names.h"

#include "broker/api/leader_wait.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/peers.h"
#include "broker/quorum/lag/metadata_barrier.h"

static bool has_stale_names(struct request *request)
{
    request->has_stale_names = metadata_lacks_announced_group(request->home);
    return request->has_stale_names;
}

void topic_names_await(struct request *request, void (*handle)(struct request *request))
{
    if (!has_stale_names(request) || request->connection == NULL) {
        handle(request);
        return;
    }
    struct leader_wait *wait = request_take(request, 1, sizeof *wait);
    *wait = (struct leader_wait){.request = request, .lacks_leader = has_stale_names, .go = handle};
    leader_wait_begin(wait);
}

/* Another node would have stopped leading the topic at its deletion. */
bool topic_names_doubt(const struct request *request, const struct topic_image *topic)
{
    if (request == NULL || !request->has_stale_names) {
        return false;
    }
    const struct broker *broker = request->home->broker;
    for (uint32_t i = 0; topic != NULL && i < topic->group_count; i++) {
        int32_t leader = directory_announced_leader(broker->directory, topic->groups[i].id);
        if (leader >= 0 && leader != broker->node_id && peers_is_alive(broker, leader)) {
            return false;
        }
    }
    return true;
}
