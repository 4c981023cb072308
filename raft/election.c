/* Elections: timers, pre-vote, votes.
 *
 * Happy path: the timer runs out, a pre-vote asks whether a majority would agree (§9.6), then the
 * term rises, the own vote is saved, and only when it is durable the requests leave and it counts:
 * else a node that crashed could ask twice in one term with different logs. Likewise a granted
 * vote is answered when SAVED says that it is durable. A node that heard a leader lately ignores
 * requests (§4.2.3), unless the leader itself ordered the election (§3.10).
 *
 * When a leader is known to be lost its followers stand in the order of the members, a tick apart.
 * The first may lack entries, as a spare often does; where it cannot win without the second, that
 * one's turn comes when it refuses.
 */
#include "base/planted.h"
#include "raft/state.h"

/* The `round` of a VOTE and of a VOTE_REPLY. A repeated vote has 0. */
enum { REQUEST_RECOUNT = 1, REPLY_FIRST_COUNT = 1 };

/* The `round` of a PRE_VOTE that a sole voter sends to a learner. */
enum { REQUEST_LEARNER = 2 };

bool raft_in_lease(const struct raft *raft)
{
    return raft->role == RAFT_LEADER ||
           (raft->leader != RAFT_NO_NODE && raft->elapsed < raft->limits->election_ticks);
}

/* splitmix64: the state is the seed plus a fixed step per draw. */
static uint64_t draw(struct raft *raft)
{
    raft->random += 0x9e3779b97f4a7c15u;
    uint64_t mixed = raft->random;
    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
    return mixed ^ (mixed >> 31);
}

void raft_reset_timer(struct raft *raft)
{
    uint32_t shortest = raft->limits->election_ticks;
    raft->elapsed = 0;
    raft->next_in_line = false;
    raft->timeout = shortest + (uint32_t)(draw(raft) % shortest);
}

static enum raft_step_down step_down_for(const struct raft *raft, uint64_t term)
{
    if (raft->role != RAFT_LEADER) {
        return RAFT_STAYS;
    }
    if (term > raft->term) {
        return raft->transfer_to != RAFT_NO_NODE ? RAFT_TRANSFERRED : RAFT_LATER_TERM;
    }
    if (raft->withdrawn) {
        return RAFT_WITHDRAWN;
    }
    return raft_may_lead(raft) ? RAFT_NO_QUORUM : RAFT_REMOVED;
}

void raft_become_follower(struct raft *raft, uint64_t term, int32_t leader)
{
    assert(term >= raft->term);
    assert(leader != raft->id);
    enum raft_step_down step_down = step_down_for(raft, term);
    if (term > raft->term) {
        raft->term = term;
        raft->voted_for = planted(PLANT_VOTE_KEPT) ? raft->voted_for : RAFT_NO_NODE;
        if (!planted(PLANT_TERM_NOT_SAVED)) {
            raft_emit_save(raft);
        }
    }
    raft->role = RAFT_FOLLOWER;
    raft->leader = leader;
    raft->min_term = leader == RAFT_NO_NODE ? raft->min_term : 0;
    /* What is committed is in every later leader's log (§3.6.1); of the rest nothing is known. */
    raft->matched = planted(PLANT_MATCH_KEPT) ? raft->matched : raft->commit;
    raft->acked = 0;
    raft->transfer_to = RAFT_NO_NODE;
    raft->by_order = false;
    raft->uses_grant = false;
    raft->tail_goal = UINT64_MAX;
    if (step_down != RAFT_STAYS) {
        raft_fail_reads(raft);
    }
    raft_free_peers(raft);
    raft_wake(raft);
    raft_reset_timer(raft);
    struct raft_action *action = raft_emit_role(raft);
    if (action != NULL) {
        action->role.step_down = step_down;
    }
}

static bool said_yes(const struct raft *raft, const struct raft_peer *peer, uint64_t unused)
{
    (void)unused;
    if (peer == NULL) {
        return raft->role == RAFT_PRE_CANDIDATE || raft->vote_sent;
    }
    return peer->ballot == RAFT_BALLOT_YES;
}

/* Yes, as far as it still knows what it promised. */
static bool said_forgetful_yes(const struct raft *raft, const struct raft_peer *peer,
                               uint64_t unused)
{
    (void)raft;
    (void)unused;
    return peer != NULL && peer->ballot == RAFT_BALLOT_FORGETFUL;
}

static bool said_no(const struct raft *raft, const struct raft_peer *peer, uint64_t unused)
{
    (void)raft;
    (void)unused;
    return peer != NULL && peer->ballot == RAFT_BALLOT_NO;
}

static bool said_intact_yes(const struct raft *raft, const struct raft_peer *peer, uint64_t unused)
{
    return said_yes(raft, peer, unused) &&
           (peer == NULL ? raft->tail_nonce : peer->tail_nonce) == 0;
}

static bool has_no_better_log(const struct raft *raft, const struct raft_peer *peer,
                              uint64_t unused)
{
    return said_yes(raft, peer, unused) || said_forgetful_yes(raft, peer, unused) ||
           (peer != NULL && peer->ballot == RAFT_BALLOT_ABSTAINS);
}

static bool has_flagged_vote(const struct raft *raft)
{
    bool may_lack_tail = raft->tail_nonce != 0;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        may_lack_tail = may_lack_tail || raft->peers[i].tail_nonce != 0;
    }
    return may_lack_tail;
}

static bool awaits_learner(const struct raft *raft)
{
    bool awaits = false;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        uint8_t ballot = raft->peers[i].ballot;
        awaits = awaits || ballot == RAFT_BALLOT_OPEN || ballot == RAFT_BALLOT_NO;
    }
    return awaits && raft->role == RAFT_PRE_CANDIDATE && raft_asks_learners(raft);
}

static bool has_won(const struct raft *raft)
{
    return raft_has_quorum_with(raft, said_yes, said_forgetful_yes) && !awaits_learner(raft) &&
           (!has_flagged_vote(raft) ||
            raft_sees_all_tails(raft, said_intact_yes, has_no_better_log));
}

/* The holder of a grant that this log does not show may have committed entries alone. */
static bool has_proved_all_commits(const struct raft *raft)
{
    return raft_sees_all_tails(raft, said_intact_yes, said_intact_yes) &&
           raft_window_last_term(&raft->window) >= raft->grant.term;
}

static uint32_t count_voters(const struct raft *raft, uint8_t flags)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < raft->active.count; i++) {
        voters += (raft->active.members[i].flags & flags) != 0 ? 1 : 0;
    }
    return voters;
}

static void request_vote(struct raft *raft, enum raft_message_kind kind, uint64_t term, int32_t to)
{
    struct raft_message *message = raft_emit_message(raft, kind, to);
    message->term = term;
    message->index = raft_window_last(&raft->window);
    message->log_term = raft_window_last_term(&raft->window);
    message->transfer = raft->by_order;
    message->round = raft->recounts ? REQUEST_RECOUNT : 0;
    if (raft_asks_learners(raft)) {
        message->round = REQUEST_LEARNER;
    }
}

static void request_votes(struct raft *raft, enum raft_message_kind kind, uint64_t term)
{
    for (uint32_t i = 0; i < raft->peer_count && !raft->uses_grant; i++) {
        if ((raft->peers[i].flags & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0 ||
            (kind == RAFT_PRE_VOTE && raft_asks_learners(raft))) {
            request_vote(raft, kind, term, raft->peers[i].id);
        }
    }
}

/* From five voters on, one can lose its disk after its vote, and rejoin the old leader before the
 * others have voted. A second reply from each shows that all the votes existed at one time. */
static bool needs_recount(const struct raft *raft)
{
    return !raft->recounts && !raft->uses_grant &&
           (count_voters(raft, RAFT_VOTER) > 4 || count_voters(raft, RAFT_OLD_VOTER) > 4);
}

static void recount(struct raft *raft)
{
    raft->recounts = true;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        struct raft_peer *peer = &raft->peers[i];
        if (peer->ballot == RAFT_BALLOT_YES || peer->ballot == RAFT_BALLOT_FORGETFUL) {
            peer->ballot = RAFT_BALLOT_OPEN;
            request_vote(raft, RAFT_VOTE, raft->term, peer->id);
        }
    }
}

/* Goes on when the ballots decide: to the real election, to leading, or back. */
static void count_ballots(struct raft *raft)
{
    assert(raft->role == RAFT_PRE_CANDIDATE || raft->role == RAFT_CANDIDATE);
    if (raft->uses_grant || has_won(raft)) {
        if (raft->role == RAFT_PRE_CANDIDATE) {
            raft_campaign(raft, false);
        } else if (needs_recount(raft)) {
            recount(raft);
        } else {
            raft->may_have_lost =
                !has_proved_all_commits(raft) && has_flagged_vote(raft) && !raft->uses_grant;
            raft->may_have_lost |= raft->uses_grant && raft->tail_nonce != 0 &&
                                   raft->grant.term != raft->grant.unclean_term;
            raft->min_term = 0;
            raft->tail_nonce = raft->may_have_lost ? raft->tail_nonce : 0;
            raft_begin_leading(raft);
        }
    } else if (raft_has_quorum(raft, said_no, 0)) {
        raft_reason(raft, "a majority refused");
        raft_become_follower(raft, raft->term, RAFT_NO_NODE);
    }
}

/* With fewer than three voters, all take part in an election, so none can know a later term. */
static uint64_t election_term(const struct raft *raft)
{
    bool skips = raft->min_term > raft->term && count_voters(raft, RAFT_VOTER | RAFT_OLD_VOTER) > 2;
    return skips ? raft->min_term : raft->term + 1;
}

void raft_campaign(struct raft *raft, bool ask_first)
{
    assert(raft->started && raft_may_lead(raft));
    assert(raft->role != RAFT_LEADER);
    raft->leader = RAFT_NO_NODE;
    raft->listens = false;
    raft->vote_sent = false;
    raft->recounts = false;
    raft->by_order = false;
    raft->role = ask_first ? RAFT_PRE_CANDIDATE : RAFT_CANDIDATE;
    raft_wake(raft);
    raft_free_peers(raft);
    raft_rebuild_peers(raft, raft_window_last(&raft->window) + 1);
    raft_reset_timer(raft);
    if (ask_first) {
        raft_emit_role(raft);
        request_votes(raft, RAFT_PRE_VOTE, raft->term + 1);
        count_ballots(raft);
        return;
    }
    raft->term = election_term(raft);
    raft->voted_for = raft->id;
    raft_emit_save(raft);
    raft_emit_role(raft);
}

void raft_campaign_by_order(struct raft *raft)
{
    raft_campaign(raft, false);
    raft->by_order = true;
}

void raft_put_off_election(struct raft *raft)
{
    assert(raft->started && raft_may_lead(raft) && raft->role != RAFT_LEADER);
    raft_reason(raft, "the election has to wait");
    if (raft->role != RAFT_FOLLOWER || raft->leader != RAFT_NO_NODE) {
        raft_become_follower(raft, raft->term, RAFT_NO_NODE);
    }
    raft->elapsed = raft->elapsed > raft->timeout ? raft->elapsed : raft->timeout;
}

/* How many voters come before this node in the order of the members, the lost one left out. */
static uint32_t rank_without(const struct raft *raft, int32_t lost)
{
    uint32_t rank = 0;
    for (uint32_t i = 0; i < raft->active.count && raft->active.members[i].id != raft->id; i++) {
        const struct raft_member *member = &raft->active.members[i];
        rank += member->id != lost && (member->flags & RAFT_VOTER) != 0 ? 1 : 0;
    }
    return rank;
}

/* Whether a majority takes every voter that is left when one is lost. */
static bool needs_all_others(const struct raft *raft)
{
    uint32_t voters = count_voters(raft, RAFT_VOTER);
    return voters / 2 + 1 == voters - 1;
}

void raft_leader_lost(struct raft *raft, bool hold)
{
    int32_t lost = raft->leader;
    if (raft->role != RAFT_FOLLOWER || lost == RAFT_NO_NODE) {
        return; /* a leader that is told of itself */
    }
    raft_reason(raft, "the leader is lost");
    raft_become_follower(raft, raft->term, RAFT_NO_NODE);
    uint32_t rank = rank_without(raft, lost);
    if (rank == 0 && raft_may_lead(raft) && !hold) {
        raft_campaign(raft, true);
    }
    if (raft->role != RAFT_CANDIDATE) {
        raft->timeout = 1 + rank < raft->timeout ? 1 + rank : raft->timeout;
    }
    if (rank == 0 && raft_may_lead(raft) && hold) {
        raft_put_off_election(raft);
    }
    raft->next_in_line = rank == 1 && needs_all_others(raft);
}

/* The own vote is durable: it counts now, and the others may hear of it. */
static void own_vote_saved(struct raft *raft)
{
    assert(raft->role == RAFT_CANDIDATE && raft->voted_for == raft->id);
    raft->vote_sent = true;
    request_votes(raft, RAFT_VOTE, raft->term);
    count_ballots(raft);
}

static struct raft_message *grant(struct raft *raft, int32_t candidate)
{
    struct raft_message *reply = raft_emit_message(raft, RAFT_VOTE_REPLY, candidate);
    reply->accepted = true;
    reply->forgot = raft->forgot;
    reply->commit = raft->tail_nonce;
    reply->round = REPLY_FIRST_COUNT;
    return reply;
}

void raft_handle_saved(struct raft *raft, uint64_t term, int32_t voted_for)
{
    assert(term <= raft->term);
    if (term < raft->saved_term) {
        return;
    }
    bool new_vote = term > raft->saved_term || voted_for != raft->saved_vote;
    raft->saved_term = term;
    raft->saved_vote = voted_for;
    if (term < raft->term) {
        return;
    }
    bool is_void = voted_for != raft->voted_for; /* given while this node was forgetful: REJOIN */
    if (raft->role == RAFT_CANDIDATE && voted_for == raft->id) {
        if (!raft->vote_sent) {
            own_vote_saved(raft);
        }
    } else if (new_vote && voted_for != RAFT_NO_NODE && voted_for != raft->id && !is_void &&
               !raft->withdrawn) {
        grant(raft, voted_for);
    }
    raft_acknowledge(raft, true);
}

/* Above 0 if the candidate's log is newer than this one, and below 0 if it is older. */
static int compare_log(const struct raft *raft, const struct raft_message *request)
{
    uint64_t last_term = raft_window_last_term(&raft->window);
    uint64_t last = raft_window_last(&raft->window);
    if (request->log_term != last_term) {
        return request->log_term > last_term ? 1 : -1;
    }
    return (request->index > last) - (request->index < last);
}

/* A replica that is still a learner cannot lead, and may just have entries that the candidate has
 * sent and never synced. So it objects only if it knows that they are committed. */
static const char *objection_to_sole_voter(const struct raft *raft,
                                           const struct raft_message *request)
{
    bool is_voter =
        (raft_configuration_flags(&raft->active, raft->id) & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0;
    bool has_more = compare_log(raft, request) < 0 && !raft->forgot && !raft_is_superseded(raft);
    return has_more && (is_voter || raft->commit > request->index)
               ? "the sole voter has lost entries"
               : NULL;
}

static void refuse(struct raft *raft, const struct raft_message *request, const char *reason)
{
    enum raft_message_kind kind =
        request->kind == RAFT_PRE_VOTE ? RAFT_PRE_VOTE_REPLY : RAFT_VOTE_REPLY;
    raft_reason(raft, reason);
    raft_emit_message(raft, kind, request->from);
}

/* Why this request cannot be granted, or null. The term is not below this node's. */
static const char *objection(const struct raft *raft, const struct raft_message *request)
{
    uint64_t last_term = raft_window_last_term(&raft->window);
    uint64_t last = raft_window_last(&raft->window);
    if (raft->withdrawn) {
        return "this node's storage is out of order";
    }
    bool free_to_vote = raft->voted_for == RAFT_NO_NODE && raft->leader == RAFT_NO_NODE;
    bool next_term = request->kind == RAFT_PRE_VOTE && request->term > raft->term;
    free_to_vote = free_to_vote || planted(PLANT_VOTE_TWICE);
    if (!free_to_vote && !next_term && raft->voted_for != request->from) {
        return "the vote of this term is given";
    }
    /* Whatever a forgetful node acknowledged since, enough others have too: it must not keep them
     * from electing one of themselves, as it cannot lead. But if the candidate lacks an entry that
     * it knows to be committed, the others have lost entries too. */
    if (raft->forgot && raft->commit > request->index && compare_log(raft, request) < 0 &&
        !raft_is_superseded(raft)) {
        return "the candidate lacks committed entries";
    }
    if (raft->forgot) {
        return NULL;
    }
    if (request->log_term < last_term ||
        (request->log_term == last_term && request->index < last)) {
        if (planted(PLANT_VOTE_FOR_ANY_LOG)) {
            return NULL;
        }
        return "the candidate's log is behind";
    }
    return NULL;
}

static void vote(struct raft *raft, int32_t candidate)
{
    if (raft->voted_for == candidate) {
        if (raft->saved_term == raft->term && raft->saved_vote == candidate) {
            grant(raft, candidate);
        }
        return;
    }
    assert(raft->voted_for == RAFT_NO_NODE || planted(PLANT_VOTE_TWICE));
    raft->voted_for = candidate;
    raft_emit_save(raft);
    if (planted(PLANT_VOTE_BEFORE_SAVED)) {
        grant(raft, candidate);
    }
    if (raft->role != RAFT_FOLLOWER) {
        raft_become_follower(raft, raft->term, RAFT_NO_NODE);
    }
    raft_reset_timer(raft);
}

/* Someone asks although a leader lives: it may have missed that, so the leader shows itself.
 * A removed replica wakes no follower: it may not know the leader, which would then stay quiesced
 * while that follower's timer runs out. */
static void defend_lease(struct raft *raft, const struct raft_message *request)
{
    bool is_member =
        raft_members_flags(raft->active.members, raft->active.count, request->from) != 0;
    raft_reason(raft, "a leader was heard lately");
    if (is_member || raft->role == RAFT_LEADER) {
        raft_wake(raft);
    }
    if (is_member && raft->role == RAFT_LEADER) {
        raft_send_heartbeats(raft);
    }
}

static void repeat_vote(struct raft *raft, const struct raft_message *request)
{
    if (request->term == raft->term && raft->voted_for == request->from && raft_is_saved(raft) &&
        !raft->withdrawn) {
        grant(raft, request->from)->round = 0;
        raft_reset_timer(raft);
    } else {
        refuse(raft, request, "there is no such vote to repeat");
    }
}

void raft_handle_vote_request(struct raft *raft, const struct raft_message *message)
{
    bool ask_first = message->kind == RAFT_PRE_VOTE;
    if (raft->listens && raft_is_sole_voter(raft) && compare_log(raft, message) > 0) {
        raft->elapsed = 0; /* this disk is an older copy, and the sender will ask again */
    }
    if (!ask_first && message->round == REQUEST_RECOUNT) {
        repeat_vote(raft, message);
        return;
    }
    /* The leader itself asks only when it does not lead any more. */
    if (message->term > raft->term && raft_in_lease(raft) && !message->transfer &&
        message->from != raft->leader) {
        defend_lease(raft, message);
        return;
    }
    if (message->term < raft->term) {
        refuse(raft, message, "the term is old");
        return;
    }
    raft_wake(raft);
    if (message->term > raft->term && !ask_first) {
        raft_become_follower(raft, message->term, RAFT_NO_NODE);
    }
    const char *why_not = ask_first && message->round == REQUEST_LEARNER && !raft->withdrawn
                              ? objection_to_sole_voter(raft, message)
                          : raft_grant_denies_vote(raft, message)
                              ? "the candidate's log ends before a grant"
                              : objection(raft, message);
    if (why_not != NULL) {
        if (raft->next_in_line && raft_may_lead(raft)) {
            raft_put_off_election(raft); /* it is due now; the caller says when it may begin */
        }
        refuse(raft, message, why_not);
    } else if (ask_first) {
        struct raft_message *reply =
            raft_emit_message(raft, RAFT_PRE_VOTE_REPLY, message->from);
        reply->accepted = true;
        reply->forgot = raft->forgot;
        reply->term = message->term;
        reply->hint_index = raft->min_term;
        reply->commit = raft->tail_nonce;
    } else {
        vote(raft, message->from);
    }
}

void raft_handle_vote_reply(struct raft *raft, const struct raft_message *message)
{
    bool pre = message->kind == RAFT_PRE_VOTE_REPLY;
    uint64_t asked = pre && message->accepted ? raft->term + 1 : raft->term;
    if (raft->role != (pre ? RAFT_PRE_CANDIDATE : RAFT_CANDIDATE) || message->term != asked ||
        (!pre && !raft->vote_sent) || (raft->recounts && message->round == REPLY_FIRST_COUNT)) {
        return;
    }
    struct raft_peer *peer = raft_find_peer(raft, message->from);
    if (peer == NULL) {
        return;
    }
    if (pre && message->hint_index > raft->min_term && message->hint_index <= RAFT_MIN_TERM_MAX) {
        raft->min_term = (uint32_t)message->hint_index;
    }
    if (peer->ballot == RAFT_BALLOT_OPEN && !message->accepted && message->forgot) {
        peer->ballot = RAFT_BALLOT_ABSTAINS;
        raft_tail_abstained(raft);
    }
    if (peer->ballot == RAFT_BALLOT_OPEN) {
        peer->ballot = !message->accepted ? RAFT_BALLOT_NO
                       : message->forgot  ? RAFT_BALLOT_FORGETFUL
                                          : RAFT_BALLOT_YES;
        peer->tail_nonce = (uint32_t)message->commit;
    }
    count_ballots(raft);
}
