/* Verifies the batches of a segment file and finds the extent of corruption. It shares no memory
 * with a log, so it runs on any thread. All reads block.
 *
 * A batch's CRC does not cover its base offset, length and leader epoch. A wrong length fails the
 * CRC, the base offset must continue the previous batch, and the epoch must be the one that the
 * log's leader epochs have for that offset. Next to a gap, the base offset must be that of the
 * offset index (gap_entries.h). */
#ifndef OTTLA_STORAGE_VERIFY_BATCH_CHECK_H
#define OTTLA_STORAGE_VERIFY_BATCH_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "protocol/records.h"
#include "storage/log_epochs.h"
#include "storage/verify/log_repair.h"

struct batch_check {
    struct file *file;  /* borrowed */
    int64_t segment;    /* its base offset */
    uint64_t position;  /* of the next batch */
    int64_t offset;     /* that batch's base offset; with gaps, its min */
    uint64_t end;       /* of the written bytes */
    int64_t end_offset; /* after their last batch; with gaps, its max */
    bool has_gaps;
    bool has_tail;            /* unsynced bytes may follow the batch that ends at end_offset */
    bool is_direct;           /* reads are aligned for FILE_DIRECT */
    uint64_t read_bytes;      /* from the file so far */
    struct log_epochs epochs; /* borrowed; empty if they are not to be compared */
    char index_path[FILE_PATH_MAX]; /* of the offset index; empty if it is not to be compared */
    bool has_pair;                  /* in that index, for the batch that `each` gets */
    /* Gets each valid batch. May be null. */
    void (*each)(void *context, uint64_t position, const struct batch_header *header);
    void *context;
};

/* Advances over the batches that start below `stop`. STATUS_CORRUPT: `found` has the corrupt range,
 * and the check stays at its start. Other errors are those of file_read. */
MUST_USE enum status batch_check_run(struct batch_check *check, uint64_t stop,
                                     struct log_corruption *found);

/* STATUS_CORRUPT unless the bytes at the check's position, up to its end, are one batch by either
 * its length or its CRC. That tells a corrupt last batch from a truncated file. */
MUST_USE enum status batch_check_last(const struct batch_check *check);

/* Whether the batch has the leader epoch that `epochs` has for its offset, if they have one. */
bool batch_has_epoch(const struct log_epochs *epochs, const struct batch_header *header);

#endif
