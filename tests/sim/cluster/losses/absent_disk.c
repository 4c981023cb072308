/* Exchanges the node's simulated disk. */
#include "tests/sim/cluster/losses/absent_disk.h"

#include <string.h>

#include "base/memory.h"
#include "tests/sim/cluster/checks/check.h"
#include "tests/sim/cluster/faults.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/losses/limits.h"
#include "tests/sim/cluster/losses/lost_records.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"
#include "tests/sim/sim_disk.h"
#include "tests/sim/sim_file.h"

enum { MAX_ABSENCE_MS = 6000 };

struct sim_disk *absent_disk_copy(const struct sim_disk *from)
{
    struct sim_disk *copy = sim_disk_new(world_random(UINT32_MAX));
    sim_disk_use(copy);
    for (size_t i = 1; i < from->seen.count; i++) { /* the first is the root */
        const struct sim_name *name = &from->seen.names[i];
        struct sim_inode *inode = memory_new_zero(1, sizeof *inode);
        inode->is_directory = name->inode->is_directory;
        sim_image_copy(&inode->seen, &name->inode->seen);
        sim_inode_sync(inode);
        copy->used += inode->seen.size;
        sim_change_note(NULL, name->path, inode);
        sim_tree_add(&copy->seen, name->path, inode);
    }
    sim_changes_store(NULL);
    sim_disk_use(NULL);
    return copy;
}

/* The models cannot take records back that they have given up. */
static void bring_back(void *context, uint64_t earlier_losses)
{
    struct sim_node *node = context;
    if (!faults_are_active() || lost_records_count() > earlier_losses) {
        return;
    }
    if (!limits_allow_older_metadata(node) || (node->is_disk_copied && !node->broker->serving)) {
        world_after(world_random(MAX_ABSENCE_MS / 4) * MS_NS, bring_back, node, earlier_losses);
        return;
    }
    faults_restart(node);
    world_say("node %d: its disk is back", node->id);
    sim_disk_free(node->disk);
    node->disk = node->absent_disk;
    node->absent_disk = NULL;
    node_mend_disk(node);
    memset(node->lost_dirs, 0, sizeof node->lost_dirs);
    check_losses_disk_back(node->id);
    copies_bring_back(node);
    limits_note_older_metadata(node);
}

static void put_aside(struct sim_node *node, bool copies)
{
    if (node->broker == NULL || node->absent_disk != NULL || !limits_allow_lost_metadata(node)) {
        return;
    }
    faults_restart(node);
    world_say("node %d: its disk is %s", node->id, copies ? "copied" : "absent");
    copies_put_aside(node);
    node->is_disk_copied = copies;
    if (copies) {
        node->absent_disk = absent_disk_copy(node->disk);
    } else {
        node->absent_disk = node->disk;
        node->disk = sim_disk_new(0);
        node_lose_disk(node);
    }
    world_after(world_random(MAX_ABSENCE_MS) * MS_NS, bring_back, node, lost_records_count());
}

void absent_disk_inject(struct sim_node *node)
{
    put_aside(node, false);
}

void absent_disk_inject_snapshot(struct sim_node *node)
{
    put_aside(node, true);
}
