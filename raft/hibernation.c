/* Rest: a group in which nothing happens and everybody has everything stops ticking.
 *
 * After hibernate_ticks idle ticks the leader's heartbeats call to rest. A follower that has all
 * entries, durable and committed, stops its timer and says so; when all have, the leader stops too.
 * Anything else than such a heartbeat wakes a node. While a group rests, the caller vouches for the
 * leader's life: it feeds PEER_LOST for a broker whose link breaks to every group that knows it.
 *
 * A steady group, in which nothing but proposals has happened for hibernate_ticks, does not wait
 * that long if the caller watches its leader (raft_event.is_watched). The heartbeat that brings
 * the commit index also quiesces it, so a proposal costs at most one round. ReadIndex costs one
 * round too, in which the followers stay quiesced.
 *
 * A learner that may not vote yet is waited for too: that it may is said with its answers.
 *
 * A member that is dead for long would keep its group awake. After PEER_GONE the leader rests when
 * all others do, as long as they are a majority with it: who took the leadership meanwhile would
 * have needed one of them, and has woken it. PEER_BACK, or a word of the member, ends that.
 *
 * A follower that loses its leader does not wait for a whole timeout: the first of the other voters
 * asks for votes at once, and again a tick later, as the others may learn of the loss a moment
 * after it; the next ones wait a few ticks, so that two rarely ask at once. If the leader lives
 * after all, whoever still hears it refuses the pre-vote, and its next message is followed.
 */
#include "raft/state.h"

/* Ends quiescing, or the attempt. Returns whether this is a leader that was quiesced. */
static bool resume(struct raft *raft)
{
    raft->rest_round = 0;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i].asleep = false;
    }
    if (!raft->asleep) {
        return false;
    }
    raft->asleep = false;
    raft->elapsed = 0;
    raft->heartbeat_elapsed = 0;
    /* Silence meant rest, not absence: the quorum check begins anew. */
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i].active = true;
    }
    return raft->role == RAFT_LEADER;
}

void raft_wake(struct raft *raft)
{
    raft->idle = 0;
    raft->steady = 0;
    if (resume(raft)) {
        raft_send_heartbeats(raft);
    }
}

void raft_wake_for_data(struct raft *raft)
{
    raft->idle = 0;
    resume(raft);
}

void raft_wake_for_round(struct raft *raft)
{
    if (raft->asleep && resume(raft)) {
        raft->rest_round = raft->round + 1;
    }
}

static bool is_here(const struct raft *raft, const struct raft_peer *peer, uint64_t unused)
{
    (void)raft;
    (void)unused;
    return peer == NULL || !peer->gone;
}

/* Whether nothing is to be done for anybody but those who are gone, and the others can decide. */
static bool is_complete(const struct raft *raft)
{
    uint64_t last = raft_window_last(&raft->window);
    bool has_asker = raft->read_count > 0 && raft->reads[0].asker != RAFT_NO_NODE;
    if (raft->commit < last || raft->durable < last || has_asker ||
        raft->transfer_to != RAFT_NO_NODE || raft->active.index > raft->commit) {
        return false;
    }
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        bool is_to_vote = peer->withdrawn && (peer->flags & RAFT_VOTER) == 0;
        if (!peer->gone &&
            (peer->state != RAFT_PEER_REPLICATE || peer->match < last || is_to_vote)) {
            return false;
        }
    }
    return raft_has_quorum(raft, is_here, 0);
}

/* A quiesced leader releases the entries that a missing peer would need when it returns. */
static bool are_all_replicating(const struct raft *raft)
{
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].gone || raft->peers[i].state != RAFT_PEER_REPLICATE) {
            return false;
        }
    }
    return true;
}

void raft_rest_tick(struct raft *raft, bool is_watched)
{
    uint32_t min_ticks = raft->limits->hibernate_ticks;
    assert(raft->role == RAFT_LEADER && !raft->asleep);
    if (min_ticks == 0) {
        return;
    }
    raft->steady = are_all_replicating(raft) ? raft->steady + 1 : 0;
    bool is_due = ++raft->idle >= min_ticks || raft->rest_round != 0;
    if (!is_due && (!is_watched || raft->steady < min_ticks)) {
        return;
    }
    if (is_complete(raft)) {
        raft->rest_round = raft->rest_round != 0 ? raft->rest_round : raft->round + 1;
    } else if (is_due) {
        raft_wake(raft);
    }
}

void raft_call_to_rest(const struct raft *raft, struct raft_message *heartbeat)
{
    if (raft->rest_round == 0) {
        return;
    }
    heartbeat->sleep = true;
    heartbeat->index = raft_window_last(&raft->window);
    heartbeat->log_term = raft_window_last_term(&raft->window);
}

bool raft_rest_if_complete(struct raft *raft, const struct raft_message *heartbeat)
{
    uint64_t last = raft_window_last(&raft->window);
    if (!heartbeat->sleep || heartbeat->index != last ||
        heartbeat->log_term != raft_window_last_term(&raft->window) || raft->commit < last ||
        raft->matched < last || raft->durable < last || raft->saved_term < raft->term) {
        return false;
    }
    raft->asleep = true;
    return true;
}

/* A message that was overtaken may wake a follower that has quiesced. Its election timer would then
 * run out, so the leader asks it again. */
void raft_peer_is_awake(struct raft *raft, struct raft_peer *peer)
{
    if (peer->asleep) {
        peer->asleep = false;
        raft_wake_for_round(raft);
        raft->rest_round = raft->round + 1;
    }
}

void raft_rest_answered(struct raft *raft, struct raft_peer *peer,
                        const struct raft_message *reply)
{
    if (!reply->sleep) {
        raft_peer_is_awake(raft, peer);
    }
    if (raft->rest_round == 0 || !reply->sleep || reply->round < raft->rest_round ||
        reply->index != raft_window_last(&raft->window)) {
        return;
    }
    peer->asleep = true;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        if (!raft->peers[i].asleep && !raft->peers[i].gone) {
            return;
        }
    }
    /* Some may have gone since the call. */
    raft->asleep = is_complete(raft) && raft->read_count == 0;
}

void raft_peer_lost(struct raft *raft, int32_t node, bool hold)
{
    struct raft_peer *peer = raft_find_peer(raft, node);
    if (raft->role == RAFT_LEADER && peer != NULL) {
        if (peer->state == RAFT_PEER_REPLICATE) {
            raft_begin_probe(raft, peer, peer->match, true); /* until its next answer */
        }
        raft_spares_end(raft);
        raft_wake(raft);
    } else if (raft->leader == node) {
        raft_leader_lost(raft, hold);
    }
}

void raft_peer_gone(struct raft *raft, int32_t node)
{
    struct raft_peer *peer = raft_find_peer(raft, node);
    if (raft->role == RAFT_LEADER && peer != NULL) {
        peer->gone = true;
    }
}

void raft_peer_back(struct raft *raft, int32_t node)
{
    struct raft_peer *peer = raft_find_peer(raft, node);
    if (raft->role == RAFT_LEADER && peer != NULL && peer->gone) {
        peer->gone = false;
        raft_wake(raft);
    }
}
