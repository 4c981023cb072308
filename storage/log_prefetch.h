/* Non-blocking log reads: keeps reads that miss the page cache off the event loop.
 *
 * Between log_prefetch_begin and log_prefetch_submit, the logs of a shard read only cached data. At
 * the first miss the read fails with STATUS_BUSY, and a reader thread loads the missing range. The
 * caller then repeats the whole read, because the log may have changed or been closed meanwhile.
 *
 * Every read ends: if loading does not help (the file system bypasses the page cache, or the pages
 * are evicted at once), or after LOG_PREFETCH_MAX_LOADS loads, the read blocks instead.
 */
#ifndef OTTLA_STORAGE_LOG_PREFETCH_H
#define OTTLA_STORAGE_LOG_PREFETCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "io/file.h"

struct log_load;
struct log_shard;

enum { LOG_PREFETCH_MAX_LOADS = 32 };

/* The state of one read across its attempts. Start it zeroed; use it on the shard's thread. */
struct log_prefetch {
    void (*loaded)(struct log_prefetch *prefetch); /* callback: time for the next attempt */
    struct log_shard *shard;
    struct log_load *miss;     /* of this attempt, or in flight */
    struct log_load *previous; /* the latest completed load */
    unsigned load_count;
    bool is_blocking;
    /* A load also verifies so many bytes after its range. Set it for each attempt. */
    size_t verify_ahead_bytes;
};

/* Starts an attempt. Attempts on one shard do not nest. With a null callback a miss only fails
 * the read: nothing is loaded, and log_prefetch_submit returns false. */
void log_prefetch_begin(struct log_prefetch *prefetch, struct log_shard *shard,
                        void (*loaded)(struct log_prefetch *prefetch));

/* Ends the attempt. True: it missed the cache, its results must be discarded, and the callback runs
 * later on the shard. False: its results stand, and the state is reset for another read. */
bool log_prefetch_submit(struct log_prefetch *prefetch);

/* Abandons the read between attempts: the callback does not run, and the state is reset. */
void log_prefetch_cancel(struct log_prefetch *prefetch);

/* file_open for the logs' own code. Blocks if `prefetch` is null. */
MUST_USE enum status log_prefetch_open(struct log_prefetch *prefetch, const char *path,
                                       unsigned flags, struct file **file);

/* file_read, likewise. */
MUST_USE enum status log_prefetch_read(struct log_prefetch *prefetch, struct file *file,
                                       uint64_t position, void *bytes, size_t length, size_t *got);

/* STATUS_OK if the range is cached, so that reading it or sendfile will not block, or if `prefetch`
 * is null. STATUS_IO if loading it has failed. */
MUST_USE enum status log_prefetch_require(struct log_prefetch *prefetch, struct file *file,
                                          uint64_t position, size_t length);

/* Work on a range of a file that takes the place of loading it. */
struct log_prefetch_task {
    /* On a reader thread, or inside log_prefetch_run with no readahead if the read blocks. */
    enum status (*run)(struct log_prefetch_task *task, struct file *file, size_t readahead_bytes);
    /* Once, on the shard, before the next attempt; also if `run` was skipped. */
    void (*done)(struct log_prefetch_task *task, enum status status);
    bool keeps_file; /* the file cannot be opened again by its path */
};

/* STATUS_BUSY, as for a miss; or the result of the task if the read blocks. */
MUST_USE enum status log_prefetch_run(struct log_prefetch *prefetch, struct file *file,
                                      uint64_t position, size_t length,
                                      struct log_prefetch_task *task);

#endif
