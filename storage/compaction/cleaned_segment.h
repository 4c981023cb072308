/* A segment that the cleaner writes, and the crash-safe swap that puts it in the place of the
 * segments it was made from.
 *
 *   1. Its files are written as BASE.KIND.ID.tmp and synced. Opening a log removes such files.
 *   2. The indexes are renamed to BASE.KIND.swap.
 *   3. The log file is renamed to BASE.END.swap. This is the commit point.
 *   4. END.log is created if it is missing, the segments between BASE and END are removed, and the
 *      indexes get their names.
 *   5. The log file replaces BASE.log.
 *
 * The directory is synced after each of steps 2 to 5. Recovery repeats steps 4 and 5 if it finds
 * BASE.END.swap. All functions here block. */
#ifndef OTTLA_STORAGE_COMPACTION_CLEANED_SEGMENT_H
#define OTTLA_STORAGE_COMPACTION_CLEANED_SEGMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "storage/log_content.h"

/* Set the first three fields and zero the rest. */
struct cleaned_segment {
    const char *directory;
    uint64_t id;               /* makes the temporary names unique */
    struct write_pacer *pacer; /* may be null */
    int64_t index_interval_bytes;
    int64_t base_offset;
    int64_t end_offset;          /* the base offset of the first segment that it does not replace */
    struct log_segment *segment; /* null until begun; the log takes it at the swap */
    struct file *files[LOG_SEGMENT_FILES];
    struct buffer batches; /* not written yet */
    bool has_files;        /* under their temporary names */
};

/* Creates the files. */
MUST_USE enum status cleaned_segment_begin(struct cleaned_segment *cleaned, int64_t base_offset,
                                           int64_t now_ms);

/* Indexes the batch that was just appended to `batches`. */
void cleaned_segment_note(struct cleaned_segment *cleaned, const struct batch_header *header);

/* Writes the pending batches and index entries. */
MUST_USE enum status cleaned_segment_write(struct cleaned_segment *cleaned);

/* Writes the rest and syncs: step 1. The files stay open. */
MUST_USE enum status cleaned_segment_end(struct cleaned_segment *cleaned, int64_t end_offset);

/* Steps 2 to 5, on the log writer's thread. */
MUST_USE enum status cleaned_segment_swap(struct cleaned_segment *cleaned);

/* Creates END.log if it is missing, without a sync. A cleaned segment is never the last one on the
 * disk: recovery allows no gap at the checkpoint there, and appends to it. The log writer may not
 * have created that file, because it waits while the first batch is held. */
MUST_USE enum status cleaned_segment_create_successor(const char *directory, int64_t end_offset);

/* Removes the temporary files, if there are any. */
void cleaned_segment_discard(struct cleaned_segment *cleaned);

/* Releases memory and descriptors; the struct can then begin another segment. Does not block. */
void cleaned_segment_release(struct cleaned_segment *cleaned);

/* Completes a committed swap in the directory and removes the files of an uncommitted one. */
MUST_USE enum status cleaned_segment_recover(const char *directory);

#endif
