/* The pool and its threads start with the first job that needs them. */
#include "storage/journal/journal_jobs.h"

#include "io/threads.h"
#include "storage/journal/journal_state.h"

static void finish(struct list_link *link, enum status status)
{
    struct journal_job *job = container_of(link, struct journal_job, job.link);
    struct journal *journal = job->journal;
    job->job.status = status;
    pthread_mutex_lock(&journal->lock);
    atomic_store(&job->has_ended, true);
    journal->nudged = true;
    pthread_mutex_unlock(&journal->lock);
    pthread_cond_signal(&journal->wake);
}

bool journal_job_start(struct journal_job *job)
{
    struct journal *journal = job->journal;
    if (journal->pool == NULL && journal->settings.threaded) {
        journal->pool =
            thread_pool_new((struct thread_pool_settings){"journal-io", log_job_run, finish});
    }
    job->is_in_pool = journal->pool != NULL && thread_pool_submit(journal->pool, &job->job.link,
                                                                  JOURNAL_MAX_WRITES + 1, false);
    return job->is_in_pool;
}

enum status journal_job_wait(struct journal_job *job)
{
    struct journal *journal = job->journal;
    if (job->is_in_pool) {
        pthread_mutex_lock(&journal->lock);
        while (!atomic_load(&job->has_ended)) {
            pthread_cond_wait(&journal->wake, &journal->lock);
        }
        pthread_mutex_unlock(&journal->lock);
    } else if (!atomic_exchange(&job->has_ended, true)) {
        job->job.status = job->job.run(&job->job);
    }
    return job->job.status;
}

void journal_jobs_free(struct journal *journal)
{
    thread_pool_free(journal->pool);
}
