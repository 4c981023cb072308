/* A busy log is never idle, so the node works towards one goal at a time: first its Raft replica
 * must reach it, and then every shard. It is current if that took less than METADATA_LAG_MS. */
#include "broker/quorum/lag/metadata_progress.h"

#include "broker/peer/peers.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/read/log_info.h"
#include "broker/replica/replicas.h"

static uint64_t stored_index(const struct group *group)
{
    uint64_t durable = raft_durable_index(group->raft);
    return group->applied_index < durable ? group->applied_index : durable;
}

/* Only work that the goal waits for counts. */
static uint64_t position_of(const struct metadata_log *log)
{
    const struct group *group = log->group;
    if (log->progress.is_applied) {
        uint64_t position = (uint64_t)metadata_delivered(log->broker);
        for (int i = 0; i < log->broker->shard_count; i++) {
            position += atomic_load(&log->broker->shards[i].replicas->lag.round_steps);
        }
        return position;
    }
    if (claims_is_held(&group->claims, CLAIM_CATCH_UP)) {
        return (uint64_t)replica_end(group->partitions[0], READ_UNCOMMITTED);
    }
    return stored_index(group);
}

void metadata_progress_tick(struct metadata_log *log, uint64_t now_ms)
{
    struct metadata_progress *progress = &log->progress;
    struct metadata_lag *lag = &log->broker->shards[0].replicas->lag;
    if (!log->announced || log->group == NULL || log->group->storage != STATUS_OK) {
        return;
    }
    uint64_t commit = raft_commit_index(log->group->raft);
    commit = commit > lag->leader_commit ? commit : lag->leader_commit;
    progress->goal_index = progress->goal_index < commit ? progress->goal_index : commit;
    if (!progress->is_applied && stored_index(log->group) >= progress->goal_index) {
        progress->is_applied = true;
        progress->goal_offset = log->rounds_end;
    }
    uint64_t position = position_of(log);
    bool is_reached =
        progress->is_applied && metadata_delivered(log->broker) >= progress->goal_offset;
    bool awaits_controller = !progress->is_applied && !peers_has_controller(log->broker);
    if (is_reached || awaits_controller || position != progress->position) {
        atomic_fetch_add(&lag->advances, 1);
    }
    progress->position = position;
    if (is_reached && now_ms - progress->goal_ms < METADATA_LAG_MS) {
        atomic_fetch_add(&lag->catch_ups, 1);
    }
    if (is_reached) {
        *progress = (struct metadata_progress){.goal_index = commit, .goal_ms = now_ms};
    }
}
