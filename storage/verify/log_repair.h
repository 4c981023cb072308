/* Corruption in an open partition log, as its owner sees it: find it, list it, repair it.
 *
 * Reads verify what comes from the disk and record corrupt ranges. A read that starts in such a
 * range fails with STATUS_CORRUPT, one that starts before it ends there, and the rest of the log
 * works as usual. Nothing is removed: a range stays until good batches overwrite it or its segment
 * is deleted. All functions run on the log's shard. */
#ifndef OTTLA_STORAGE_VERIFY_LOG_REPAIR_H
#define OTTLA_STORAGE_VERIFY_LOG_REPAIR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

struct log_read;
struct partition_log;

/* Bytes of a segment file that should hold the batches of [offset, next_offset). */
struct log_corruption {
    int64_t segment; /* its base offset */
    uint64_t position;
    uint64_t length_bytes;
    int64_t offset;
    int64_t next_offset;
    const char *reason; /* static text */
};

/* Appends the bytes of a read of this log to `out` and verifies them, whether or not that was done
 * before. For everything that the broker reads for itself. STATUS_CORRUPT or STATUS_IO leave `out`
 * as it was. */
MUST_USE enum status log_read_copy(struct partition_log *log, const struct log_read *read,
                                   struct buffer *out);

/* Verifies the whole segment that has this offset, in steps on the reader threads. Does nothing if
 * that is in progress. */
void log_verify_segment(struct partition_log *log, int64_t offset);

/* The first known corrupt range that ends above `offset` and the log start offset. */
bool log_find_corruption(const struct partition_log *log, int64_t offset,
                         struct log_corruption *found);

/* Overwrites a corrupt range with another replica's batches of its offsets, which are copied.
 * With STATUS_OK, `done` runs later, also if the log is closed meanwhile.
 * STATUS_INVALID: they are not valid batches of the same total size, as when the replicas have
 * compacted differently, or the segment has hard links.
 * STATUS_NOT_FOUND: the range is gone. STATUS_BUSY: the cleaner runs. Else as io/file.h. */
MUST_USE enum status log_repair(struct partition_log *log, const struct log_corruption *corruption,
                                struct view batches,
                                void (*done)(void *context, enum status status), void *context);

#endif
