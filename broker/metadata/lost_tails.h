/* The latest lost tails of each partition, as LostTailRecords in a record table
 * (docs/internals/replication.md, "Lost tails"). Both epochs and end offsets ascend in a partition,
 * because a tail replaces the earlier ones that it covers. */
#ifndef OTTLA_BROKER_METADATA_LOST_TAILS_H
#define OTTLA_BROKER_METADATA_LOST_TAILS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/uuid.h"

struct lost_tail_record;
struct record_table;

enum { LOST_TAILS_PER_PARTITION = 16 };

/* The lost tails of a partition, as they concern a position in its log. */
struct lost_tail {
    int32_t epoch;      /* of the latest one; 0: none */
    int64_t end_offset; /* a position beyond it is in a lost tail; INT64_MAX: none is */
};

/* For a position that was valid in this leader epoch. */
struct lost_tail lost_tails_find(const struct record_table *table, struct uuid topic_id,
                                 int32_t partition, int32_t valid_epoch);

/* Copies the partition's tails, oldest first, and returns their number. */
int32_t lost_tails_list(const struct record_table *table, struct uuid topic_id, int32_t partition,
                        struct lost_tail out[LOST_TAILS_PER_PARTITION]);

/* Adds a valid record that is later than the partition's others. Returns whether it did. */
bool lost_tails_add(struct record_table **table, const struct lost_tail_record *record);

/* Returns whether the topic had any. */
bool lost_tails_remove_topic(struct record_table **table, struct uuid topic_id);

#endif
