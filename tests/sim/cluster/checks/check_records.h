/* The committed batches of every log of a topic, and the check of segment files against them. */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CHECKS_CHECK_RECORDS_H
#define OTTLA_TESTS_SIM_CLUSTER_CHECKS_CHECK_RECORDS_H

#include "broker/replica/core/partition.h"
#include "tests/sim/log_oracle.h"

/* The history of a log, by the number in its struct partition. Valid until the run ends. */
struct log_oracle *committed_log(struct uuid topic_id, int32_t number);

/* Adds a batch that no replica has appended before. */
void check_records_committed(const struct partition *partition, struct view batch);

/* The batches from this offset on are lost. */
void check_records_cut(const struct partition *partition, int64_t offset);

/* Removes the batches that end below the offset, and then takes one. Empty if none is left. */
struct view take_batch_from(struct view *batches, int64_t offset);

/* Calls `visit` for every open log of every running node, in that node's context. */
void each_replica_log(void (*visit)(const struct partition *partition));

/* Requires log_oracle_check to pass, in the context of the log's node. */
void check_log_against(struct log_oracle *oracle, const struct partition *partition);

/* Reads the raw bytes of all segment files. Each batch must be valid, and a log that is not
 * compacted must have exactly the committed bytes. */
void check_segment_files(void);

/* Forgets the run. */
void check_records_forget(void);

#endif
