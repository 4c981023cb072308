/* Spare peers: those that commits do without get their entries together.
 *
 * Of three replicas two commit; what the third one does for each entry, a message, a durable write
 * and an answer, nobody waits for. In a busy group a peer that had no part in the latest commit is
 * a spare: new entries stay here for it until they are half a message, or until the caller says
 * that they have lingered. The others are a majority, and get each entry at once. When one of them
 * falls back, a spare steps in one linger later and takes its place. At each round of the heartbeat
 * timer all begin level again, for busy_commits commits, so that the quickest are found.
 *
 * Many quiet groups cost as much as one busy group. So while the caller is busy, spares stay for
 * KEPT_ROUNDS rounds, and an entry that has committed waits for the next tick.
 *
 * This decides only when a message leaves; nothing that is promised hangs on it.
 */
#include "raft/state.h"

enum { KEPT_ROUNDS = 16 };

static bool waits_for_tick(const struct raft *raft)
{
    return raft->is_caller_busy && raft->commit == raft_window_last(&raft->window);
}

bool raft_lingers(const struct raft *raft)
{
    return raft->lingers;
}

bool raft_spare_waits(struct raft *raft, const struct raft_peer *peer, uint64_t end)
{
    const struct raft_limits *limits = raft->limits;
    assert(peer->state == RAFT_PEER_REPLICATE && end >= peer->next);
    if (!peer->spare || peer->next <= raft->due || end < raft_window_last(&raft->window) ||
        raft_window_bytes(&raft->window, peer->next - 1, end) >= limits->message_bytes / 2) {
        return false;
    }
    if (!raft->lingers && !waits_for_tick(raft)) {
        raft->lingers = true;
        raft_emit(raft, RAFT_ACTION_LINGER);
    }
    return true;
}

void raft_spares_count(struct raft *raft)
{
    assert(raft->role == RAFT_LEADER);
    if (raft->commits < raft->limits->busy_commits) {
        raft->commits++;
    }
    bool is_busy =
        raft->is_caller_busy || (raft->commits > 0 && raft->commits == raft->limits->busy_commits);
    raft->lingers = raft->lingers && !waits_for_tick(raft);
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i].spare = is_busy && raft->peers[i].match < raft->commit;
    }
}

static void send_what_waits(struct raft *raft)
{
    assert(raft->role == RAFT_LEADER);
    raft->due = raft_window_last(&raft->window);
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].state == RAFT_PEER_REPLICATE) {
            raft_send_append(raft, &raft->peers[i], false);
        }
    }
}

void raft_spares_lingered(struct raft *raft)
{
    if (raft->role == RAFT_LEADER && raft->lingers) {
        send_what_waits(raft);
    }
    raft->lingers = false;
}

void raft_spares_tick(struct raft *raft, bool is_round)
{
    if (is_round && (!raft->is_caller_busy || ++raft->spare_rounds >= KEPT_ROUNDS)) {
        raft_spares_end(raft);
    } else if (is_round || !raft->lingers) {
        send_what_waits(raft);
    }
}

void raft_spares_end(struct raft *raft)
{
    raft->spare_rounds = 0;
    raft->commits = 0;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i].spare = false;
    }
    send_what_waits(raft);
}
