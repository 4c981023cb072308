/* Without a rollback or lost files, each log has one history, and no node may doubt that. */
#include <string.h>

#include "broker/peer/histories.h"
#include "broker/peer/liveness.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/corruption/bit_flips.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/elector.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/rollback/rollback.h"
#include "tests/sim/cluster/rollback/scenario.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
struct history_claim __real_histories_own_claim(struct histories *histories);
struct history_claim __wrap_histories_own_claim(struct histories *histories);

struct history_claim __wrap_histories_own_claim(struct histories *histories)
{
    struct history_claim claim = __real_histories_own_claim(histories);
    if (claim.first.offset == 0) {
        cluster.first_batch_ms = claim.first.timestamp_ms;
    }
    world_require(claim.last.offset < 0 || claim.last.timestamp_ms >= cluster.first_batch_ms,
                  "the last metadata batch of node %d is older than the first", node_current()->id);
    return claim;
}
/* NOLINTEND(bugprone-reserved-identifier) */

/* A directory that returns during the rebuild of a replica keeps its old copy as a stray one. So
 * does one that has lost its journal, for a log of which it cannot tell the topic. */
static bool has_diverged_copy(const struct sim_node *node)
{
    if (data_dirs_diverged_copies(node->broker->dirs, node->broker->dir_count) == 0) {
        return false;
    }
    bool has_copy = !dirs_are_several() && !node->lost_disk && !node->has_had_loss;
    for (size_t i = 0; i < node->disk->seen.count && !has_copy; i++) {
        const char *path = node->disk->seen.names[i].path;
        has_copy = strstr(path, "/diverged/") != NULL && strstr(path, "/diverged/stray.") == NULL;
    }
    return has_copy;
}

void check_histories(const struct sim_node *node)
{
    bit_flips_check(node);
    if (rollback_has_happened) {
        return;
    }
    world_require(
        scenario.logs_may_differ || elector_has_acted() || copies_may_diverge() ||
            (atomic_load(&node->broker->diverged_groups) == 0 && !has_diverged_copy(node)),
        "node %d takes one of its replicas for diverged", node->id);
    for (int i = 0; i < cluster.count; i++) {
        const struct sim_node *other = &cluster.nodes[i];
        const struct liveness_node *seen = liveness_find(node->broker->liveness, other->id);
        world_require(seen == NULL || !atomic_load(&seen->is_foreign),
                      "node %d takes the metadata log of node %d for another history", node->id,
                      other->id);
    }
}
