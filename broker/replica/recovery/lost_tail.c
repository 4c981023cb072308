/* The event is not stored. The leader that it elected may fail before it has moved the groups, but
 * then it has taken no record either. So any replica that may have seen the event reports the
 * partitions that have had no record since. */
#include "broker/replica/recovery/lost_tail.h"

#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"

static void report(struct partition *partition, bool is_likely)
{
    struct group *group = partition->group;
    if (is_likely) {
        partition->lost_tail = (struct partition_lost_tail){
            partition_log_end(partition->log), group->shard->metadata->cluster->next_producer_id};
    }
    if (group->machine == NULL && !group->is_restoring) {
        group->lost_tail.report =
            group->shard->replicas->listener->tail_lost(group->shard, partition, is_likely);
    }
}

void lost_tail_open(struct group *group)
{
    if (raft_may_lack_tail(group->raft)) {
        group->lost_tail.crash_term = (uint32_t)raft_term(group->raft);
    }
}

void lost_tail_lead(struct group *group)
{
    struct group_lost_tail *state = &group->lost_tail;
    uint32_t unclean_term = (uint32_t)raft_unclean_term(group->raft);
    bool is_likely =
        raft_election_may_have_lost(group->raft) || raft_term(group->raft) == unclean_term;
    int64_t quiet_term = state->crash_term > 0 ? (int64_t)state->crash_term + 1 : -1;
    if (state->unclean_term != unclean_term && unclean_term > quiet_term) {
        quiet_term = unclean_term;
    }
    state->unclean_term = unclean_term;
    state->crash_term = 0;
    for (int32_t i = 0; group->topic != NULL && i < group->partition_count; i++) {
        struct partition *partition = group->partitions[i];
        if (is_likely || partition_log_latest_epoch(partition->log) < quiet_term) {
            report(partition, is_likely);
        }
    }
}

void lost_tail_declare(struct replicas *replicas)
{
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        for (int32_t i = 0; group->leads && group->topic != NULL && i < group->partition_count;
             i++) {
            report(group->partitions[i], true);
        }
    }
}

bool lost_tail_holds(const struct group *group)
{
    return group->lost_tail.report > group->shard->replicas->released_report;
}

void lost_tail_release(struct replicas *replicas, uint64_t report)
{
    if (report > replicas->released_report) {
        replicas->released_report = report;
        admission_wake(replicas);
    }
}
