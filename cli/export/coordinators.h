/* Moves groups to Kafka's partitions of __consumer_offsets. Unless a cluster began with a takeover,
 * it maps a group id with a negative hash to another partition than Kafka does. */
#ifndef OTTLA_CLI_EXPORT_COORDINATORS_H
#define OTTLA_CLI_EXPORT_COORDINATORS_H

#include "cli/export/source.h"

struct compacted_records {
    struct export_state_compacted_record *items;
    int32_t count;
};

/* The latest record of each key and those of open transactions, in the order of the log. */
bool coordinators_compact(struct arena *arena, const struct source_log *log,
                          struct compacted_records *records);

/* The other partition of __consumer_offsets between which and this one groups move. */
int32_t coordinators_counterpart(int32_t partition, int32_t partition_count);

/* Appends to a partition's new log the records of the groups that Kafka maps to it. */
void coordinators_add_groups(struct source_log *log, struct compacted_records records,
                             int32_t partition, int32_t partition_count, int32_t leader_epoch);

/* Appends to a log of __transaction_state, so that an open transaction with offsets also ends in
 * the partitions to which these have moved. */
bool coordinators_extend_transactions(struct arena *arena, struct source_log *log,
                                      int32_t offsets_partition_count, int32_t leader_epoch);

#endif
