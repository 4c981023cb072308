/* The uncompacted history of a partition, and the check that a log is a valid compaction of it. */
#ifndef OTTLA_TESTS_SIM_LOG_ORACLE_H
#define OTTLA_TESTS_SIM_LOG_ORACLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/view.h"

struct partition_log;

/* Start it zeroed. */
struct log_oracle {
    struct buffer batches;
    int64_t end_offset;
    struct buffer lost_keys; /* log_oracle_cut */
    /* Of the last check: */
    size_t record_count; /* data records in the log */
    size_t tombstone_count;
    size_t marker_count;
    char why[200];
};

/* Adds the next committed batch. */
void log_oracle_add(struct log_oracle *oracle, struct view batch);

/* The batches from this offset on are lost. So may be the values that their records superseded,
 * if the cleaner has run before the loss. */
void log_oracle_cut(struct log_oracle *oracle, int64_t offset);

/* Null if the log is sound, else the first violation. In any log, records are unchanged, a reader
 * reaches the log end, no transaction is open beyond its marker, and none has another outcome. In a
 * log that has the whole history, each key also has its latest committed value or is deleted, and
 * nothing from the last stable offset on is missing. */
const char *log_oracle_check(struct log_oracle *oracle, struct partition_log *log);

/* Reads whole batches from the log, as partition_log_read does, and appends them. False on
 * error. */
bool log_oracle_read(struct partition_log *log, int64_t offset, size_t max_bytes,
                     struct buffer *out);

/* Releases the history. */
void log_oracle_free(struct log_oracle *oracle);

#endif
