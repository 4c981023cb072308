/* One queue under a lock. */
#include "broker/net/workers.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/memory.h"
#include "broker/net/shard.h"

enum { THREADS_MOST = 4, NICENESS = 5 };

struct workers {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct list queues[2]; /* urgent jobs, and the others */
    pthread_t threads[THREADS_MOST];
    int thread_count;
    int job_count; /* queued or being worked on */
    bool is_ending;
};

struct workers *workers_new(void)
{
    struct workers *workers = memory_new_zero(1, sizeof *workers);
    pthread_mutex_init(&workers->lock, NULL);
    pthread_cond_init(&workers->changed, NULL);
    list_init(&workers->queues[0]);
    list_init(&workers->queues[1]);
    return workers;
}

static void *run(void *argument)
{
    struct workers *workers = argument;
    id_t self = (id_t)gettid();
    pthread_setname_np(pthread_self(), "login");
    setpriority(PRIO_PROCESS, self, getpriority(PRIO_PROCESS, self) + NICENESS);
    pthread_mutex_lock(&workers->lock);
    for (;;) {
        struct list_link *link = list_pop_front(&workers->queues[0]);
        link = link != NULL ? link : list_pop_front(&workers->queues[1]);
        if (link == NULL && workers->is_ending) {
            break;
        }
        if (link == NULL) {
            pthread_cond_wait(&workers->changed, &workers->lock);
            continue;
        }
        struct worker_job *job = container_of(link, struct worker_job, link);
        pthread_mutex_unlock(&workers->lock);
        job->work(job);
        pthread_mutex_lock(&workers->lock);
        assert(workers->job_count > 0);
        workers->job_count--;
        shard_post(job->shard, &job->mail);
    }
    pthread_mutex_unlock(&workers->lock);
    return NULL;
}

bool workers_submit(struct workers *workers, struct worker_job *job, bool is_urgent)
{
    assert(job->work != NULL && job->mail.run != NULL && job->shard != NULL);
    pthread_mutex_lock(&workers->lock);
    assert(!workers->is_ending);
    if (workers->job_count >= workers->thread_count && workers->thread_count < THREADS_MOST &&
        pthread_create(&workers->threads[workers->thread_count], NULL, run, workers) == 0) {
        workers->thread_count++;
    }
    bool has_thread = workers->thread_count > 0;
    if (has_thread) {
        workers->job_count++;
        list_push_back(&workers->queues[is_urgent ? 0 : 1], &job->link);
        pthread_cond_signal(&workers->changed);
    }
    pthread_mutex_unlock(&workers->lock);
    return has_thread;
}

bool workers_cancel(struct workers *workers, struct worker_job *job)
{
    pthread_mutex_lock(&workers->lock);
    bool is_queued = list_contains(&job->link);
    if (is_queued) {
        assert(workers->job_count > 0);
        workers->job_count--;
        list_remove(&job->link);
    }
    pthread_mutex_unlock(&workers->lock);
    return is_queued;
}

void workers_free(struct workers *workers)
{
    if (workers == NULL) {
        return;
    }
    pthread_mutex_lock(&workers->lock);
    workers->is_ending = true;
    pthread_cond_broadcast(&workers->changed);
    pthread_mutex_unlock(&workers->lock);
    for (int i = 0; i < workers->thread_count; i++) {
        pthread_join(workers->threads[i], NULL);
    }
    assert(workers->job_count == 0);
    pthread_cond_destroy(&workers->changed);
    pthread_mutex_destroy(&workers->lock);
    free(workers);
}
