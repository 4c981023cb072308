/* Raft decides whether a grant is safe. This file decides whether it is useful. */
#include "broker/replica/grants/grants.h"

#include "base/log.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/peer/histories.h"
#include "broker/peer/peers.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/group_role.h"
#include "broker/replica/peer_service.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/replica/recovery/group_loss.h"
#include "io/clock.h"

/* A stall must outlast an election, and the transfer from a leader whose disk hangs. */
enum { STALL_MIN_MS = 3000, STALL_ELECTION_TIMEOUTS = 3, OWN_DISK_MS = 1000 };

struct raft_grant grants_latest(const struct group *group)
{
    if (group->topic == NULL) { /* a quorum recovery supersedes the metadata logs that lack it */
        uint32_t term = (uint32_t)histories_recovery(group->shard->broker->histories).term;
        return (struct raft_grant){RAFT_NO_NODE, term, term};
    }
    const struct partition_group *place = group_place(group);
    return place != NULL ? place->grant : (struct raft_grant){0};
}

/* Without the checkpoint's word, as with the files of release 0.4.0, only the term can tell. */
uint32_t grants_log_unclean_term(const struct checkpoint *checkpoint,
                                 const struct raft_config *config)
{
    if (checkpoint->has_unclean_term && checkpoint->index == config->start_index) {
        return checkpoint->unclean_term;
    }
    return config->start_term >= config->grant.unclean_term ? config->grant.unclean_term : 0;
}

void grants_pass_epoch(struct group *group)
{
    if (group == NULL || !group->leads || group->topic == NULL ||
        raft_unclean_term(group->raft) == 0) {
        return;
    }
    int64_t epoch = directory_get(group->shard->broker->directory, group->id).epoch;
    if (epoch > (int64_t)raft_term(group->raft) && epoch + GRANTS_TERM_MARGIN < RAFT_MIN_TERM_MAX) {
        group_skip_to_term(group, (uint64_t)epoch + GRANTS_TERM_MARGIN);
    }
}

/* A grant that arrives before the broker serves may have been used by an earlier process, whose
 * disk has since returned to an older state. */
static bool can_lead_now(const struct group *group)
{
    return atomic_load(&group->shard->broker->serving) && group_is_online(group) &&
           !claims_must_wait(&group->claims, CLAIM_CATCH_UP);
}

static void report_use(struct group *group, struct raft_grant grant)
{
    if (grant.term != grant.unclean_term) {
        log_event(LOG_EVENT_ISR, "replica",
                  "The replica of %s continues alone: the other one has failed or is stalled.",
                  GROUP_LABEL(group));
        return;
    }
    group->shard->counters.unclean_elections += (uint64_t)group->partition_count;
    log_warn("replica",
             "This broker leads %s after an unclean election. Records that only the lost replicas "
             "had are gone.",
             GROUP_LABEL(group));
}

void grants_update(struct group *group, struct raft_grant before)
{
    const struct raft_grant grant = grants_latest(group);
    if (grant.term <= before.term) {
        return;
    }
    bool may_use = grant.holder == raft_id(group->raft) && can_lead_now(group);
    if (may_use && grant.term == grant.unclean_term && group_loss_is_recorded(group)) {
        group_loss_none(group);
    }
    group->grants.stalled_since_ms = 0;
    group_step(group, &(struct raft_event){.kind = RAFT_EVENT_GRANT, .grant = {grant, may_use}});
    if (may_use && raft_role(group->raft) == RAFT_CANDIDATE &&
        raft_term(group->raft) == grant.term) {
        divergence_end(group);
        report_use(group, grant);
    }
}

bool grants_begin_leaving(struct group *group)
{
    bool was_leaving = group->grants.is_leaving;
    group->grants.is_leaving = true;
    return !was_leaving;
}

/* A follower that only waits for a full link is not stalled. */
static bool awaits_link(const struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        struct raft_peer_info peer;
        if (raft_peer_info(group->raft, members[i].id, &peer) && peer.awaits_entries &&
            peers_is_congested(group->shard, peer.id)) {
            return true;
        }
    }
    return false;
}

void grants_tick(struct group *group, uint64_t now_ms)
{
    const struct raft *raft = group->raft;
    struct group_grants *state = &group->grants;
    uint64_t commit = raft_commit_index(raft);
    bool waits = raft_role(raft) == RAFT_LEADER ? commit < raft_durable_index(raft)
                                                : raft_leader(raft) == RAFT_NO_NODE;
    if (!waits || (state->stalled_since_ms != 0 && awaits_link(group))) {
        state->stalled_since_ms = 0;
    } else if (state->stalled_since_ms == 0 || commit != state->commit_index) {
        state->stalled_since_ms = now_ms;
        state->commit_index = commit;
    }
    /* The grant comes with the next metadata round, which waits for starting groups. */
    if (group->role.is_starting && grants_wanted_term(group, now_ms) > 0) {
        group_started(group);
    }
}

static bool is_stalled(const struct group *group, uint64_t now_ms)
{
    uint64_t since_ms = group->grants.stalled_since_ms;
    uint64_t election_ms =
        (uint64_t)group->shard->replicas->raft_limits.election_ticks * SHARD_TICK_MS;
    return since_ms > 0 && now_ms >= since_ms + STALL_MIN_MS &&
           now_ms >= since_ms + STALL_ELECTION_TIMEOUTS * election_ms;
}

static bool lacks_a_voter(const struct group *group)
{
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        if (members[i].flags != RAFT_LEARNER &&
            !peers_is_alive(group->shard->broker, members[i].id)) {
            return true;
        }
    }
    return false;
}

static bool has_stalled_disk(const struct group *group, uint64_t now_ms)
{
    uint64_t oldest_ms = group_journal_oldest_ms(group);
    return oldest_ms < now_ms && now_ms - oldest_ms >= OWN_DISK_MS &&
           now_ms >= group->dir->written_ms + OWN_DISK_MS;
}

uint64_t grants_wanted_term(const struct group *group, uint64_t now_ms)
{
    uint64_t term = group->topic != NULL ? raft_grant_wanted_term(group->raft) : 0;
    bool is_wanted = term > 0 && (lacks_a_voter(group) || is_stalled(group, now_ms)) &&
                     can_lead_now(group) && !has_stalled_disk(group, now_ms) &&
                     !divergence_is_found(group);
    return is_wanted ? term : 0;
}

/* A partition group that has lost a voter or is stalled does not quiesce. */
int32_t replicas_wanted_grants(const struct replicas *replicas, const struct cluster_broker *self,
                               int32_t max, struct buffer *grants)
{
    uint64_t now_ms = clock_monotonic_ms();
    int32_t count = 0;
    for (struct list_link *at = list_first(&replicas->ticking); at != NULL && count < max;
         at = list_next(&replicas->ticking, at)) {
        const struct group *group = container_of(at, struct group, ticks.link);
        uint64_t term = grants_wanted_term(group, now_ms);
        if (term > 0) {
            const struct peer_grant_request_grant grant = {
                .topic_id = group->topic->id,
                .group_id = (int64_t)group->id,
                .holder = self->id,
                .broker_epoch = self->epoch,
                .previous_term = (int32_t)grants_latest(group).term,
                .term = (int64_t)term,
                .last_term = (int64_t)raft_last_term(group->raft)};
            buffer_append(grants, &grant, sizeof grant);
            count++;
        }
    }
    return count;
}
