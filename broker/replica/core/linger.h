/* The time for which entries wait for spare replicas (docs/internals/raft.md):
 * ottla.replica.linger.ms.
 *
 * One timer serves all groups of a shard, so that what they have for another node leaves in one
 * frame and is one write there. It runs from the first group that asks; later ones wait less.
 *
 * A shard is busy if it proposes many entries, but so few bytes that spares can wait for the next
 * tick within the memory budget. Its timer then serves only groups whose commit is late.
 */
#ifndef OTTLA_BROKER_REPLICA_CORE_LINGER_H
#define OTTLA_BROKER_REPLICA_CORE_LINGER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/net/shard.h"

struct group;

/* Of a shard. */
struct lingering {
    struct list groups;          /* that are owed RAFT_EVENT_LINGERED */
    struct shard_timer timer;    /* set while there are any */
    uint32_t wait_ms;
    bool is_busy; /* by the previous period */
    uint64_t period_end_ms;
    uint64_t period_entries;
    uint64_t period_bytes;
};

/* Nothing waits; what does shall wait so long. */
void linger_init(struct lingering *linger, uint32_t wait_ms);

/* Counts a proposal of the group, and returns whether its shard is busy. */
bool linger_count(struct group *group, size_t bytes);

/* For RAFT_ACTION_LINGER: the group is told when the time is over. */
void linger_begin(struct group *group);

/* The group ends, or needs the event no longer; it is told nothing. */
void linger_leave(struct group *group);

#endif
