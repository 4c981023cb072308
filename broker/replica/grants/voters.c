/* All changes here are ordinary ones, by joint consensus. */
#include "broker/replica/grants/voters.h"

#include "broker/replica/core/in_sync.h"
#include "broker/replica/reassignment/group_move.h"

static bool is_stopping(const struct replicas *replicas, int32_t node)
{
    const struct cluster_broker *broker =
        cluster_image_find(replicas->shard->metadata->cluster, node);
    return broker != NULL && broker->is_stopping;
}

/* The other voter, if this replica is one of two that may continue alone. */
static int32_t partner_of(const struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    int32_t partner = RAFT_NO_NODE;
    int others = 0;
    bool votes = false;
    for (size_t i = 0; i < count; i++) {
        if (members[i].id == raft_id(group->raft)) {
            votes = members[i].flags != RAFT_LEARNER;
        } else if (members[i].flags != RAFT_LEARNER) {
            partner = members[i].id;
            others++;
        }
    }
    bool has_failover = group->topic != NULL && group->shard->metadata->cluster->has_pair_failover;
    return has_failover && votes && others == 1 ? partner : RAFT_NO_NODE;
}

static void set_role(struct group *group, int32_t node, uint8_t flags)
{
    struct raft_member members[RAFT_MEMBERS_MAX];
    size_t count;
    const struct raft_member *current = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        members[i] = current[i].id == node ? (struct raft_member){node, flags} : current[i];
    }
    group_step(group, &(struct raft_event){RAFT_EVENT_CHANGE_MEMBERS, .change = {members, count}});
}

/* The ISR shrinks first, so that min.insync.replicas rejects what would commit with one copy. */
static bool demote(struct group *group)
{
    const struct replicas *replicas = group->shard->replicas;
    int32_t partner = partner_of(group);
    if (partner == RAFT_NO_NODE || !is_stopping(replicas, partner) ||
        is_stopping(replicas, raft_id(group->raft))) {
        return false;
    }
    in_sync_remove(group, partner, "a follower is stopping");
    set_role(group, partner, RAFT_LEARNER);
    return true;
}

/* A learner whose disk hangs still responds, and in a quiet partition it is not far behind. */
bool voters_admit(const struct group *group, int32_t node)
{
    struct raft_peer_info peer;
    return group_is_near(group, node) &&
           (!raft_peer_info(group->raft, node, &peer) || peer.flags != RAFT_LEARNER ||
            (peer.match_index >= raft_members_index(group->raft) &&
             !is_stopping(group->shard->replicas, node)));
}

static bool promote(struct group *group, const struct partition_group *place)
{
    int32_t count;
    const int32_t *replicas = partition_group_original(place, &count);
    for (int32_t i = 0; i < count; i++) {
        if (group_member_flags(group, replicas[i]) == RAFT_LEARNER &&
            voters_admit(group, replicas[i])) {
            set_role(group, replicas[i], RAFT_VOTER);
            return true;
        }
    }
    return false;
}

/* The survivor of an unclean election may have been in a catch-up, with logs that are ahead of its
 * Raft log. Once a checkpoint covers the election, followers can only copy those logs. */
static bool awaits_checkpoint(struct group *group, const struct partition_group *place)
{
    bool waits = place->grant.unclean_term > 0 && !group_is_replicated(group) &&
                 group->checkpoint.marked_index < raft_members_index(group->raft);
    if (waits && !group->checkpoint.is_running) {
        group_checkpoint(group);
    }
    return waits;
}

bool voters_adjust(struct group *group, const struct partition_group *place)
{
    return awaits_checkpoint(group, place) || demote(group) || promote(group, place);
}

bool voters_may_be_outdated(const struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        const struct cluster_broker *other =
            cluster_image_find(group->shard->metadata->cluster, members[i].id);
        if (other != NULL && other->id != raft_id(group->raft) && !other->is_fenced) {
            return true;
        }
    }
    return false;
}

void voters_excuse_removed(struct group *group)
{
    struct raft *raft = group->raft;
    const struct partition_group *place = group_place(group);
    size_t count;
    const struct raft_member *members = raft_members(raft, &count);
    for (size_t i = 0; place != NULL && i < count && raft_role(raft) == RAFT_PRE_CANDIDATE &&
                       raft_asks_learners(raft);
         i++) {
        if (!partition_group_has(place, members[i].id)) {
            const struct raft_message request = {.kind = RAFT_PRE_VOTE,
                                                 .from = raft_id(raft),
                                                 .to = members[i].id,
                                                 .term = raft_term(raft) + 1};
            const struct raft_message reply = raft_abstention(&request);
            group_step(group, &(struct raft_event){.kind = RAFT_EVENT_MESSAGE, .message = &reply});
        }
    }
}

void voters_demote_stopping(struct replicas *replicas)
{
    bool has_stopping = false;
    for (int32_t i = 0; i < replicas->shard->metadata->cluster->broker_count; i++) {
        const struct cluster_broker *broker = &replicas->shard->metadata->cluster->brokers[i];
        has_stopping = has_stopping || broker->is_stopping;
    }
    for (struct group *group = replicas->groups; has_stopping && group != NULL;
         group = group->by_id.next) {
        if (group->leads && is_stopping(replicas, partner_of(group))) {
            group_move_note(group);
        }
    }
}

bool voters_await_demotion(const struct replicas *replicas)
{
    for (const struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        int32_t partner = partner_of(group);
        if (partner != RAFT_NO_NODE && raft_leader(group->raft) == partner &&
            is_stopping(replicas, raft_id(group->raft)) && !is_stopping(replicas, partner)) {
            return true;
        }
    }
    return false;
}
