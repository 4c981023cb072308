/* The checks of an opening log below its recovery point. They record corrupt ranges, so the log
 * opens around them, and find indexes that do not match the batches. All functions block. */
#ifndef OTTLA_STORAGE_VERIFY_OPEN_CHECK_H
#define OTTLA_STORAGE_VERIFY_OPEN_CHECK_H

#include "storage/log_recover.h"

/* For a segment replayed from `start`, the position of a true index entry or 0: verifies its
 * batches from there to the recovery point. It may add a segment (lost_successor.h). */
MUST_USE enum status open_check_batches(struct log_recover *recover, struct log_segment *segment,
                                        uint64_t start);

/* Moves the replay past a corrupt range at its position. STATUS_CORRUPT: it cannot be replayed
 * (corrupt_replay.h), or its end is unknown. STATUS_UNSUPPORTED: it has a newer magic. */
MUST_USE enum status open_check_skip(struct log_recover *recover, struct log_segment *segment,
                                     struct log_scan *scan);

/* Whether the batch that an offset index entry points to ends with the entry's offset. */
MUST_USE enum status open_check_entry(struct partition_log *log, struct log_segment *segment,
                                      struct log_offset_entry entry, bool *is_true);

/* Whether the segment's max timestamp, as its time index has it, is that of the batch it names.
 * Retention acts on it. */
MUST_USE enum status open_check_max_timestamp(struct partition_log *log,
                                              struct log_segment *segment, bool *is_true);

/* For a segment that is not replayed: reads the headers after its last index entry. `*end_offset`
 * is the offset after them. `*is_consistent` is false if the headers, the indexes and the next
 * segment disagree; then the segment must be replayed. */
MUST_USE enum status open_check_end(struct partition_log *log, struct log_segment *segment,
                                    int64_t *end_offset, bool *is_consistent);

/* Before any entry of a closed segment's index is given up. STATUS_CORRUPT: the indexes are of
 * another version of the segment, so its gaps may not be the cleaner's (gap_entries.h). */
MUST_USE enum status open_check_version(const struct log_recover *recover,
                                        struct log_segment *segment);

/* Empties the segment's offset and time index and forgets what they said, before a replay. They
 * stay if a batch differs from its pair (gap_entries.h): then the batch is the corrupt one. */
MUST_USE enum status open_check_drop_indexes(struct partition_log *log,
                                             struct log_segment *segment);

#endif
