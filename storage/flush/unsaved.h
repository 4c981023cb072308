/* What a log leaves to its checkpoint instead of saving it in files.
 *
 * In a round over thousands of logs, two index files and a producer snapshot would cost three times
 * the disk writes of the batches. So a sync saves the indexes only when many entries wait, and the
 * checkpoint has the last of those that it covers. It also has a small producer snapshot. Recovery
 * then reads no more of the log than with the files. The entries before that last one are lost in a
 * restart; a read scans their batches instead.
 *
 * Both can be rebuilt from the log, so recovery ignores what does not fit.
 *
 * A log also saves its indexes at a roll, and always if it has offset gaps. After a restart a
 * read scans the batches of about 100 entries at most. Recovery cuts the index files to the
 * checkpoint's lengths, unless a rebuilt time index would lose the max timestamp. The snapshot
 * file is written once in each segment, at a roll, and from 256 producers on. */
#ifndef OTTLA_STORAGE_FLUSH_UNSAVED_H
#define OTTLA_STORAGE_FLUSH_UNSAVED_H

#include "storage/partition_log.h"

struct log_segment;

/* From now on the shard's logs may leave things to their checkpoints while at least so many jobs
 * are queued. SIZE_MAX, as at first: never. */
void unsaved_allow(struct log_shard *shard, size_t min_jobs);

/* Appends what a checkpoint at this offset must have for log_recovery's fields of these names. */
void unsaved_save(struct partition_log *log, int64_t next_offset, struct buffer *index_end,
                  struct buffer *producers);

/* The rest is for the files that implement a log. */

/* Whether a sync that is submitted now may leave anything unsaved. */
bool unsaved_is_allowed(const struct partition_log *log);

/* Whether it may leave the index entries of the active segment. */
bool unsaved_keeps_indexes(const struct partition_log *log);

/* The lengths of a segment's index files, without the entries from the checkpoint. */
struct saved_indexes {
    size_t offsets_bytes;
    size_t times_bytes;
};

/* Changes the content of the active segment's index files to what was durable at the checkpoint,
 * followed by the checkpoint's entries. Files that were rebuilt since stay whole if that would
 * lower the max timestamp. */
struct saved_indexes unsaved_complete_indexes(const struct log_recovery *given, int64_t base_offset,
                                              struct buffer *offsets, struct buffer *times);

/* Of the entries that recovery has accepted, makes those from the checkpoint pending. */
void unsaved_adopt_indexes(struct log_segment *segment, struct saved_indexes saved,
                           const struct buffer *offsets, const struct buffer *times);

/* The offset of the checkpoint's producer snapshot; -1 without one. */
int64_t unsaved_producers_offset(const struct log_recovery *given);

/* Loads that snapshot, and keeps it for the next checkpoint. */
MUST_USE enum status unsaved_load_producers(struct partition_log *log,
                                            const struct log_recovery *given);

#endif
