/* Exchanges the node's simulated disk. */
#include "tests/sim/cluster/losses/absent_disk.h"

#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_file.h"

enum { MAX_ABSENCE_MS = 6000 };

/* The models cannot take records back that they have given up. */
static void bring_back(void *context, uint64_t earlier_losses)
{
    struct sim_node *node = context;
    if (!faults_are_active() || lost_records_count() > earlier_losses) {
        return;
    }
    if (!limits_allow_older_metadata(node)) {
        world_after(world_random(MAX_ABSENCE_MS / 4) * MS_NS, bring_back, node, earlier_losses);
        return;
    }
    faults_restart(node);
    world_say("node %d: its disk is back", node->id);
    sim_disk_free(node->disk);
    node->disk = node->absent_disk;
    node->absent_disk = NULL;
    node_mend_disk(node);
    check_losses_disk_back(node->id);
    copies_bring_back(node);
    limits_note_older_metadata(node);
}

void absent_disk_inject(struct sim_node *node)
{
    if (node->broker == NULL || node->absent_disk != NULL || !limits_allow_lost_metadata(node)) {
        return;
    }
    faults_restart(node);
    world_say("node %d: its disk is absent", node->id);
    copies_put_aside(node);
    node->absent_disk = node->disk;
    node->disk = sim_disk_new(0);
    node_lose_disk(node);
    world_after(world_random(MAX_ABSENCE_MS) * MS_NS, bring_back, node, lost_records_count());
}
