/* Frees the blocks of large deleted files in steps while the journal is in use.
 *
 * A file system frees, and may discard, all blocks of a file at its last close. For a segment that
 * holds up the journal for tens of milliseconds. A file is shrunk only once its removal is durable,
 * and only if it has no other name and no other open descriptor. Every pacer here may be null.
 *
 * Files are removed on a thread of their own, a few in each job, so no log write waits for a
 * removal. A shard queues at most 32 segments for the rename that precedes it. */
#ifndef OTTLA_STORAGE_FLUSH_PACED_REMOVAL_H
#define OTTLA_STORAGE_FLUSH_PACED_REMOVAL_H

#include "storage/flush/write_pacer.h"

/* A multiple of the largest folio: a cut inside one would zero bytes that sendfile has queued. */
enum { PACED_REMOVAL_STEP_BYTES = 4 * 1024 * 1024 };

/* Opens a file that is about to be removed or replaced. Null if pacing has no use for it. */
struct file *paced_removal_hold(struct write_pacer *pacer, const char *path);

/* Closes a held file, which may be null. With a pacer it first shrinks the file, so its directory
 * must have been synced. */
void paced_removal_release(struct write_pacer *pacer, struct file *held);

/* Like file_remove, for a file of that directory. */
MUST_USE enum status paced_removal_remove(struct write_pacer *pacer, const char *directory,
                                          const char *path);

/* Removes a few files of a partition's directory, and with the last ones the directory. */
MUST_USE enum status paced_removal_step(struct write_pacer *pacer, const char *directory,
                                        bool *has_more);

#endif
