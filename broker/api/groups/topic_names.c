/* An announcement often precedes its metadata by a moment, so a client's request waits before it
 * fails. Nodes repeat their own requests. */
#include "broker/api/groups/topic_names.h"

#include "broker/api/leader_wait.h"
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
