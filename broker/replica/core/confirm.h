/* Whether this node still leads a group, for answers that only a leader may give.
 *
 * A leader that was paused or cut off believes for a while that it leads, while another one already
 * does. What it appends then is not committed; but what it refuses or reports from its own state
 * (a sequence out of order, an offset beyond the end, a committed offset) would be wrong. Such
 * answers wait for a round of heartbeats that a majority answers (docs/internals/raft.md, READ);
 * all that ask
 * while one is under way share the next, but for those who ask for different nodes. In a group with
 * one voter there is nothing to wait for.
 */
#ifndef OTTLA_BROKER_REPLICA_CORE_CONFIRM_H
#define OTTLA_BROKER_REPLICA_CORE_CONFIRM_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/replica/append.h"

struct group;

/* A replica's ReadIndex rounds, which are numbered from 1. */
struct group_confirms {
    struct list waiting; /* struct confirm, oldest first */
    uint64_t round; /* the latest that has begun */
    uint64_t ended; /* the latest that has ended */
};

/* For the group: a majority has answered a round, or will not; entries were applied; it closes. */
void confirms_ready(struct group *group, uint64_t round, uint64_t index);
void confirms_failed(struct group *group, uint64_t round);
void confirms_applied(struct group *group);
void confirms_end(struct group *group);

#endif
