/* The members and the lag of many groups, for lists. They are read in parts, so that the memory
 * does not grow with the partitions of all groups. */
#ifndef OTTLA_CLIENT_ADMIN_STEERING_GROUP_TOTALS_H
#define OTTLA_CLIENT_ADMIN_STEERING_GROUP_TOTALS_H

#include "client/admin/steering/ages.h"

struct group_totals {
    int32_t members; /* this and the next but one: -1 if unknown */
    struct total_lag lag;
    int64_t lag_seconds;
    const char *state; /* null after a failure */
    bool has_topics;   /* it reads one of the chosen topics */
    struct failure failure;
};

#define GROUP_TOTALS_UNKNOWN ((struct group_totals){-1, TOTAL_LAG_UNKNOWN, -1})

struct totals_reader {
    struct client *client;
    struct arena *arena;
    struct strings topics; /* only these count; empty: all */
    int32_t part_size;     /* this and the next start as zero */
    struct silent_brokers silent;
};

/* Fills the totals of the first groups, at least one, and returns their number. */
int32_t admin_read_totals(struct totals_reader *reader, const struct group_listing *groups,
                          int32_t count, struct group_totals *totals);

#endif
