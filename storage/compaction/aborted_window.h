/* Tells the cleaner which batches are aborted. It reads the segments' .txnindex files and holds
 * only the transactions that overlap a window of offsets, which bounds its memory. */
#ifndef OTTLA_STORAGE_COMPACTION_ABORTED_WINDOW_H
#define OTTLA_STORAGE_COMPACTION_ABORTED_WINDOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "protocol/records.h"
#include "storage/log_aborted.h"

/* A segment as it was when the cleaning began. */
struct source_segment {
    int64_t base_offset;
    uint64_t size_bytes;
    uint64_t aborted_bytes; /* of its .txnindex */
    int64_t period;         /* only segments of the same period are merged */
};

/* Set the first three fields and zero the rest. */
struct aborted_window {
    const char *directory;
    const struct source_segment *segments; /* all of the log, the active one included */
    size_t segment_count;
    int64_t end_offset;  /* of the window */
    size_t next_segment; /* where the entries start that later windows may need */
    uint64_t next_position;
    struct buffer txns; /* struct aborted_txn, by producer id and first offset */
};

/* Whether the data batch, which is in segment `number`, is aborted. Offsets must rise from call to
 * call. The files of earlier segments are not read. */
MUST_USE enum status aborted_window_check(struct aborted_window *window, size_t number,
                                          const struct batch_header *header, bool *is_aborted);

/* Calls `each` for the entries of segment `number` from byte `position` on, until it returns false.
 * STATUS_CORRUPT: an entry is invalid. */
MUST_USE enum status aborted_window_scan(const struct aborted_window *window, size_t number,
                                         uint64_t position,
                                         bool (*each)(void *context, const struct aborted_txn *txn),
                                         void *context);

/* Releases the memory. The next check may be for any offset. */
void aborted_window_reset(struct aborted_window *window);

#endif
