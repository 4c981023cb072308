/* The start of a group's last rebalance, for DescribeRebalance. It is not stored in the log. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_LAST_REBALANCE_H
#define OTTLA_BROKER_COORDINATOR_GROUP_LAST_REBALANCE_H

#include <stdint.h>

#include "base/view.h"

enum { REBALANCE_REASON_BYTES = 400 }; /* longer reasons are cut */

struct last_rebalance {
    int64_t time_ms;
    struct view reason; /* owned (texts.h); null: none since the load */
    uint32_t count;     /* of rebalances since the load */
};

/* Replaces it. A `member` that is not null is the subject of the reason. */
void last_rebalance_set(struct last_rebalance *last, int64_t now_ms, struct view member,
                        const char *reason);

#endif
