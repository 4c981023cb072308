/* Grants: another quorum lets one replica become the only voter, in one term.
 *
 * One of two voters is in every majority, so it has all committed entries, and the other can decide
 * nothing without it. It may continue alone if the other never does. The issuer ensures that with
 * raft_grant_may_pass: an entry of a grant's term or a later one shows that the grant was used or
 * has become void. An unclean grant needs no such proof, and supersedes all logs that lack its
 * entry. See docs/internals/raft.md, "Grants". */
#include "raft/state.h"

static bool is_one_of_two(const struct raft *raft, uint8_t flag)
{
    uint32_t voters = 0;
    for (uint32_t i = 0; i < raft->active.count; i++) {
        voters += (raft->active.members[i].flags & flag) != 0 ? 1 : 0;
    }
    return voters == 0 ||
           (voters <= 2 && (raft_configuration_flags(&raft->active, raft->id) & flag) != 0);
}

/* The others may be at the configuration before or after a joint one, so both sets count. */
static bool is_in_every_majority(const struct raft *raft)
{
    return is_one_of_two(raft, RAFT_VOTER) && is_one_of_two(raft, RAFT_OLD_VOTER) &&
           raft_may_lead(raft) && (!raft_may_lack_tail(raft) || raft->waives_tail);
}

/* The lost replicas may have reached any term, so only the entry itself counts. A grant without a
 * holder has no entry, and supersedes the logs that end before its term. */
bool raft_is_superseded(const struct raft *raft)
{
    uint64_t term = raft->grant.holder != RAFT_NO_NODE ? raft->log_unclean_term
                                                       : raft_window_last_term(&raft->window);
    return term < raft->grant.unclean_term && !raft->uses_grant;
}

uint32_t raft_log_unclean_term(const struct raft *raft, uint64_t term)
{
    return term >= raft->log_unclean_term ? raft->log_unclean_term : 0;
}

void raft_note_grant_entry(struct raft *raft, const struct raft_entry *entry)
{
    if (entry->term == raft->grant.unclean_term && raft->active.count == 1) {
        raft->log_unclean_term = raft->grant.unclean_term;
    }
}

uint64_t raft_unclean_term(const struct raft *raft)
{
    return raft->grant.unclean_term;
}

uint64_t raft_grant_wanted_term(const struct raft *raft)
{
    if (!is_in_every_majority(raft) || raft_is_sole_voter(raft) || raft->uses_grant ||
        !raft_grant_may_pass(raft->grant, raft->id, raft_window_last_term(&raft->window))) {
        return 0;
    }
    return raft->min_term > raft->term ? raft->min_term : raft->term + 1;
}

/* A recovering replica may have been the holder, and have lost what it committed alone. */
bool raft_grant_denies_vote(const struct raft *raft, const struct raft_message *request)
{
    return raft->forgot ? !raft_grant_may_pass(raft->grant, request->from, request->log_term)
                        : request->log_term < raft->grant.unclean_term;
}

static bool is_unclean(const struct raft *raft)
{
    return raft->grant.term == raft->grant.unclean_term;
}

/* After an unclean grant the others' logs may differ below their commit indexes, which Raft cannot
 * repair. The caller adds them again. */
static void append_sole_voter(struct raft *raft)
{
    struct raft_member members[RAFT_MEMBERS_MAX] = {{raft->id, RAFT_VOTER}};
    size_t count = 1;
    for (uint32_t i = 0; i < raft->peer_count && !is_unclean(raft); i++) {
        members[count++] = (struct raft_member){raft->peers[i].id, RAFT_LEARNER};
    }
    struct slice payload = raft_members_encode(members, count);
    raft_append_own(raft, RAFT_ENTRY_CONFIGURATION, payload);
    block_unref(payload.block);
}

/* After an unused grant, only an entry of its term lets the other voter get the next one. */
void raft_append_for_grant(struct raft *raft)
{
    if (raft->uses_grant) {
        append_sole_voter(raft);
        raft->uses_grant = false;
    } else if (raft_window_last_term(&raft->window) < raft->grant.term) {
        raft_append_own(raft, RAFT_ENTRY_NOOP, (struct slice){0});
    }
}

static bool can_use(const struct raft *raft)
{
    if (raft->grant.holder != raft->id || raft->term != raft->grant.term ||
        raft->leader != RAFT_NO_NODE) {
        return false;
    }
    if (is_unclean(raft)) {
        return !raft->withdrawn && !raft->forgot;
    }
    /* An entry of this term shows a leader that was elected while this replica was no voter. */
    return raft->voted_for == RAFT_NO_NODE && is_in_every_majority(raft) &&
           raft_window_last_term(&raft->window) < raft->term;
}

void raft_handle_grant(struct raft *raft, struct raft_grant grant, bool may_use)
{
    if (grant.term <= raft->grant.term) {
        return;
    }
    raft->grant = grant;
    if (grant.term > raft->term || raft_is_superseded(raft)) {
        raft_become_follower(raft, grant.term > raft->term ? grant.term : raft->term, RAFT_NO_NODE);
    }
    uint64_t last = raft_window_last(&raft->window);
    if (may_use && can_use(raft)) {
        raft_reason(raft, "this node holds the grant");
        raft->role = RAFT_CANDIDATE;
        raft->uses_grant = true;
        raft->vote_sent = false;
        raft->voted_for = raft->id;
        raft_emit_save(raft);
        raft_emit_role(raft);
    } else if (raft->role == RAFT_LEADER && raft_window_last_term(&raft->window) < grant.term) {
        raft_append_for_grant(raft);
        raft_publish(raft, last + 1);
    } else if (raft->role == RAFT_FOLLOWER && raft_is_sole_voter(raft) && raft_may_lead(raft) &&
               !raft->listens) {
        raft_campaign(raft, raft_asks_learners(raft));
    }
}
