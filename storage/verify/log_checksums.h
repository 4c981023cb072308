/* Checksums of the files of a log that have none in Kafka's format, and cannot be compared with
 * the batches cheaply: leader-epoch-checkpoint and each .txnindex. The partition group's checkpoint
 * stores them. A file that does not match at the next open is rebuilt from the log. */
#ifndef OTTLA_STORAGE_VERIFY_LOG_CHECKSUMS_H
#define OTTLA_STORAGE_VERIFY_LOG_CHECKSUMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

struct log_recovery;
struct log_segment;
struct partition_log;

/* Appends the checksums for a checkpoint with these offsets. It is synced up to next_offset. */
void log_checksums_save(struct partition_log *log, int64_t log_start, int64_t next_offset,
                        struct buffer *out);

/* At open: whether the leader epochs that were loaded match. True if `given` has no checksums. */
bool log_checksums_match_epochs(struct partition_log *log, const struct log_recovery *given);

/* At open: sets `*has_mismatch` if a .txnindex is missing or differs. Errors are those of reads. */
MUST_USE enum status log_checksums_match_aborted(struct partition_log *log,
                                                 const struct log_recovery *given,
                                                 bool *has_mismatch);

/* At the end of an open: takes the .txnindex files as they are now. */
MUST_USE enum status log_checksums_load(struct partition_log *log);

/* Compares the segment's .txnindex with its checksum, as part of the shard's non-blocking read.
 * STATUS_CORRUPT: it differs or is missing. */
MUST_USE enum status log_checksums_check_aborted(struct partition_log *log,
                                                 struct log_segment *segment);

#endif
