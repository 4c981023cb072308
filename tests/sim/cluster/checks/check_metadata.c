/* Metadata goes on whatever a node's data directories do. */
#include <inttypes.h>

#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/dirs/dir_assign.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

/* A round may wait two seconds for leaders, and a reused topic name takes a second round. */
enum { MAX_FROZEN_CHECKS = 6 };

/* The job that a discard or a move has in a failed directory may never end. */
static void check_holds(const struct sim_node *node, const struct replicas *replicas)
{
    for (const struct group_hold *hold = replicas->waits.holds; hold != NULL;
         hold = hold->hh.next) {
        const struct shard_dir *target = hold->dirs[1];
        world_require(!target->is_detached ||
                          dir_assign_find(replicas, hold->id) != hold->dirs[0] ||
                          node->broker->closing,
                      "node %d: group %" PRIu64 " waits for %s, which has failed", node->id,
                      hold->id, target->data->path);
    }
}

void check_metadata_goes_on(struct sim_node *node)
{
    const struct broker *broker = node->broker;
    int64_t delivered = metadata_delivered(broker);
    bool is_frozen = atomic_load(&broker->serving) && !atomic_load(&broker->closing) &&
                     !lateness_holds(node) && delivered == node->metadata.delivered &&
                     delivered < broker->metadata->rounds_end;
    node->metadata.delivered = delivered;
    node->metadata.frozen_checks = is_frozen ? node->metadata.frozen_checks + 1 : 0;
    world_require(node->metadata.frozen_checks <= MAX_FROZEN_CHECKS,
                  "node %d stays at metadata offset %" PRId64 " of %" PRId64, node->id, delivered,
                  broker->metadata->rounds_end);
    for (int i = 0; i < broker->shard_count; i++) {
        check_holds(node, broker->shards[i].replicas);
    }
}
