/* Planned leadership transfers, which wait for the holds of broker/replica/read.h. */
#ifndef OTTLA_BROKER_REPLICA_LEADERSHIP_PLANNED_TRANSFER_H
#define OTTLA_BROKER_REPLICA_LEADERSHIP_PLANNED_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>

struct group;

struct planned_transfer {
    int32_t epoch; /* to which the other fields belong */
    uint32_t holds;
    uint64_t began_ms; /* monotonic, like the next */
    uint64_t until_ms; /* after it, the transfer counts as failed */
    bool is_pending;   /* the last release transfers to `node` */
    int32_t node;
};

/* The leader is about to step down. Notifies the holders, and returns whether there are none. */
bool planned_transfer_prepare(struct group *group);

/* Transfers the leadership to the node, or to any for RAFT_NO_NODE, as soon as it has no holds. */
void planned_transfer_start(struct group *group, int32_t node);

#endif
