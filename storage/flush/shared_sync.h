/* One sync of the file system for the lanes of a writer.
 *
 * A syncfs writes every dirty page at once, also those of a lane that is still pacing its own. So a
 * lane that is ready waits for the others, for a second at most, and one call serves them all. */
#ifndef OTTLA_STORAGE_FLUSH_SHARED_SYNC_H
#define OTTLA_STORAGE_FLUSH_SHARED_SYNC_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/status.h"

struct file;

struct shared_sync {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct file *file_system; /* null: its syncfs is not reliable */
    bool has_probed;
    int writers;        /* lanes between shared_sync_begin and shared_sync_end */
    uint64_t started;   /* syncs */
    uint64_t completed; /* at most one fewer */
    enum status status; /* of the first that failed; the kernel reports a failure only once */
};

/* The memory must not move afterwards. */
void shared_sync_init(struct shared_sync *sync);

/* Closes the file system. */
void shared_sync_destroy(struct shared_sync *sync);

/* Whether the directory's file system can be synced as a whole. Each lane calls it before its first
 * write, because syncfs reports only the failures since its descriptor was opened. */
bool shared_sync_probe(struct shared_sync *sync, const char *directory);

/* The lane starts to write what the sync will cover. */
void shared_sync_begin(struct shared_sync *sync);

/* It has written everything. With `needs_sync`, returns when that is durable. */
MUST_USE enum status shared_sync_end(struct shared_sync *sync, bool needs_sync);

#endif
