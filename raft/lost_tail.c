/* A replica that acknowledged entries before their sync, and then stopped uncleanly, may lack them.
 * Unlike a recovering replica, it still has its votes and a valid prefix of its log.
 *
 * Its vote proves nothing about that tail (quorum.c) until it has all that its leader had at some
 * time after the restart. The leader echoes a nonce to show that a heartbeat is that recent. See
 * docs/internals/raft.md, "Lost tails". */
#include "raft/state.h"

bool raft_may_lack_tail(const struct raft *raft)
{
    return raft->tail_nonce != 0;
}

/* The lost tail may have made them voters. */
bool raft_asks_learners(const struct raft *raft)
{
    return raft->tail_nonce != 0 && raft->active.count > 1 && raft_is_sole_voter(raft);
}

bool raft_election_may_have_lost(const struct raft *raft)
{
    return raft->role == RAFT_LEADER && raft->may_have_lost;
}

void raft_record_loss(struct raft *raft)
{
    if (raft_election_may_have_lost(raft)) {
        raft->may_have_lost = false;
        raft->tail_nonce = 0;
    }
}

void raft_tail_echo(const struct raft *raft, const struct raft_peer *peer,
                    struct raft_message *heartbeat)
{
    if (peer->tail_nonce != 0 && !raft->may_have_lost) {
        heartbeat->hint_index = peer->tail_nonce;
        heartbeat->index = raft_window_last(&raft->window);
    }
}

void raft_tail_heartbeat(struct raft *raft, const struct raft_message *heartbeat)
{
    assert(raft->role == RAFT_FOLLOWER && heartbeat->term == raft->term);
    if (raft->tail_nonce == 0 || heartbeat->hint_index != raft->tail_nonce) {
        return;
    }
    raft->tail_goal = heartbeat->index < raft->tail_goal ? heartbeat->index : raft->tail_goal;
    if (raft_acknowledgeable(raft) >= raft->tail_goal && raft_is_saved(raft)) {
        raft->tail_nonce = 0;
    }
}

struct raft_message raft_abstention(const struct raft_message *request)
{
    bool is_pre_vote = request->kind == RAFT_PRE_VOTE;
    assert((is_pre_vote || request->kind == RAFT_VOTE) && request->term > 0);
    return (struct raft_message){.kind = is_pre_vote ? RAFT_PRE_VOTE_REPLY : RAFT_VOTE_REPLY,
                                 .forgot = true,
                                 .from = request->to,
                                 .to = request->from,
                                 .unclean_term = request->unclean_term,
                                 .term = request->term - (is_pre_vote ? 1 : 0)};
}

void raft_tail_abstained(struct raft *raft)
{
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (peer->flags != RAFT_LEARNER && peer->ballot != RAFT_BALLOT_ABSTAINS) {
            return;
        }
    }
    raft->waives_tail = true;
}
