/* A transfer pauses writes, and its target may give the leadership back, as when it cannot read its
 * log. So each further transfer of a partition group waits twice as long. */
#include "broker/replica/leadership/preference.h"

#include "base/log.h"
#include "broker/metadata/leader_rank.h"
#include "broker/node.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/status.h"
#include "messages/errors.h"

enum { MAX_VISITS = 4096, BACKOFF_MS = 500, MAX_DOUBLINGS = 9, FORGET_MS = 10 * 60 * 1000 };

int32_t preference_rank(const struct group *group, int32_t node)
{
    return group->topic != NULL ? leader_rank(group->shard->metadata->cluster, group->topic, node)
                                : 0;
}

void preference_note(struct group *group)
{
    const struct cluster_image *cluster = group->shard->metadata->cluster;
    const struct topic_image *topic = group->topic;
    struct preferences *all = &group->shard->replicas->preferences;
    struct group_preference *own = &group->preference;
    all->is_used |= topic != NULL &&
                    leader_racks(topic->overrides, topic->override_count, VIEW_EMPTY).length > 0;
    const struct partition_group *place = all->is_used ? group_place(group) : NULL;
    uint32_t ranks = 0;
    for (int32_t i = 0; place != NULL && i < place->replica_count; i++) {
        ranks = ranks * 31 + (uint32_t)preference_rank(group, place->replicas[i]);
    }
    own->transfers = ranks == own->ranks ? own->transfers : 0;
    own->ranks = ranks;
    bool is_unmet = group->leads && place != NULL &&
                    (preference_rank(group, raft_id(group->raft)) > 0 ||
                     leader_unknown_rack(cluster, topic).data != NULL);
    if (is_unmet && !list_contains(&own->link)) {
        list_push_back(&all->unmet, &own->link);
        all->unmet_count++;
    } else if (!is_unmet && list_contains(&own->link)) {
        list_remove(&own->link);
        all->unmet_count--;
    }
}

void preference_cluster_changed(struct replicas *replicas)
{
    const struct cluster_image *cluster = replicas->shard->metadata->cluster;
    replicas->preferences.is_used |= cluster->has_demoted || cluster->leader_racks.length > 0;
    replicas->preferences.is_stale = replicas->preferences.is_used;
}

/* The first follower of the lowest rank below `limit` that can lead now. */
static int32_t best_follower(const struct group *group, int32_t limit)
{
    const struct partition_group *place = group_place(group);
    int32_t best = RAFT_NO_NODE;
    for (int32_t i = 0; place != NULL && i < place->replica_count; i++) {
        int32_t node = place->replicas[i];
        if (node == raft_id(group->raft) || group_member_flags(group, node) != RAFT_VOTER ||
            !group_is_near(group, node) || !leadership_is_eligible(group, node)) {
            continue;
        }
        int32_t rank = preference_rank(group, node) +
                       (leadership_may_return(group, node) ? 0 : LEADER_RANK_FLAPPING);
        if (rank < limit) {
            best = node;
            limit = rank;
        }
    }
    return best;
}

int32_t preference_successor(const struct group *group)
{
    return group->preference.ranks != 0 ? best_follower(group, INT32_MAX) : RAFT_NO_NODE;
}

static bool transfer(struct group *group, uint64_t now_ms)
{
    struct group_preference *own = &group->preference;
    uint64_t waited_ms = now_ms - own->transfer_ms;
    own->transfers = waited_ms < FORGET_MS ? own->transfers : 0;
    if (own->transfers > 0 && waited_ms < (uint64_t)BACKOFF_MS << own->transfers) {
        return false;
    }
    int32_t node = best_follower(group, preference_rank(group, raft_id(group->raft)));
    if (node == RAFT_NO_NODE) {
        return false;
    }
    own->transfers += own->transfers < MAX_DOUBLINGS;
    own->transfer_ms = now_ms;
    return group_hand_to(group, node) == KAFKA_NONE;
}

static void note_in_pass(struct replicas *replicas, struct group *group)
{
    (void)replicas;
    preference_note(group);
}

void preference_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct preferences *all = &replicas->preferences;
    int transfers = 0;
    if (atomic_load(&replicas->shard->broker->stopping) || replicas_metadata_lags(replicas)) {
        return;
    }
    if (all->is_stale && !group_pass_is_running(replicas, PASS_PREFERENCE)) {
        all->is_stale = false;
        group_pass_start(replicas, PASS_PREFERENCE, note_in_pass, NULL);
    }
    for (uint64_t i = 0;
         i < all->unmet_count && i < MAX_VISITS && transfers < LEADERSHIP_MAX_TRANSFERS; i++) {
        struct list_link *link = list_pop_front(&all->unmet);
        list_push_back(&all->unmet, link);
        transfers += transfer(container_of(link, struct group, preference.link), now_ms);
    }
    if (transfers > 0) {
        log_info("replica",
                 "Transferring the leadership of %d partition groups to a preferred rack, or away "
                 "from a demoted broker.",
                 transfers);
    }
}

struct group_count replicas_unmet_preferences(const struct replicas *replicas)
{
    struct list_link *link = list_first(&replicas->preferences.unmet);
    return (struct group_count){replicas->preferences.unmet_count,
                                link != NULL ? container_of(link, struct group, preference.link)
                                             : NULL};
}
