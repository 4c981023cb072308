/* Happy path: elected, everything before is applied, offsets go on at the ends of the logs, the
 * other nodes are told. When leadership is lost, what was given offsets and is not committed is
 * forgotten: it may still commit, and is then applied like anything else. */
#include "broker/replica/core/group_role.h"

#include <assert.h>
#include <inttypes.h>

#include "base/log.h"
#include "base/planted.h"
#include "broker/node.h"
#include "broker/replica/core/admission.h"
#include "broker/replica/core/confirm.h"
#include "broker/peer/directory.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/reassignment/group_move.h"
#include "broker/replica/core/in_sync.h"
#include "broker/replica/reassignment/install.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/proposals.h"
#include "broker/replica/transactions/gate.h"
#include "broker/peer/peers.h"
#include "io/clock.h"

void group_tell_role(struct group *group)
{
    struct broker *broker = group->shard->broker;
    int32_t leader = group->leads ? broker->node_id : raft_leader(group->raft);
    if (!group->leads && leader == broker->node_id) {
        leader = -1; /* elected, but not ready to serve */
    }
    int32_t epoch = (int32_t)raft_term(group->raft);
    struct group_leader known = directory_get(broker->directory, group->id);
    if (known.epoch > epoch) {
        return; /* a later leader has told itself, and this node is no member any more */
    }
    bool is_other = known.leader >= 0 && known.leader != broker->node_id;
    if (leader < 0 && known.leader != broker->node_id && !group_is_assigned(group)) {
        return; /* a removed replica's term may be above every leader's */
    }
    if (leader < 0 && known.epoch == epoch && is_other) {
        return; /* that this replica does not hear it, as one that has left, changes nothing */
    }
    directory_set(broker->directory, group->id, leader, epoch);
}

void group_started(struct group *group)
{
    if (group->role.is_starting) {
        group->role.is_starting = false;
        replicas_group_started(group->shard->replicas);
    }
}

/* A partition group with one replica has no leader changes to speak of, so they are DEBUG. */
static bool may_log_leader_change(const struct group *group)
{
    return group_is_replicated(group) ? log_event_admit(LOG_EVENT_LEADER) : log_enabled(LOG_DEBUG);
}

static const char *const step_down_texts[] = {
    [RAFT_STAYS] = "",
    [RAFT_TRANSFERRED] = " It has transferred the leadership.",
    [RAFT_LATER_TERM] = " Another replica has begun a later epoch.",
    [RAFT_WITHDRAWN] = " Its replica is offline or closed.",
    [RAFT_REMOVED] = " It is no longer a voter.",
    [RAFT_NO_QUORUM] = " No majority has responded within the election timeout.",
};

static void log_leader_change(const struct group *group, enum raft_step_down step_down)
{
    enum log_level level = group_is_replicated(group) ? LOG_INFO : LOG_DEBUG;
    uint64_t epoch = raft_term(group->raft);
    if (group->topic == NULL) {
        log_at(level, "cluster",
               "This node is %s the active controller (leader of "
               "__cluster_metadata) in epoch %" PRIu64 ".%s",
               group->leads ? "now" : "no longer", epoch, step_down_texts[step_down]);
    } else if (!may_log_leader_change(group)) {
        return;
    } else if (group->leads) {
        log_write(level, "replica",
                  "This broker is now the leader of %s in leader epoch "
                  "%" PRIu64 ", with ISR %s.",
                  GROUP_LABEL(group), epoch, in_sync_text(group).text);
    } else {
        log_write(level, "replica",
                  "This broker is no longer the leader of %s; the leader epoch "
                  "is %" PRIu64 ".%s",
                  GROUP_LABEL(group), epoch, step_down_texts[step_down]);
    }
}

static void begin_leading_log(struct partition *partition)
{
    int64_t end = partition_log_end(partition->log);
    bool keeps = planted(PLANT_OFFSETS_KEPT) && partition->next_offset > end;
    partition->next_offset = keeps ? partition->next_offset : end;
    partition->lead_offset = partition->next_offset;
    partition->lead_ms = clock_monotonic_ms();
    if (!planted(PLANT_PROPOSED_KEPT)) {
        producer_state_forget_from(partition_log_producers(partition->log), partition->next_offset);
    }
}

static void begin_leading(struct group *group)
{
    assert(!group->leads && list_is_empty(&group->proposals.pending) &&
           list_is_empty(&group->proposals.synced));
    group->leads = true;
    group->shard->counters.elections_won++;
    atomic_fetch_add(&group->shard->health.led_groups, group->topic != NULL ? 1 : 0);
    for (int32_t i = 0; i < group->partition_count; i++) {
        struct partition *partition = group->partitions[i];
        for (struct partition *at = partition; at != NULL; at = at->next_log) {
            begin_leading_log(at);
        }
        if (partition->delay != NULL) {
            delay_leader_start(partition->delay);
        }
    }
    lost_tail_lead(group);
    group_move_note(group); /* the leader before may have begun what is wanted no more */
    preference_note(group);
    group_tell_role(group);
    in_sync_begin(group);
    log_leader_change(group, RAFT_STAYS);
    peers_tell_leader(group->shard, group->id, (int32_t)raft_term(group->raft), in_sync_lag(group));
    if (group->machine != NULL) {
        group->machine->led(group, true);
    }
    group_started(group);
}

void group_lead_when_ready(struct group *group)
{
    bool is_leader = raft_role(group->raft) == RAFT_LEADER && group_is_online(group);
    if (is_leader && !group->leads && !group->recovery.awaits_checkpoint &&
        group->applied_index >= group->role.lead_index) {
        begin_leading(group);
    }
    lost_tail_record(group);
}

/* A later epoch will tell who leads itself; without one, as when no majority is there, nobody
 * might for long. */
static void tell_end(const struct group *group)
{
    int32_t epoch = (int32_t)raft_term(group->raft);
    struct group_leader known = directory_get(group->shard->broker->directory, group->id);
    if (group->leads && known.leader == group->shard->broker->node_id && known.epoch == epoch) {
        peers_tell_end(group->shard, group->id, epoch);
    }
}

void group_stop_leading(struct group *group, enum raft_step_down step_down)
{
    bool led = group->leads;
    tell_end(group);
    group->leads = false;
    group_tell_role(group);
    if (!led) {
        return;
    }
    atomic_fetch_sub(&group->shard->health.led_groups, group->topic != NULL ? 1 : 0);
    log_leader_change(group, step_down);
    in_sync_end(group);
    preference_note(group);
    remote_shard_stop_leading(group);
    for (int32_t i = 0; i < group->partition_count; i++) {
        struct partition *partition = group->partitions[i];
        for (struct partition *at = partition;
             at != NULL && at->log != NULL && !planted(PLANT_PROPOSED_KEPT); at = at->next_log) {
            producer_state_drop_proposed(partition_log_producers(at->log), 0);
        }
        if (partition->delay != NULL) {
            delay_leader_stop(partition->delay);
        }
        transaction_gate_reset(partition);
        partition_wake(partition);
    }
    if (group->machine != NULL) {
        group->machine->led(group, false);
    }
    proposals_fail(group, group_is_online(group) ? STATUS_CLOSED : group_failure(group));
    admission_end(group);
    confirms_end(group);
}

void group_role_changed(struct group *group, enum raft_role role, enum raft_step_down step_down)
{
    int32_t leader = raft_leader(group->raft);
    if (group->topic == NULL && role != RAFT_LEADER && leader != RAFT_NO_NODE) {
        log_info("cluster", "Node %d is the active controller in epoch %" PRIu64 ".", leader,
                 raft_term(group->raft));
    }
    log_debug("replica", "The replica of %s is %s in term %" PRIu64 "; the leader is %d.",
              GROUP_LABEL(group),
              role == RAFT_LEADER     ? "the leader"
              : role == RAFT_FOLLOWER ? "a follower"
                                      : "a candidate",
              raft_term(group->raft), leader);
    for (int32_t i = 0; i < group->partition_count && !group->leads; i++) {
        partition_wake(group->partitions[i]); /* a follower's readers know another epoch */
    }
    if (role == RAFT_LEADER) {
        group->role.lead_index = raft_last_index(group->raft);
        group_tell_role(group); /* nobody leads yet, until all that came before is applied */
        return;
    }
    group_stop_leading(group, step_down);
    install_cancel(group);
    if (raft_leader(group->raft) != RAFT_NO_NODE) {
        group_started(group);
    }
}
