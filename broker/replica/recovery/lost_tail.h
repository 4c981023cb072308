/* The event that a log may have lost committed records, whose offsets new ones will get
 * (docs/internals/replication.md, "Lost tails").
 *
 * The leader reports each partition to the layer above, which moves groups back to the log's end,
 * and holds the producers' appends meanwhile. */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_LOST_TAIL_H
#define OTTLA_BROKER_REPLICA_RECOVERY_LOST_TAIL_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/replica/admin.h"

struct group;
struct replicas;

/* A replica's state; zero when it opens. */
struct group_lost_tail {
    uint64_t report;       /* the number of its latest report */
    uint32_t unclean_term; /* of the latest unclean election that it has reported */
    uint32_t crash_term;   /* its term at a start with a lost tail, until it first leads */
};

/* The latest event in a partition that this replica has led. Zero: none. */
struct partition_lost_tail {
    int64_t end_offset;
    int64_t producer_ids; /* lower ids were allocated before it */
};

/* The replica has opened. */
void lost_tail_open(struct group *group);

/* The replica begins to lead, and has applied its whole log. */
void lost_tail_lead(struct group *group);

/* Whether producers must wait. */
bool lost_tail_holds(const struct group *group);

#endif
