/* Threads of a data directory for jobs that wait for the disk in no order, so that these delay
 * neither an event loop nor the log writer: one pool reads, and another writes placed batches. */
#ifndef OTTLA_STORAGE_LOG_READ_POOL_H
#define OTTLA_STORAGE_LOG_READ_POOL_H

#include <stdbool.h>

#include "storage/log_writer.h"

struct log_read_pool;

enum { LOG_READ_POOL_THREADS = 64 };

/* Threads of that name start when jobs need them. `finish` gets each job after it has run, on its
 * thread. */
struct log_read_pool *log_read_pool_new(const char *name,
                                        void (*finish)(struct log_job *job, enum status status));

/* Queues a job, and adds a thread if all are busy and fewer than `max_threads`. False if the pool
 * has stopped or has no thread. From any thread. */
bool log_read_pool_submit(struct log_read_pool *pool, struct log_job *job, size_t max_threads);

/* Waits for running jobs, finishes queued ones with STATUS_CLOSED and ends the threads. */
void log_read_pool_stop(struct log_read_pool *pool);

/* Frees a stopped pool. */
void log_read_pool_free(struct log_read_pool *pool);

#endif
