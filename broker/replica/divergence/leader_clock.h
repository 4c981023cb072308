/* The time by which a replica expires data. One wrong clock must not delete records, so a second
 * replica confirms it.
 *
 * That time serves retention, local retention, the compaction lags and the expiry of tombstones.
 * A follower takes the earlier of its own clock and its leader's, and without a leader nothing
 * expires. A leader takes its own, unless that is more than a minute ahead of every reachable
 * member's; it then takes the latest of those. A node whose clock stays ahead keeps its
 * tombstones longer by that difference. */
#ifndef OTTLA_BROKER_REPLICA_DIVERGENCE_LEADER_CLOCK_H
#define OTTLA_BROKER_REPLICA_DIVERGENCE_LEADER_CLOCK_H

#include <stdint.h>

struct group;

/* The leader's wall clock as of its last PeerClock; 0 without a leader. */
int64_t leader_clock_ms(const struct group *group);

/* The earlier of that and the local clock. A leader that is more than a minute ahead of every
 * reachable member takes the latest of their clocks. */
int64_t leader_clock_expiry_ms(const struct group *group);

#endif
