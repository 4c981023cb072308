/* The latest committed membership and the latest assignment of each partition group, from whichever
 * node had them first. No node's own view decides, so a stale leader excuses nothing. */
#include "tests/sim/cluster/checks/check_removals.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "base/memory.h"
#include "broker/replica/core/shard_replicas.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

struct known_group {
    UT_hash_handle hh;
    uint64_t id;
    uint64_t unclean_term; /* of the membership, which orders before its index */
    uint64_t term;         /* so does this, because a sole replica may lose entries */
    uint64_t index;
    int32_t move_epoch; /* of the assignment */
    bool is_settled;
    bool is_voter[NODES_MAX + 1];
    bool is_assigned[NODES_MAX + 1];
};

static struct known_group *known_groups;

static struct known_group *find(uint64_t id)
{
    struct known_group *known = NULL;
    HASH_FIND(hh, known_groups, &id, sizeof id, known);
    return known;
}

void check_removals_assigned(const struct group *group)
{
    const struct partition_group *place = group_place(group);
    if (place == NULL) {
        return;
    }
    struct known_group *known = find(group->id);
    if (known == NULL) {
        known = memory_new_zero(1, sizeof *known);
        known->id = group->id;
        HASH_ADD(hh, known_groups, id, sizeof known->id, known);
        for (int node = 1; node <= cluster.count; node++) {
            known->is_voter[node] = partition_group_was_on(place, node);
        }
    }
    bool is_settled = !partition_group_moves(place);
    if (place->move_epoch > known->move_epoch ||
        (place->move_epoch == known->move_epoch && is_settled && !known->is_settled)) {
        known->move_epoch = place->move_epoch;
        known->is_settled = is_settled;
        for (int node = 1; node <= cluster.count; node++) {
            known->is_assigned[node] = partition_group_has(place, node);
        }
    }
}

void check_removals_applied(const struct group *group, uint64_t term)
{
    struct known_group *known = find(group->id);
    uint64_t unclean_term = raft_log_unclean_term(group->raft, term);
    if (known == NULL || unclean_term < known->unclean_term) {
        return;
    }
    if (unclean_term == known->unclean_term &&
        (term < known->term || (term == known->term && group->members.index <= known->index))) {
        return;
    }
    known->term = term;
    known->unclean_term = unclean_term;
    known->index = group->members.index;
    memset(known->is_voter, 0, sizeof known->is_voter);
    known->is_voter[node_current()->id] = group->members.count == 0;
    for (uint32_t i = 0; i < group->members.count; i++) {
        const struct raft_member *member = &group->members.items[i];
        known->is_voter[member->id] = member->flags != RAFT_LEARNER;
        world_require(known->move_epoch == 0 || !known->is_settled ||
                          known->is_assigned[member->id],
                      "group %" PRIu64 ": entry %" PRIu64 " has node %d as a member after the end "
                      "of reassignment %d, which does not assign it",
                      group->id, known->index, member->id, known->move_epoch);
    }
}

void check_removals_deleted(uint64_t group)
{
    const struct known_group *known = find(group);
    int32_t node = node_current()->id;
    world_require(known == NULL || !known->is_voter[node],
                  "group %" PRIu64 ": node %d deletes its replica, but is a voter of the committed "
                  "membership of entry %" PRIu64,
                  group, node, known->index);
}

void check_removals_forget(void)
{
    struct known_group *known = known_groups;
    HASH_CLEAR(hh, known_groups);
    while (known != NULL) {
        struct known_group *next = known->hh.next;
        free(known);
        known = next;
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_group_removal_begin(struct group *group);
void __wrap_group_removal_begin(struct group *group);

/* A deleted topic needs no replica, and a directory move has made a copy. */
void __wrap_group_removal_begin(struct group *group)
{
    if (metadata_topic_by_id(group->shard->metadata, group->topic->id) != NULL &&
        !disk_waits_is_held(group->shard->replicas, group->id)) {
        check_removals_deleted(group->id);
    }
    copies_remove(group->id, disk_waits_is_held(group->shard->replicas, group->id));
    __real_group_removal_begin(group);
}
/* NOLINTEND(bugprone-reserved-identifier) */
