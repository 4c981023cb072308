/* Write caching: a crash takes acknowledged data entries from the end of a disk. Each stays on at
 * least one other member's disk, so no committed entry may be lost, however many nodes crash. */
#include "tests/sim/raft/sim.h"

enum { MAX_LOST_ENTRIES = 40 };

bool caching_takes(const struct cluster *cluster, const struct node *node,
                   const struct raft_entry *entry)
{
    size_t count;
    const struct raft_member *members = raft_members(node->raft, &count);
    while (count > 0 && members[count - 1].flags == RAFT_VOTER) {
        count--;
    }
    return cluster->caches && count == 0 && entry->kind == RAFT_ENTRY_DATA &&
           entry->index > raft_members_index(node->raft);
}

static bool is_elsewhere(const struct cluster *cluster, const struct node *node,
                         const struct raft_entry *entry)
{
    size_t count;
    const struct raft_member *members = raft_members(node->raft, &count);
    for (size_t i = 0; i < count; i++) {
        const struct node *other = &cluster->nodes[members[i].id - 1];
        if (other != node && disk_has(&other->disk, entry->index, entry->term)) {
            return true;
        }
    }
    return false;
}

void caching_crash(struct cluster *cluster, struct node *node)
{
    struct disk *disk = &node->disk;
    uint32_t max = rng_below(&cluster->rng, MAX_LOST_ENTRIES);
    uint32_t lost = 0;
    for (; lost < max && lost < disk->count; lost++) {
        const struct record *record = &disk->records[disk->count - 1 - lost];
        if (record->kind != RECORD_ENTRY || !record->is_cached ||
            record->entry.index <= disk->checkpoint.index ||
            !is_elsewhere(cluster, node, &record->entry)) {
            break;
        }
    }
    disk_damage(disk, lost);
    cluster->damages += lost > 0 ? 1 : 0;
    node->tail_nonce++;
}
