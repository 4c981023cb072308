/* Threads for work that blocks: single ones, and pools whose threads start when jobs need them. A
 * job is a list link inside its owner's struct, so the owners bound a pool's queue. */
#ifndef OTTLA_IO_THREADS_H
#define OTTLA_IO_THREADS_H

#include <pthread.h>
#include <stdint.h>

#include "base/list.h"
#include "base/status.h"

enum { THREAD_POOL_MAX_THREADS = 64 };

struct thread_pool_settings {
    const char *name; /* of its threads */
    /* `*pages` is the thread's scratch memory: null, or a block_region_map of an earlier `run`. */
    enum status (*run)(struct list_link *job, uint8_t **pages);
    /* Returns the job to its owner, after `run` and on the same thread. */
    void (*finish)(struct list_link *job, enum status status);
    int niceness; /* added to that of the thread that submits */
};

/* The one way to start a thread, so that each can report its crash (io/crash_report.h). It is
 * joinable, and leaves the signals that stop the process to the main thread. `stack_bytes` 0 is the
 * system's size. False, with errno, if the system has no thread left. */
bool thread_start(pthread_t *thread, size_t stack_bytes, void *(*run)(void *), void *argument);

/* Lets the main thread handle a signal when its own stack has overflowed, as all others can. */
void thread_add_signal_stack(void);

/* A pool without any thread yet. */
struct thread_pool *thread_pool_new(struct thread_pool_settings settings);

/* Queues a job, an urgent one before all that are not, and adds a thread if all are busy and fewer
 * than `max_threads`. False if the pool has stopped or has no thread. From any thread. */
bool thread_pool_submit(struct thread_pool *pool, struct list_link *job, size_t max_threads,
                        bool is_urgent);

/* Takes a job out of the queue. False if it has started. `finish` must not reuse its link. */
bool thread_pool_cancel(struct thread_pool *pool, struct list_link *job);

/* Waits for running jobs, ends the threads, and finishes queued jobs with STATUS_CLOSED. */
void thread_pool_stop(struct thread_pool *pool);

/* Stops the pool and frees it. Null is allowed. */
void thread_pool_free(struct thread_pool *pool);

#endif
