/* Preconditions of a replica's recovery, whose violation loses data only after further faults. The
 * linker wraps the functions. */
#include <inttypes.h>

#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "raft/members.h"
#include "tests/sim/cluster/journals.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/world.h"

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker's names */
void __real_install_take(struct group *group, struct install_order *order);
void __wrap_install_take(struct group *group, struct install_order *order);

void __wrap_install_take(struct group *group, struct install_order *order)
{
    bool must_wait = !claims_is_held(&group->claims, CLAIM_CATCH_UP) && placing_exists(group, 0);
    __real_install_take(group, order);
    world_require(!must_wait || !claims_is_held(&group->claims, CLAIM_CATCH_UP),
                  "group %" PRIu64 ": node %d starts a catch-up over placed batches", group->id,
                  node_current()->id);
}

void __real_held_batches_apply(struct group *group, const struct raft_entry *entry);
void __wrap_held_batches_apply(struct group *group, const struct raft_entry *entry);

/* Every entry passes here just before it is applied. */
void __wrap_held_batches_apply(struct group *group, const struct raft_entry *entry)
{
    world_require(group->placing.truncations == 0 || entry->index < group->placing.truncated_from,
                  "group %" PRIu64 ": node %d applies an entry before the truncation is durable",
                  group->id, node_current()->id);
    __real_held_batches_apply(group, entry);
}

/* With the quorum's first voters, a node that began as the only one would lead alone. */
static void check_latest_voters(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    for (int i = 0; broker->changes_voters && i < broker->voter_count; i++) {
        int32_t id = broker->voters[i].node_id;
        bool is_member = raft_members_flags(group->members.items, group->members.count, id) != 0 ||
                         (group->members.count == 0 && id == broker->node_id);
        world_require(is_member, "node %d recovers the metadata without voter %d", broker->node_id,
                      id);
    }
}

void __real_group_loss_begin(struct group *group, const struct group_start *start,
                             const struct checkpoint *checkpoint, const struct journal_boot *boot,
                             bool checkpoint_is_lost);
void __wrap_group_loss_begin(struct group *group, const struct group_start *start,
                             const struct checkpoint *checkpoint, const struct journal_boot *boot,
                             bool checkpoint_is_lost);

/* Group ids only rise, so a group below one that an earlier process opened is not new. */
void __wrap_group_loss_begin(struct group *group, const struct group_start *start,
                             const struct checkpoint *checkpoint, const struct journal_boot *boot,
                             bool checkpoint_is_lost)
{
    struct sim_node *node = node_current();
    if (node->opened.life != node->life) {
        node->opened.life = node->life;
        node->opened.earlier_max_id = node->opened.max_id;
    }
    bool is_old = group->topic != NULL && group->id <= node->opened.earlier_max_id;
    world_require(!is_old || start->existed || group->shard->replicas->has_image,
                  "group %" PRIu64 ": node %d starts with it as a new one", group->id, node->id);
    if (group->id > node->opened.max_id) {
        node->opened.max_id = group->id;
    }
    if (group->id == METADATA_GROUP_ID && checkpoint_is_lost && !start->is_discarded) {
        check_latest_voters(group);
    }
    journals_check_open(group);
    __real_group_loss_begin(group, start, checkpoint, boot, checkpoint_is_lost);
}
/* NOLINTEND(bugprone-reserved-identifier) */
