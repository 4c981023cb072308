/* Spare peers: those that commits do without get their entries together.
 *
 * Of three replicas two commit; what the third one does for each entry, a message, a durable write
 * and an answer, nobody waits for. In a busy group a peer that had no part in the latest commit is
 * a spare: new entries stay here for it until they are half a message, or until the caller says
 * that they have lingered. The others are a majority, and get each entry at once. When one of them
 * falls back, a spare steps in one linger later and takes its place. At each round of the heartbeat
 * timer all begin level again, for busy_commits commits, so that the quickest are found.
 *
 * This decides only when a message leaves; nothing that is promised hangs on it.
 */
#include "raft/state.h"

bool raft_spare_waits(struct raft *raft, const struct raft_peer *peer, uint64_t end)
{
    const struct raft_limits *limits = raft->limits;
    assert(peer->state == RAFT_PEER_REPLICATE && end >= peer->next);
    if (!peer->spare || peer->next <= raft->due || end < raft_window_last(&raft->window) ||
        raft_window_bytes(&raft->window, peer->next - 1, end) >= limits->message_bytes / 2) {
        return false;
    }
    if (!raft->lingers) {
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
    bool is_busy = raft->commits > 0 && raft->commits == raft->limits->busy_commits;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i].spare = is_busy && raft->peers[i].match < raft->commit;
    }
}

static void send_what_waits(struct raft *raft)
{
    assert(raft->role == RAFT_LEADER);
    raft->due = raft_window_last(&raft->window);
    for (uint32_t i = 0; i < raft->peer_count && raft->lingers; i++) {
        if (raft->peers[i].state == RAFT_PEER_REPLICATE) {
            raft_send_append(raft, &raft->peers[i], false);
        }
    }
}

void raft_spares_lingered(struct raft *raft)
{
    if (raft->role == RAFT_LEADER) {
        send_what_waits(raft);
    }
    raft->lingers = false;
}

void raft_spares_end(struct raft *raft)
{
    raft->commits = 0;
    for (uint32_t i = 0; i < raft->peer_count; i++) {
        raft->peers[i].spare = false;
    }
    send_what_waits(raft);
}
