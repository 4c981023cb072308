/* Reads the delayed records of an intake log as a read_committed consumer would: below the last
 * stable offset, and without those of aborted transactions. */
#ifndef OTTLA_STORAGE_DELAY_INTAKE_READER_H
#define OTTLA_STORAGE_DELAY_INTAKE_READER_H

#include "storage/delay/schedule_format.h"
#include "storage/partition_log.h"

/* Offers `take` the records from *offset on, and moves *offset past those that it accepts. A body
 * is valid during the call. STATUS_NOT_FOUND: the last stable offset is reached. STATUS_LIMIT:
 * `take` returned false, or about `max_bytes` were read. Other errors are those of log_read_chunk.
 */
MUST_USE enum status intake_read(struct partition_log *log, int64_t *offset, size_t max_bytes,
                                 bool (*take)(void *context, const struct waiting_record *record),
                                 void *context);

#endif
