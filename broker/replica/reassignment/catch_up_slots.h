/* Decides which catch-ups a leader's shard starts.
 *
 * A catch-up waits only while 16 others to the same node are at least as urgent, no larger, and
 * throttled only if it is too. So it never waits for a copy that is less needed, much larger or
 * slower, or for a node that is slow. There is no queue: Raft asks again at each heartbeat. */
#ifndef OTTLA_BROKER_REPLICA_REASSIGNMENT_CATCH_UP_SLOTS_H
#define OTTLA_BROKER_REPLICA_REASSIGNMENT_CATCH_UP_SLOTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

struct group;

struct catch_up_slots {
    struct list taken;   /* struct catch_up_slot */
    struct list waiting; /* struct catch_up_wait, the latest refusal last */
};

struct catch_up_slot {
    struct list_link link;
    int32_t node;
    int need; /* the most urgent is 0 */
    int size_class;
    bool is_throttled;
};

/* A part of each partition group. */
struct catch_up_wait {
    struct list_link link;
    uint64_t refused_ms;
};

/* Takes a slot for the replica on the node, or notes that it waits. To release it, take the slot
 * off its list. */
bool catch_up_slots_take(struct group *group, int32_t node, struct catch_up_slot *slot);

/* The group leads no more. */
void catch_up_slots_end_wait(struct group *group);

#endif
