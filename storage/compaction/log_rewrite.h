/* The file work of one cleaning, in bounded steps on any thread. It first builds the offset map
 * from the dirty section, then copies the survivors of all segments below the end offset into
 * cleaned segments. Neighbours are merged while they fit. It shares no memory with the log.
 *
 * If the map fills up, the cleaning ends there and the next one goes on. A merge stops at
 * segment.bytes or segment.index.bytes, but no segment is split, so an index can be larger. The
 * disk needs room for one more segment; the cleaner gives up if less than 16 MiB would remain. */
#ifndef OTTLA_STORAGE_COMPACTION_LOG_REWRITE_H
#define OTTLA_STORAGE_COMPACTION_LOG_REWRITE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "storage/compaction/aborted_window.h"
#include "storage/compaction/batch_filter.h"
#include "storage/compaction/cleaned_segment.h"
#include "storage/log_scan.h"
#include "storage/verify/gap_entries.h"

enum rewrite_phase {
    REWRITE_INDEXING,
    REWRITE_COPYING,
    REWRITE_SWAPPING, /* `output` is complete: swap and release it, then go on copying */
    REWRITE_DONE
};

struct log_rewrite {
    /* Set by the owner, as are the inputs of these three. The segments are those of `aborted`. */
    struct batch_filter filter;
    struct aborted_window aborted;
    struct cleaned_segment output;
    struct buffer producers; /* struct producer_info, by producer id */
    uint64_t first_position; /* the first segment's bytes before it are dropped */
    size_t step_bytes;
    uint64_t max_segment_bytes;
    uint64_t max_index_bytes;
    int64_t now_ms;

    enum rewrite_phase phase;
    size_t number;     /* of the segment being read */
    struct file *file; /* of that segment; null before it is opened */
    struct log_scan scan;
    struct gap_reader pairs;
    char index_path[FILE_PATH_MAX];
    int64_t next_offset;     /* behind the last batch read */
    uint64_t clean_position; /* in the last cleaned segment: where the end offset is */
    uint64_t read_bytes;
    uint64_t written_bytes;
};

/* Does about step_bytes of work. STATUS_CORRUPT: a batch or an index entry is invalid. Other errors
 * are those of io/file.h. After an error the rewrite can only be freed. */
MUST_USE enum status log_rewrite_step(struct log_rewrite *rewrite);

/* Releases memory and descriptors. Temporary files stay: see cleaned_segment_discard. */
void log_rewrite_free(struct log_rewrite *rewrite);

#endif
