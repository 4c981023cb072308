/* Compares the replicas' logs as their votes would, and then as an unclean election must. */
#include "broker/api/grants/survivor.h"

#include "messages/errors.h"
#include "raft/raft.h"

static uint64_t sum_of_offsets(const struct surveyed_replica *replica)
{
    uint64_t sum = 0;
    for (int32_t i = 0; i < replica->state.end_offsets_count; i++) {
        sum += (uint64_t)replica->state.end_offsets[i];
    }
    return sum;
}

/* A recovering replica copies one partition at a time, so its latest term does not speak for
 * several. It only shows on which side of the last unclean election the replica is. */
static bool is_better(const struct surveyed_group *group, const struct surveyed_replica *one,
                      const struct surveyed_replica *other)
{
    if (other == NULL) {
        return true;
    }
    int64_t unclean_term = group->place->grant.unclean_term;
    bool terms_count =
        (one->state.can_vote && other->state.can_vote) || one->state.end_offsets_count == 1 ||
        (one->state.last_term < unclean_term) != (other->state.last_term < unclean_term);
    if (terms_count && one->state.last_term != other->state.last_term) {
        return one->state.last_term > other->state.last_term;
    }
    return sum_of_offsets(one) != sum_of_offsets(other)
               ? sum_of_offsets(one) > sum_of_offsets(other)
               : one->state.last_index > other->state.last_index;
}

static bool may_campaign(const struct surveyed_replica *replica)
{
    bool is_voter = false;
    for (int32_t i = 0; i < replica->state.members_count; i++) {
        is_voter |= replica->state.members[i].node_id == replica->node &&
                    (replica->state.members[i].flags & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0;
    }
    return is_voter && replica->state.can_vote;
}

/* A sole voter that may lack its tail needs its learners too. */
static bool asks_learners(const struct peer_survey_response_replica *state)
{
    int32_t voters = 0;
    for (int32_t i = 0; i < state->members_count; i++) {
        voters += (state->members[i].flags & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0;
    }
    return state->lost_tail && voters == 1;
}

/* A replica with a newer log denies its vote, even if that log has made it a learner. */
static bool has_majority(const struct surveyed_group *group,
                         const struct surveyed_replica *candidate, int8_t flag)
{
    const struct peer_survey_response_replica *state = &candidate->state;
    int32_t voters = 0;
    int32_t present = 0;
    int32_t intact = 0;
    for (int32_t i = 0; i < state->members_count; i++) {
        bool is_voter = (state->members[i].flags & flag) != 0 || asks_learners(state);
        voters += is_voter;
        for (int32_t k = 0; is_voter && k < group->place->replica_count; k++) {
            const struct surveyed_replica *replica = &group->replicas[k];
            bool votes = replica->node == state->members[i].node_id && replica->state.can_vote &&
                         !is_better(group, replica, candidate);
            present += votes;
            intact += votes && !replica->state.lost_tail;
        }
    }
    return present == voters || (present > voters / 2 && 2 * intact >= voters);
}

void survivor_choose(struct surveyed_group *group)
{
    const struct surveyed_replica *best = NULL;
    const struct surveyed_replica *voter = NULL;
    for (int32_t i = 0; i < group->place->replica_count; i++) {
        const struct surveyed_replica *replica = &group->replicas[i];
        if (replica->state.error_code == KAFKA_NONE) {
            best = is_better(group, replica, best) ? replica : best;
            voter = may_campaign(replica) && is_better(group, replica, voter) ? replica : voter;
        } else if (replica->is_reachable &&
                   replica->state.error_code != KAFKA_KAFKA_STORAGE_ERROR) {
            group->obstacle = "A replica's broker is starting or does not respond. Try again.";
            return;
        }
    }
    group->has_majority = voter != NULL && has_majority(group, voter, RAFT_VOTER) &&
                          has_majority(group, voter, RAFT_OLD_VOTER);
    if (group->has_majority) {
        group->obstacle = "A majority of the replicas is up, and has yet to elect a leader.";
    } else if (best == NULL) {
        group->obstacle =
            "No replica is online. Start one of its brokers, even with an empty disk.";
    } else {
        group->survivor = best;
    }
}
