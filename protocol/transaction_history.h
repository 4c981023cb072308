/* The coordinator's knowledge of a producer's earlier transactions, with which a leader replaces a
 * lost marker (docs/internals/coordinators.md, "Lost markers"). */
#ifndef OTTLA_PROTOCOL_TRANSACTION_HISTORY_H
#define OTTLA_PROTOCOL_TRANSACTION_HISTORY_H

#include "base/view.h"

struct transaction_history {
    bool is_known;          /* false from a tool */
    int32_t committed_from; /* all ended transactions of the epochs [from, to) have committed */
    int32_t committed_to;
    int64_t unwritten; /* the bits of partitions that the current one has no record in */
};

/* Converts between that struct and those of the messages. */
#define TRANSACTION_HISTORY_AS(type, of) \
    ((struct type){(of).is_known, (of).committed_from, (of).committed_to, (of).unwritten})

static inline int64_t transaction_history_bit(struct view topic, int32_t partition)
{
    uint32_t hash = 0;
    for (size_t i = 0; i < topic.length; i++) {
        hash = (hash + topic.data[i]) * 31;
    }
    return (int64_t)1 << (hash + (uint32_t)partition) % 63;
}

#endif
