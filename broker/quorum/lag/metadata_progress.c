/* A busy log is never idle, so the node works towards one goal at a time: first its Raft replica
 * must reach it, and then every shard. It is current if that took less than METADATA_LAG_MS. */
#include "broker/quorum/lag/metadata_progress.h"

#include "broker/peer/peers.h"
#include "broker/quorum/metadata_state.h"
#include "broker/replica/machine.h"
#include "broker/replica/status.h"

void metadata_progress_tick(struct metadata_log *log, uint64_t now_ms)
{
    struct metadata_progress *progress = &log->progress;
    if (!log->announced || log->group == NULL || group_status(log->group).is_offline) {
        return;
    }
    const struct metadata_position at = metadata_group_position(log->group);
    uint64_t commit = at.commit_index;
    progress->goal_index = progress->goal_index < commit ? progress->goal_index : commit;
    if (!progress->is_applied && at.stored_index >= progress->goal_index) {
        progress->is_applied = true;
        progress->goal_offset = log->rounds_end;
    }
    /* Only work that the goal waits for counts. */
    uint64_t position =
        progress->is_applied ? (uint64_t)metadata_delivered(log->broker) + at.round_steps : at.work;
    bool is_reached =
        progress->is_applied && metadata_delivered(log->broker) >= progress->goal_offset;
    bool awaits_controller = !progress->is_applied && !peers_has_controller(log->broker);
    metadata_group_note_progress(log->group,
                                 is_reached || awaits_controller || position != progress->position,
                                 is_reached && now_ms - progress->goal_ms < METADATA_LAG_MS);
    progress->position = position;
    if (is_reached) {
        *progress = (struct metadata_progress){.goal_index = commit, .goal_ms = now_ms};
    }
}
