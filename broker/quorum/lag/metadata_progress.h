/* Measures whether this node's metadata follows the active controller's, for
 * broker/replica/leadership/metadata_lag.h. */
#ifndef OTTLA_BROKER_QUORUM_LAG_METADATA_PROGRESS_H
#define OTTLA_BROKER_QUORUM_LAG_METADATA_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

struct config;
struct metadata_log;

/* The commit index that a node works towards. One goal may take any time while the node advances,
 * as a large change does. But a node that has taken broker.session.timeout.ms is late: its progress
 * no longer counts, until it reaches a goal within that time. */
struct lag_goal {
    uint64_t index;
    uint64_t set_ms; /* monotonic; 0: there has been no goal */
    bool is_late;
};

/* Start it zeroed. */
struct metadata_progress {
    struct lag_goal goal;
    int64_t goal_offset; /* of the log, if is_applied */
    bool is_applied;     /* the goal is durable and in the image */
    uint64_t position;   /* changes with every step towards the goal */
};

/* The goal is reached, and `index` is the next one. */
void lag_goal_advance(struct lag_goal *goal, const struct config *config, uint64_t index,
                      uint64_t now_ms);

/* Time passes; on shard 0. */
void metadata_progress_tick(struct metadata_log *log, uint64_t now_ms);

#endif
