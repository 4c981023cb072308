/* A thread pool that returns its jobs through the shards' mailboxes. */
#include "broker/net/workers.h"

#include "broker/net/shard.h"

enum { MAX_THREADS = 4, NICENESS = 5 };

static enum status run(struct list_link *link, uint8_t **pages)
{
    struct worker_job *job = container_of(link, struct worker_job, link);
    (void)pages;
    job->work(job);
    return STATUS_OK;
}

static void finish(struct list_link *link, enum status status)
{
    struct worker_job *job = container_of(link, struct worker_job, link);
    if (status == STATUS_CLOSED) {
        job->work(job); /* its owner expects a result */
    }
    shard_post(job->shard, &job->mail);
}

struct thread_pool *workers_new(void)
{
    return thread_pool_new((struct thread_pool_settings){"login", run, finish, NICENESS});
}

bool workers_submit(struct thread_pool *workers, struct worker_job *job, bool is_urgent)
{
    return thread_pool_submit(workers, &job->link, MAX_THREADS, is_urgent);
}
