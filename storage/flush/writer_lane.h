/* A lane of the log writer: the ordered job queue of one shard, or that of all background jobs, and
 * the thread that runs it. */
#ifndef OTTLA_STORAGE_FLUSH_WRITER_LANE_H
#define OTTLA_STORAGE_FLUSH_WRITER_LANE_H

#include <stdatomic.h>

#include "storage/flush/shared_sync.h"
#include "storage/log_writer.h"

struct writer_lane;

/* The state that all lanes of a writer share. */
struct writer_lane_context {
    struct log_writer *writer;
    struct log_writer_settings settings;
    _Atomic uint64_t stop_deadline_ms; /* 0 until log_writer_stop */
    atomic_int lanes_out_of_files;     /* whose running job has waited for a descriptor */
    struct shared_sync sync;
    void (*finish)(struct log_job *job, enum status status);
};

/* Null if its thread cannot be started. */
struct writer_lane *writer_lane_new(struct writer_lane_context *context, const char *thread_name);

/* Queues a job, or finishes it with STATUS_CLOSED if the lane is stopping. From any thread. */
void writer_lane_submit(struct writer_lane *lane, struct log_job *job);

/* The same for each job of the list, which is empty afterwards. */
void writer_lane_submit_all(struct writer_lane *lane, struct list *jobs);

/* Runs one job that is due, or one group of jobs. False if there is none. */
bool writer_lane_run_once(struct writer_lane *lane, int64_t now_ms);

/* Runs the queued jobs, finishes the delayed ones with STATUS_CLOSED and ends the thread. */
void writer_lane_stop(struct writer_lane *lane);

/* Frees a stopped lane. */
void writer_lane_free(struct writer_lane *lane);

#endif
