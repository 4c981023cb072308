/* The journal's disk work that runs beside its thread: overlapping writes and preallocation.
 * Threads reach the same rate of synced writes as io_uring. */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_JOBS_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_JOBS_H

#include <stdatomic.h>

#include "storage/log_writer.h"

struct journal;

struct journal_job {
    struct log_job job; /* only `run` and `status` */
    struct journal *journal;
    bool is_in_pool;
    atomic_bool has_ended;
};

/* Hands the job to another thread, whose end wakes the journal's. False if there is none; the job
 * then runs in journal_job_wait. */
bool journal_job_start(struct journal_job *job);

/* Returns the job's status. A job that no thread has taken runs here. */
MUST_USE enum status journal_job_wait(struct journal_job *job);

/* Ends the threads. No job may be running. */
void journal_jobs_free(struct journal *journal);

#endif
