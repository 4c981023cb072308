/* Counts of the partitions of topics by their state. */
#ifndef OTTLA_CLIENT_ADMIN_PARTITION_COUNTS_H
#define OTTLA_CLIENT_ADMIN_PARTITION_COUNTS_H

#include "client/metadata.h"

struct partition_counts {
    int32_t all;
    int32_t under_replicated;
    int32_t offline;
};

/* Adds the partitions of a topic. */
static inline void partition_counts_add(struct partition_counts *counts,
                                        const struct topic_info *topic)
{
    EACH(partition, topic->partitions) {
        counts->all++;
        counts->under_replicated += partition->isr.count < partition->replicas.count;
        counts->offline += partition->leader < 0;
    }
}

#endif
