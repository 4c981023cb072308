/* A busy log is never idle, so the node works towards one goal at a time: first its Raft replica
 * must reach it, and then every shard. It is current if that took less than METADATA_LAG_MS. */
#include "broker/quorum/lag/metadata_progress.h"

#include "base/min_max.h"
#include "broker/peer/peers.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/machine.h"
#include "broker/replica/status.h"

void lag_goal_advance(struct lag_goal *goal, const struct config *config, uint64_t index,
                      uint64_t now_ms)
{
    uint64_t timeout_ms =
        max_u64((uint64_t)config_int(config, CONFIG_BROKER_SESSION_TIMEOUT_MS), METADATA_LAG_MS);
    bool is_late = goal->set_ms != 0 && now_ms - goal->set_ms >= timeout_ms;
    *goal = (struct lag_goal){index, now_ms, is_late};
}

void metadata_progress_tick(struct metadata_log *log, uint64_t now_ms)
{
    struct metadata_progress *progress = &log->progress;
    if (!log->announced || log->group == NULL || group_status(log->group).is_offline) {
        return;
    }
    const struct metadata_position at = metadata_group_position(log->group);
    struct lag_goal *goal = &progress->goal;
    goal->index = min_u64(goal->index, at.commit_index);
    if (!progress->is_applied && at.stored_index >= goal->index) {
        progress->is_applied = true;
        progress->goal_offset = log->rounds_end;
    }
    /* Only work that the goal waits for counts. */
    int64_t applied = metadata_rounds_applied(log);
    uint64_t position = progress->is_applied ? (uint64_t)applied + at.round_steps : at.work;
    bool is_reached = progress->is_applied && applied >= progress->goal_offset;
    bool is_current = is_reached && now_ms - goal->set_ms < METADATA_LAG_MS;
    bool has_advanced = is_reached || position != progress->position;
    bool awaits_controller = !progress->is_applied && !peers_has_controller(log->broker);
    progress->position = position;
    if (is_reached) {
        progress->is_applied = false;
        lag_goal_advance(goal, log->broker->config, at.commit_index, now_ms);
    }
    metadata_group_note_progress(log->group, awaits_controller || (has_advanced && !goal->is_late),
                                 is_current);
}
