/* The gaps of a share partition at its coordinator, and what resets and replays do to its state.
 *
 * A replay is a ReadShareGroupStateSummary with a range. It lowers the start offset, marks the
 * records between the gaps as archived, and fences the leader. */
#ifndef OTTLA_BROKER_COORDINATOR_SHARE_GAPS_H
#define OTTLA_BROKER_COORDINATOR_SHARE_GAPS_H

#include "broker/coordinator/share/state.h"
#include "protocol/gaps.h"

/* Of an account. Older gaps are merged, so that no record that was given up is forgotten. */
enum { SHARE_MAX_GAPS = 1000 };

/* Adds to `found` the open records that a reset to `start` passes over. */
void share_gaps_of_reset(const struct share_snapshot_value *value, int64_t start, struct view actor,
                         int64_t now_ms, struct gaps *found);

/* Makes the records in [first, end) that were given up available again, with no deliveries, and
 * takes them out of the account. Returns whether there were any. */
bool share_gaps_replay(struct share_snapshot_value *value, struct gaps *account, int64_t first,
                       int64_t end);

#endif
