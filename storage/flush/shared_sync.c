/* The lanes' threads meet here. Whichever finds the others ready, or its time over, starts the
 * sync. */
#include "storage/flush/shared_sync.h"

#include <assert.h>
#include <time.h>

#include "base/log.h"
#include "io/clock.h"
#include "io/file.h"
#include "io/threads.h"

enum { MAX_LANE_WAIT_MS = 1000, MAX_SYNC_WAIT_MS = 2000, STACK_BYTES = 256 * 1024 };

void shared_sync_init(struct shared_sync *sync, bool is_threaded)
{
    *sync = (struct shared_sync){.is_threaded = is_threaded};
    pthread_mutex_init(&sync->lock, NULL);
    pthread_cond_init(&sync->changed, NULL);
}

static void join_thread(struct shared_sync *sync)
{
    if (sync->has_thread) {
        pthread_join(sync->thread, NULL);
        sync->has_thread = false;
    }
}

void shared_sync_destroy(struct shared_sync *sync)
{
    join_thread(sync);
    file_unref(sync->file_system);
    pthread_cond_destroy(&sync->changed);
    pthread_mutex_destroy(&sync->lock);
}

void shared_sync_probe(struct shared_sync *sync, const char *directory)
{
    pthread_mutex_lock(&sync->lock);
    if (!sync->has_probed) {
        sync->has_probed = true;
        enum status status = file_open_file_system(directory, &sync->file_system);
        assert((status == STATUS_OK) == (sync->file_system != NULL));
    }
    pthread_mutex_unlock(&sync->lock);
}

static bool is_usable(const struct shared_sync *sync)
{
    bool is_overdue = sync->started > sync->ended && clock_monotonic_ms() >= sync->deadline_ms;
    return sync->file_system != NULL && !sync->is_given_up && !is_overdue;
}

bool shared_sync_is_usable(struct shared_sync *sync)
{
    pthread_mutex_lock(&sync->lock);
    bool result = is_usable(sync);
    pthread_mutex_unlock(&sync->lock);
    return result;
}

void shared_sync_begin(struct shared_sync *sync)
{
    pthread_mutex_lock(&sync->lock);
    sync->writers++;
    pthread_mutex_unlock(&sync->lock);
}

/* The first syncfs also reports any failure since the mount, and nothing tells whose it was. Later
 * ones would not report it again, but a sync of the file that it has hit does. */
static void *run_sync(void *context)
{
    struct shared_sync *sync = context;
    enum status status = file_sync_all(sync->file_system);
    pthread_mutex_lock(&sync->lock);
    sync->ended++;
    if (status == STATUS_OK) {
        sync->completed = sync->ended;
    } else if (status != STATUS_TIMEOUT && sync->ended == 1) {
        sync->is_given_up = true;
        log_warn("storage",
                 "A write to this file system has failed, perhaps one of another program "
                 "or before this start. Each log is synced by itself until a restart.");
    } else if (status != STATUS_TIMEOUT && sync->status == STATUS_OK) {
        log_error("storage", "Cannot sync the file system of the logs: %s.", status_text(status));
        sync->status = status;
    }
    pthread_cond_broadcast(&sync->changed);
    pthread_mutex_unlock(&sync->lock);
    return NULL;
}

/* Called with the lock, which it may release meanwhile. */
static void start_sync(struct shared_sync *sync)
{
    join_thread(sync);
    sync->started++;
    sync->deadline_ms = clock_monotonic_ms() + MAX_SYNC_WAIT_MS;
    sync->has_thread =
        sync->is_threaded && thread_start(&sync->thread, STACK_BYTES, run_sync, sync);
    if (!sync->has_thread) {
        pthread_mutex_unlock(&sync->lock);
        run_sync(sync);
        pthread_mutex_lock(&sync->lock);
    }
}

static void wait_until(struct shared_sync *sync, uint64_t ms)
{
    const struct timespec until = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000};
    pthread_cond_clockwait(&sync->changed, &sync->lock, CLOCK_MONOTONIC, &until);
}

uint64_t shared_sync_end(struct shared_sync *sync, bool needs_sync)
{
    uint64_t start_ms = clock_monotonic_ms() + MAX_LANE_WAIT_MS;
    pthread_mutex_lock(&sync->lock);
    sync->writers--;
    uint64_t needed = sync->started + 1; /* one that is running may miss this lane's writes */
    pthread_cond_broadcast(&sync->changed);
    while (needs_sync && sync->ended < needed && is_usable(sync)) {
        if (sync->started > sync->ended) {
            wait_until(sync, sync->deadline_ms);
        } else if (sync->writers > 0 && clock_monotonic_ms() < start_ms) {
            wait_until(sync, start_ms);
        } else {
            start_sync(sync);
        }
    }
    pthread_mutex_unlock(&sync->lock);
    return needed;
}

enum status shared_sync_result(struct shared_sync *sync, uint64_t number)
{
    pthread_mutex_lock(&sync->lock);
    bool is_pending = sync->status == STATUS_OK && sync->completed < number;
    enum status status = is_pending ? STATUS_TIMEOUT : sync->status;
    pthread_mutex_unlock(&sync->lock);
    return status;
}
