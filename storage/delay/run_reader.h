/* Reads several runs of a schedule log as one sequence in key order. A page is read only when its
 * run may have the next record. A reader lives for one step of the schedule. */
#ifndef OTTLA_STORAGE_DELAY_RUN_READER_H
#define OTTLA_STORAGE_DELAY_RUN_READER_H

#include "storage/delay/schedule_format.h"
#include "storage/partition_log.h"

struct run_cursor {
    struct schedule_run *run;
    struct buffer chunk;
    struct view batches; /* of the chunk, after the current page */
    struct view page;    /* after `record` */
    struct waiting_record record;
    size_t record_bytes; /* 0: `record` is not loaded */
};

/* The caller sets the first two fields and zeroes the rest. */
struct run_reader {
    struct partition_log *log;
    int64_t credit_bytes; /* reads stop when it is spent */
    size_t cursor_count;
    size_t heap_count;
    struct run_cursor cursors[SCHEDULE_RUNS_MAX];
    struct run_cursor *heap[SCHEDULE_RUNS_MAX]; /* by run->first */
};

/* Replaces `chunk` by whole batches from `offset` on, at least one. Errors are those of
 * partition_log_read, and STATUS_CORRUPT if the log lacks the offset. */
MUST_USE enum status log_read_chunk(struct partition_log *log, int64_t offset, size_t max_bytes,
                                    struct buffer *chunk);

/* Adds a run that has records. */
void run_reader_add(struct run_reader *reader, struct schedule_run *run);

/* The record with the lowest key, valid until the next call. STATUS_NOT_FOUND: none is due at
 * `until_ms`. STATUS_LIMIT: the credit is spent. Other errors are those of log_read_chunk and
 * schedule_item_read. */
MUST_USE enum status run_reader_peek(struct run_reader *reader, int64_t until_ms,
                                     const struct waiting_record **record);

/* Removes the record of the last run_reader_peek from its run. */
void run_reader_pop(struct run_reader *reader);

/* Releases the buffers and forgets the runs. */
void run_reader_clear(struct run_reader *reader);

#endif
