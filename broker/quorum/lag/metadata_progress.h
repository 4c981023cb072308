/* Measures whether this node's metadata follows the active controller's, for
 * broker/replica/leadership/metadata_lag.h. */
#ifndef OTTLA_BROKER_QUORUM_LAG_METADATA_PROGRESS_H
#define OTTLA_BROKER_QUORUM_LAG_METADATA_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct metadata_log;

/* Start it zeroed. */
struct metadata_progress {
    uint64_t goal_index; /* the active controller's commit index at goal_ms */
    uint64_t goal_ms;
    int64_t goal_offset; /* of the log, if is_applied */
    bool is_applied;     /* goal_index is durable and in the image */
    uint64_t position;   /* changes with every step towards the goal */
};

/* Time passes; on shard 0. */
void metadata_progress_tick(struct metadata_log *log, uint64_t now_ms);

#endif
