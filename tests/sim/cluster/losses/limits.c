/* A node's marks of lost data end when it is seen to have caught up. */
#include "tests/sim/cluster/losses/limits.h"

#include "broker/quorum/metadata_state.h"
#include "broker/replica/core/shard_replicas.h"
#include "tests/sim/cluster/caching/caching.h"
#include "tests/sim/cluster/choices.h"
#include "tests/sim/cluster/dirs.h"
#include "tests/sim/cluster/losses/copies.h"
#include "tests/sim/cluster/node.h"
#include "tests/sim/cluster/settings.h"
#include "tests/sim/cluster/voters.h"

static bool has_opened_all(const struct broker *broker)
{
    bool has_opened = broker != NULL && broker->metadata != NULL && broker->metadata->announced;
    for (int i = 0; has_opened && i < broker->shard_count; i++) {
        has_opened = broker->shards[i].replicas->has_image;
    }
    return has_opened;
}

static const struct group *metadata_of(const struct sim_node *node)
{
    return replicas_group(node->broker->shards[0].replicas, METADATA_GROUP_ID);
}

static bool has_metadata(struct sim_node *node)
{
    if (node->lost_metadata && has_opened_all(node->broker)) {
        const struct group *group = metadata_of(node);
        node->lost_metadata = !group_is_online(group) || group->recovery.loss != NULL ||
                              group->recovery.is_rejoining ||
                              raft_durable_index(group->raft) < node->metadata_to_regain;
    }
    return !node->lost_metadata;
}

bool limits_allow_older_metadata(const struct sim_node *node)
{
    bool allows = limits_allow_lost_metadata(node) && has_opened_all(node->broker);
    for (struct sim_node *other = cluster.nodes; other < cluster.nodes + cluster.count; other++) {
        allows = allows &&
                 (!settings_may_vote(node->id) || !settings_may_vote(other->id) ||
                  (has_opened_all(other->broker) && raft_commit_index(metadata_of(other)->raft) >=
                                                        raft_last_index(metadata_of(node)->raft)));
    }
    return allows;
}

void limits_note_older_metadata(struct sim_node *node)
{
    node->lost_disk = node->lost_metadata = true;
    node->metadata_to_regain = copies_metadata_commit();
}

static bool are_all_online(const struct broker *broker)
{
    bool are_online = has_opened_all(broker) && atomic_load(&broker->groups_catching_up) == 0;
    for (int i = 0; are_online && i < broker->shard_count; i++) {
        const struct group *group = broker->shards[i].replicas->groups;
        for (; group != NULL; group = group->by_id.next) {
            are_online = are_online && group_is_online(group);
        }
    }
    return are_online;
}

static bool is_whole(struct sim_node *node)
{
    const struct broker *broker = node->broker;
    if (node->has_flipped_bits || caching_lacks_tail(node) || node->hung_dirs >> 1 != 0 ||
        (broker != NULL && dirs_has_offline(node))) {
        return false;
    }
    if (node->lost_disk && broker != NULL && are_all_online(broker) &&
        !log_dir_is_incomplete(broker->log_dir)) {
        node->lost_disk = node->needs_repair = false;
        node->has_had_loss = true;
    }
    return has_metadata(node) && !node->lost_disk;
}

bool limits_allow_lost_copy(void)
{
    bool allows = true;
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        allows = allows && (is_whole(node) || !(node->has_flipped_bits || node->needs_repair));
    }
    return allows;
}

bool limits_allow_lost_checkpoint(void)
{
    return limits_allow_lost_copy() && (!caching_is_enabled || limits_have_three_copies());
}

bool limits_allow_lost_metadata(const struct sim_node *node)
{
    bool allows = voters_may_lose_disk();
    for (struct sim_node *other = cluster.nodes; other < cluster.nodes + cluster.count; other++) {
        allows = allows && (other == node || !settings_may_vote(other->id) || has_metadata(other));
    }
    return limits_allow_lost_copy() && (allows || !settings_may_vote(node->id));
}

bool limits_allow_corruption(void)
{
    bool allows = voters_may_lose_disk();
    for (struct sim_node *node = cluster.nodes; node < cluster.nodes + cluster.count; node++) {
        allows = allows && is_whole(node);
    }
    return allows;
}

bool limits_have_three_copies(void)
{
    return chosen(CHOICE_REPLICAS) == 3 && !chosen(CHOICE_MIXED_REPLICAS);
}
