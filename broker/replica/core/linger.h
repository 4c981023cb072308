/* The time for which entries wait for spare replicas (docs/internals/raft.md):
 * ottla.replica.linger.ms.
 *
 * One timer serves all groups of a shard, so that what they have for another node leaves in one
 * frame and is one write there. It runs from the first group that asks; later ones wait less.
 */
#ifndef OTTLA_BROKER_REPLICA_CORE_LINGER_H
#define OTTLA_BROKER_REPLICA_CORE_LINGER_H

#include <stdint.h>

#include "base/list.h"
#include "broker/net/shard.h"

struct group;

/* Of a shard. */
struct lingering {
    struct list groups;          /* that are owed RAFT_EVENT_LINGERED */
    struct shard_timer timer;    /* set while there are any */
    uint32_t wait_ms;
};

/* Nothing waits; what does shall wait so long. */
void linger_init(struct lingering *linger, uint32_t wait_ms);

/* For RAFT_ACTION_LINGER: the group is told when the time is over. */
void linger_begin(struct group *group);

/* The group ends; it is told nothing. */
void linger_leave(struct group *group);

#endif
