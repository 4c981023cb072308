/* Peers and majorities.
 *
 * During a change of members a decision needs a majority of the old and of the new voters (§4.3);
 * outside one the old set is empty and agrees to everything. This node counts like any voter, by
 * what is durable here.
 */
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/planted.h"
#include "raft/state.h"

struct question {
    raft_voter_test *test;
    raft_voter_test *forgetful; /* null: none of those help */
    uint64_t argument;
    int32_t without;            /* RAFT_NO_NODE: all are asked */
};

struct tally {
    uint32_t voters;
    uint32_t agree;
    uint32_t forgetful;
    uint32_t without;
};

static void ask_voter(const struct raft *raft, const struct raft_peer *peer,
                      const struct question *question, struct tally *tally)
{
    int32_t id = peer == NULL ? raft->id : peer->id;
    tally->voters++;
    if (id == question->without) {
        tally->without++;
        tally->agree += planted(PLANT_ASKER_CONFIRMS) ? 1 : 0;
        return;
    }
    tally->agree += question->test(raft, peer, question->argument) ? 1 : 0;
    tally->forgetful +=
        question->forgetful != NULL && question->forgetful(raft, peer, question->argument) ? 1 : 0;
}

/* More than half. Two majorities of an even number of voters have two in common, and one when one
 * of them lacks a voter that is left out or forgetful. */
static bool is_majority(const struct tally *tally)
{
    bool is_even = tally->voters % 2 == 0 && !planted(PLANT_FORGETFUL_LOST);
    uint32_t helps = is_even && tally->forgetful > 0 ? 1 : 0;
    helps = planted(PLANT_FORGETFUL_COUNT) ? tally->forgetful : helps;
    return tally->agree + helps > (tally->voters - tally->without) / 2;
}

static bool set_agrees(const struct raft *raft, uint8_t flag, const struct question *question)
{
    struct tally tally = {0};
    if ((raft_configuration_flags(&raft->active, raft->id) & flag) != 0) {
        ask_voter(raft, NULL, question, &tally);
    }
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if ((peer->flags & flag) != 0) {
            ask_voter(raft, peer, question, &tally);
        } else if (planted(PLANT_LEARNER_COUNTS) && (peer->flags & RAFT_LEARNER) != 0) {
            tally.agree += question->test(raft, peer, question->argument) ? 1 : 0;
        }
    }
    if (planted(PLANT_HALF_IS_ENOUGH) && tally.voters > 0) {
        return tally.agree >= tally.voters / 2;
    }
    return tally.voters == 0 ? flag == RAFT_OLD_VOTER : is_majority(&tally);
}

static bool sets_agree(const struct raft *raft, const struct question *question)
{
    assert(raft->role != RAFT_FOLLOWER);
    if (planted(PLANT_OLD_VOTERS_ALONE) && raft_configuration_is_joint(&raft->active)) {
        return set_agrees(raft, RAFT_OLD_VOTER, question);
    }
    return set_agrees(raft, RAFT_VOTER, question) &&
           (set_agrees(raft, RAFT_OLD_VOTER, question) || planted(PLANT_NEW_VOTERS_ALONE));
}

bool raft_has_quorum(const struct raft *raft, raft_voter_test *test, uint64_t argument)
{
    return raft_has_quorum_without(raft, test, argument, RAFT_NO_NODE);
}

bool raft_has_quorum_without(const struct raft *raft, raft_voter_test *test, uint64_t argument,
                             int32_t forgetful)
{
    const struct question question = {test, NULL, argument, forgetful};
    return sets_agree(raft, &question);
}

bool raft_has_quorum_with(const struct raft *raft, raft_voter_test *test,
                          raft_voter_test *forgetful)
{
    const struct question question = {test, forgetful, 0, RAFT_NO_NODE};
    return sets_agree(raft, &question);
}

static uint32_t count_passing(const struct raft *raft, uint8_t flag, raft_voter_test *test)
{
    bool is_voter = (raft_configuration_flags(&raft->active, raft->id) & flag) != 0;
    uint32_t count = is_voter && (test == NULL || test(raft, NULL, 0)) ? 1 : 0;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        count += (peer->flags & flag) != 0 && (test == NULL || test(raft, peer, 0)) ? 1 : 0;
    }
    return count;
}

bool raft_sees_all_tails(const struct raft *raft, raft_voter_test *intact, raft_voter_test *agrees)
{
    static const uint8_t sets[] = {RAFT_VOTER, RAFT_OLD_VOTER};
    for (size_t i = 0; i < sizeof sets; i++) {
        uint32_t voters = count_passing(raft, sets[i], NULL);
        if (2 * count_passing(raft, sets[i], intact) < voters &&
            count_passing(raft, sets[i], agrees) < voters) {
            return false;
        }
    }
    return true;
}

static uint64_t match_of(const struct raft *raft, const struct raft_peer *peer)
{
    if (planted(PLANT_LEADER_COUNTS_UNSYNCED) && peer == NULL) {
        return raft_window_last(&raft->window);
    }
    return peer == NULL ? raft->durable : peer->match;
}

static bool has_index(const struct raft *raft, const struct raft_peer *peer, uint64_t index)
{
    return match_of(raft, peer) >= index;
}

uint64_t raft_quorum_match(const struct raft *raft)
{
    assert(raft->role == RAFT_LEADER);
    /* The answer is some voter's own index; sets are small, so each is tried. */
    uint64_t best = 0;
    if (raft_has_quorum(raft, has_index, raft->durable)) {
        best = raft->durable;
    }
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        uint64_t match = raft->peers[i].match;
        if (match > best && raft_has_quorum(raft, has_index, match)) {
            best = match;
        }
    }
    return best;
}

bool raft_is_sole_voter(const struct raft *raft)
{
    for (uint32_t i = 0; i < raft->active.count; i++) {
        const struct raft_member *member = &raft->active.members[i];
        if (member->id != raft->id && (member->flags & (RAFT_VOTER | RAFT_OLD_VOTER)) != 0) {
            return false;
        }
    }
    return (raft_configuration_flags(&raft->active, raft->id) & RAFT_VOTER) != 0;
}

struct raft_peer *raft_find_peer(const struct raft *raft, int32_t id)
{
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].id == id) {
            return &raft->peers[i];
        }
    }
    return NULL;
}

/* Only snapshots are throttled, and after a replay the window can hold a learner's whole log. */
static uint64_t start_for(const struct raft *raft, const struct raft_member *member)
{
    const struct raft_window *window = &raft->window;
    uint64_t start = window->start_index;
    uint64_t last = raft_window_last(window);
    while (member->flags == RAFT_LEARNER &&
           raft_window_bytes(window, start, last) > raft->limits->learner_bytes) {
        start++;
    }
    return start;
}

void raft_rebuild_peers(struct raft *raft, uint64_t next)
{
    assert(next > 0);
    struct raft_peer *peers = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < raft->active.count; i++) {
        count += raft->active.members[i].id != raft->id ? 1 : 0;
    }
    if (count > 0) {
        peers = memory_new_zero(count, sizeof *peers);
    }
    uint32_t at = 0;
    for (uint32_t i = 0; i < raft->active.count; i++) {
        const struct raft_member *member = &raft->active.members[i];
        if (member->id == raft->id) {
            continue;
        }
        const struct raft_peer *known = raft_find_peer(raft, member->id);
        peers[at] = known != NULL
                        ? *known
                        : (struct raft_peer){.id = member->id,
                                             .active = true,
                                             .withdrawn = true,
                                             .joining = next == raft->active.index,
                                             .start = start_for(raft, member),
                                             .probe = next - 1,
                                             .next = next};
        peers[at].flags = member->flags;
        at++;
    }
    assert(at == count);
    free(raft->peers);
    raft->peers = peers;
    raft->peer_count = count;
}

void raft_free_peers(struct raft *raft)
{
    free(raft->peers);
    raft->peers = NULL;
    raft->peer_count = 0;
}
