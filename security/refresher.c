/* A fetch that is running serves all who begin to wait meanwhile. */
#include "security/refresher.h"

#include <time.h>

#include "io/clock.h"
#include "io/threads.h"

enum { STACK_BYTES = 1024 * 1024 };

void refresher_init(struct refresher *refresher, uint64_t (*fetch)(struct refresher *refresher),
                    atomic_bool *is_cancelled)
{
    *refresher = (struct refresher){fetch, is_cancelled, PTHREAD_MUTEX_INITIALIZER,
                                    PTHREAD_COND_INITIALIZER};
}

bool refresher_wait_until(struct refresher *refresher, uint64_t deadline_ms)
{
    const struct timespec at = {(time_t)(deadline_ms / 1000), (long)(deadline_ms % 1000) * 1000000};
    return pthread_cond_clockwait(&refresher->changed, &refresher->lock, CLOCK_MONOTONIC, &at) == 0;
}

static void *run(void *context)
{
    struct refresher *refresher = context;
    pthread_setname_np(pthread_self(), "refresher");
    pthread_mutex_lock(&refresher->lock);
    while (!atomic_load(refresher->is_cancelled)) {
        uint64_t due_ms = refresher->due_ms;
        if (due_ms == REFRESH_ON_DEMAND) {
            pthread_cond_wait(&refresher->changed, &refresher->lock);
        } else if (clock_monotonic_ms() < due_ms) {
            refresher_wait_until(refresher, due_ms);
        } else {
            uint64_t delay_ms = refresher->fetch(refresher);
            refresher->due_ms =
                delay_ms == REFRESH_ON_DEMAND ? delay_ms : clock_monotonic_ms() + delay_ms;
            refresher->fetches++;
            pthread_cond_broadcast(&refresher->changed);
        }
    }
    pthread_cond_broadcast(&refresher->changed);
    pthread_mutex_unlock(&refresher->lock);
    return NULL;
}

bool refresher_schedule(struct refresher *refresher, uint64_t delay_ms,
                        struct security_failure *failure)
{
    refresher->due_ms = clock_monotonic_ms() + delay_ms;
    if (!refresher->has_thread) {
        refresher->has_thread = thread_start(&refresher->thread, STACK_BYTES, run, refresher);
    }
    pthread_cond_broadcast(&refresher->changed);
    return refresher->has_thread || security_fail(failure, "cannot start a thread");
}

bool refresher_wait(struct refresher *refresher, struct security_failure *failure)
{
    uint64_t fetches = refresher->fetches;
    if (!refresher_schedule(refresher, 0, failure)) {
        return false;
    }
    while (refresher->fetches == fetches && !atomic_load(refresher->is_cancelled)) {
        pthread_cond_wait(&refresher->changed, &refresher->lock);
    }
    return refresher->fetches != fetches || security_fail(failure, "the process is stopping");
}

void refresher_cancel(struct refresher *refresher)
{
    pthread_mutex_lock(&refresher->lock);
    atomic_store(refresher->is_cancelled, true);
    pthread_cond_broadcast(&refresher->changed);
    pthread_mutex_unlock(&refresher->lock);
}

void refresher_free(struct refresher *refresher)
{
    refresher_cancel(refresher);
    if (refresher->has_thread) {
        pthread_join(refresher->thread, NULL);
    }
    pthread_cond_destroy(&refresher->changed);
    pthread_mutex_destroy(&refresher->lock);
}
