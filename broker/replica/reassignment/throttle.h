/* Replication throttles, as Kafka has them: a broker reads for replicas that are listed in
 * follower.replication.throttled.replicas of their topic no more bytes a second than its
 * follower.replication.throttled.rate, and serves partitions that it leads and that are listed in
 * leader.replication.throttled.replicas no faster than its leader.replication.throttled.rate.
 * The balancer's reassignments are also limited to ottla.balance.max.bytes.per.second.
 *
 * What is throttled are reads of logs for replicas that are brought up (install.h), which are not
 * in sync; what replicas in sync get is never held back. A rate is the node's, whichever of its
 * shards reads. What was read costs time before the next read, so that large pieces are held to the
 * rate as well, and so is what several shards read at the same moment.
 */
#ifndef OTTLA_BROKER_REPLICA_REASSIGNMENT_THROTTLE_H
#define OTTLA_BROKER_REPLICA_REASSIGNMENT_THROTTLE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"

struct group;

/* THROTTLE_DIRS is replica.alter.log.dirs.io.max.bytes.per.second, and covers every replica. */
enum throttle_side { THROTTLE_LEADER, THROTTLE_FOLLOWER, THROTTLE_DIRS, THROTTLE_SIDES };

/* Nobody waits longer before he asks again: the rate may have changed. */
enum { THROTTLE_WAIT_MS_MAX = 1000 };

struct throttle_clock {
    _Atomic uint64_t next_ns;
    _Atomic uint64_t rate; /* at which the time until next_ns was charged */
};

/* Of a broker: when the next read is due, on each side. Any thread may look and move it on. */
struct throttle {
    struct throttle_clock kafka[THROTTLE_SIDES];
    struct throttle_clock balance[THROTTLE_SIDES];
};

/* Whether a list (PARTITION:BROKER,... or *) names the replica. What is malformed names nobody. */
bool throttle_lists(struct view list, int32_t partition, int32_t broker);

/* On the leader: whether any throttle applies to a copy to the node. */
bool throttle_applies(const struct group *group, int32_t node);

/* How long this node has to wait before it reads (follower) or serves (leader) the partition; 0: it
 * may at once. */
uint64_t throttle_wait_ms(const struct group *group, int32_t partition, enum throttle_side side);

/* How many bytes it should read or serve at a time, at most `most`. */
size_t throttle_bytes(const struct group *group, int32_t partition, enum throttle_side side,
                      size_t most);

/* So many bytes were read or served. */
void throttle_count(const struct group *group, int32_t partition, enum throttle_side side,
                    size_t bytes);

#endif
