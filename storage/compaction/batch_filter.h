/* The cleaner's work on one batch: entering its keys into the offset map, and copying the records
 * that survive. Survivors keep their bytes, so offsets, timestamps and headers cannot change.
 *
 * A batch that is compressed again may take 4 MiB and 32 times the old one's size; beyond that
 * the cleaning fails. Survivors that could exceed this get a long history: a zstd window of 16
 * MiB, or LZ4 blocks of 4 MiB. */
#ifndef OTTLA_STORAGE_COMPACTION_BATCH_FILTER_H
#define OTTLA_STORAGE_COMPACTION_BATCH_FILTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "protocol/record_cursor.h"
#include "storage/compaction/offset_map.h"

struct batch_filter {
    struct offset_map *map;
    int64_t first_dirty_offset; /* records below it are not entered into the map */
    int64_t end_offset;         /* records at or above it are neither entered nor removed */
    int64_t purge_below;        /* tombstones and markers below it are removed */
    int64_t newest_offset;      /* of the log; its record stays, even without a key */
    int64_t last_tombstone;     /* the offset of the last tombstone or marker kept below the end */
    uint64_t unpacked_bytes;    /* a running total, as a measure of work */
    struct record_cursor cursor;
    struct buffer survivors; /* of the current batch; a part of them if they are large */
    struct buffer verdicts;  /* one bool for each of its large records: whether it survives */
};

/* Enters the keys of a valid data batch. If the map fills up, lowers end_offset to the first record
 * that did not fit. STATUS_CORRUPT: the records cannot be read. STATUS_LIMIT: their codec's history
 * exceeds the max of the process. */
MUST_USE enum status batch_filter_index(struct batch_filter *filter, struct view batch,
                                        const struct batch_header *header);

/* Appends what is left of a valid batch that starts below end_offset to `out`, and updates the
 * header to match. With `must_stay`, a data batch remains even if it is empty, and so does a
 * marker. A data batch leaves its transaction, whose outcome is known: it then no longer needs the
 * marker. Errors as above; STATUS_LIMIT also if the survivors compress far worse than before. */
MUST_USE enum status batch_filter_copy(struct batch_filter *filter, struct view batch,
                                       struct batch_header *header, bool is_aborted, bool must_stay,
                                       struct buffer *out);

/* Releases the buffers and the map. */
void batch_filter_free(struct batch_filter *filter);

#endif
