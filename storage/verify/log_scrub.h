/* Verifies the segment files of an open log in small steps on the reader threads. It uses direct
 * I/O where that exists, so it checks the disk's copy and leaves the page cache as it is. Corrupt
 * ranges are recorded as by any read (log_repair.h). All functions run on the log's shard. */
#ifndef OTTLA_STORAGE_VERIFY_LOG_SCRUB_H
#define OTTLA_STORAGE_VERIFY_LOG_SCRUB_H

#include <stdint.h>

#include "base/status.h"

struct log_scrub;
struct partition_log;

/* `status` is STATUS_CORRUPT for one corrupt range, new or known, and STATUS_OUT_OF_RANGE for one
 * below the log start offset, which is never repaired. After any other error the rest of the file
 * at `path` is skipped. */
typedef void (*log_scrub_callback)(void *context, enum status status, uint64_t read_bytes,
                                   const char *path);

/* A scrub of the batches that the log's files have now. It may outlive the log. */
struct log_scrub *log_scrub_new(const struct partition_log *log, log_scrub_callback done,
                                void *context);

/* Starts a step; the callback runs later, also if the log is closed meanwhile.
 * STATUS_NOT_FOUND: the scrub is complete. STATUS_BUSY: the cleaner is swapping the segment. */
MUST_USE enum status log_scrub_step(struct log_scrub *scrub, struct partition_log *log);

/* No step may be in flight. Null is allowed. */
void log_scrub_free(struct log_scrub *scrub);

#endif
