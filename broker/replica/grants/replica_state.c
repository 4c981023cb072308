/* A recovering replica may have whole logs and no Raft state, so the logs' epochs count too. */

#include "base/memory.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/replica/core/group.h"
#include "broker/replica/divergence/compare.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/peer_service.h"
#include "messages/errors.h"

struct peer_survey_response_replica replica_state_of(const struct group *group)
{
    if (group == NULL || group->topic == NULL || !atomic_load(&group->shard->broker->serving)) {
        return (struct peer_survey_response_replica){KAFKA_REPLICA_NOT_AVAILABLE};
    }
    if (!group_is_online(group) || divergence_witness(group) >= 0) {
        return (struct peer_survey_response_replica){KAFKA_KAFKA_STORAGE_ERROR};
    }
    size_t count;
    const struct raft_member *members = raft_members(group->raft, &count);
    struct peer_survey_response_replica state = {
        .can_vote = group->recovery.loss == NULL && !raft_is_superseded(group->raft),
        .lost_tail = raft_may_lack_tail(group->raft),
        .term = (int64_t)raft_term(group->raft),
        .last_term = (int64_t)raft_last_term(group->raft),
        .last_index = (int64_t)raft_last_index(group->raft),
        .end_offsets = memory_new_zero((size_t)group->partition_count, sizeof(int64_t)),
        .end_offsets_count = group->partition_count,
        .members = memory_new_zero(count, sizeof *state.members),
        .members_count = (int32_t)count};
    for (size_t i = 0; i < count; i++) {
        state.members[i].node_id = members[i].id;
        state.members[i].flags = (int8_t)members[i].flags;
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        int32_t epoch = partition_log_latest_epoch(group->partitions[i]->log);
        state.last_term = epoch > state.last_term ? epoch : state.last_term;
        state.end_offsets[i] = compare_end_offset(group->partitions[i]);
    }
    int64_t unclean_term = (int64_t)raft_unclean_term(group->raft);
    if (raft_is_superseded(group->raft) && (int64_t)raft_last_term(group->raft) >= unclean_term) {
        state.last_term = unclean_term - 1; /* the survey must see on which side it is */
    }
    int64_t epoch = directory_get(group->shard->broker->directory, group->id).epoch;
    state.term = epoch > state.term ? epoch : state.term;
    return state;
}
