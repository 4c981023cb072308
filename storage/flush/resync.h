/* Writing the unsynced end of a file again after a restart.
 *
 * After a failed writeback Linux keeps the pages, marks them clean and reports the error once. The
 * next process reads valid data that is not on the disk, and its sync succeeds without writing it.
 * Nothing records that failure, so every recovery rewrites what no sync is known to cover.
 *
 * - Journal frames after `synced` are rewritten before their replay, and runs without a seal
 *   before Raft starts.
 * - The active segment above the checkpoint is rewritten by the log's first write, and its index
 *   entries come from the batches. The journal keeps its copy until the next checkpoint.
 * - checkpoints.jsonl becomes a new file before any replica opens. On a full disk it is only
 *   synced.
 *
 * Frames and batches are rewritten in place, because a placed batch has no other copy. If the
 * bytes have changed since recovery checked them, the directory goes offline and recovery runs
 * again. The rewrite pads the last page and then truncates the file, so a segment takes no run
 * until it has ended. */
#ifndef OTTLA_STORAGE_FLUSH_RESYNC_H
#define OTTLA_STORAGE_FLUSH_RESYNC_H

#include <stdint.h>

#include "base/status.h"

/* All zero: nothing to rewrite. */
struct resync {
    uint64_t from;
    uint64_t to;          /* may be past the end of the file */
    uint64_t checked_end; /* recovery has relied on the bytes from `from` up to here */
    uint32_t crc;         /* of those bytes */
};

/* Writes the range over itself, so that the next sync covers it. No other thread may write the
 * file meanwhile. STATUS_IO if the checked bytes have changed: the kernel has evicted pages that
 * were never written, and recovery must run again. Blocks. */
MUST_USE enum status resync_run(const char *path, const struct resync *resync);

#endif
