/* Checksums of the files of a log that have none in Kafka's format, and cannot be compared with
 * the batches cheaply: leader-epoch-checkpoint and each .txnindex. The partition group's checkpoint
 * stores them. A file that does not match at the next open is rebuilt from the log. The checkpoint
 * also has the CRC of the last batch, which tells the log from another one of the same length. */
#ifndef OTTLA_STORAGE_VERIFY_LOG_CHECKSUMS_H
#define OTTLA_STORAGE_VERIFY_LOG_CHECKSUMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

struct batch_header;
struct log_recovery;
struct log_segment;
struct partition_log;

/* Appends the checksums for a checkpoint with these offsets. It is synced up to next_offset. */
void log_checksums_save(struct partition_log *log, int64_t log_start, int64_t next_offset,
                        struct buffer *out);

/* At open: whether the leader epochs that were loaded match. True if `given` has no checksums. */
bool log_checksums_match_epochs(struct partition_log *log, const struct log_recovery *given);

/* At open: false if the checkpoint ends with another batch in the place of this one. */
bool log_checksums_match_last(const struct partition_log *log, const struct log_recovery *given,
                              const struct log_segment *segment, const struct batch_header *header);

/* Whether the log holds this batch, which starts below its end, or has deleted it. Reads no file:
 * a leader epoch has one batch at an offset, and the last batch's CRC is known. */
bool log_checksums_have_batch(const struct partition_log *log, const struct batch_header *header);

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
