/* One sync of the file system for the lanes of a writer.
 *
 * A syncfs writes every dirty page at once, also those of a lane that is still pacing its own. So a
 * lane that is ready waits for the others, for a second at most, and one call serves them all.
 *
 * It writes the pages of other programs too, however many they are. So it runs on a thread of its
 * own, and a lane that has waited for two seconds syncs its files itself. */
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
    bool is_threaded;
    bool has_thread; /* which is not joined yet */
    bool is_given_up;
    pthread_t thread;
    int writers;          /* lanes between shared_sync_begin and shared_sync_end */
    uint64_t started;     /* syncs */
    uint64_t ended;       /* at most one fewer */
    uint64_t completed;   /* the last one that has synced everything */
    uint64_t deadline_ms; /* of the one that is running; monotonic */
    enum status status;   /* of the first that failed; the kernel reports a failure only once */
};

/* The memory must not move afterwards. Without `is_threaded`, the caller's thread syncs. */
void shared_sync_init(struct shared_sync *sync, bool is_threaded);

/* Waits for a sync that is running, and closes the file system. */
void shared_sync_destroy(struct shared_sync *sync);

/* Opens the directory's file system. Each lane calls it before its first write, because syncfs may
 * miss the failures from before that. */
void shared_sync_probe(struct shared_sync *sync, const char *directory);

/* Whether the file system can be synced as a whole, and no such sync is overdue. */
bool shared_sync_is_usable(struct shared_sync *sync);

/* The lane starts to write what the sync will cover. */
void shared_sync_begin(struct shared_sync *sync);

/* It has written everything. With `needs_sync`, waits for a bounded time until that is durable.
 * Returns the number of the sync that covers it. */
uint64_t shared_sync_end(struct shared_sync *sync, bool needs_sync);

/* STATUS_OK once that sync has completed. STATUS_TIMEOUT: the lane must sync its files itself. */
MUST_USE enum status shared_sync_result(struct shared_sync *sync, uint64_t number);

#endif
