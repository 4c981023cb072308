/* The lanes' threads meet here. Whichever finds the others ready, or its time over, syncs. */
#include "storage/flush/shared_sync.h"

#include <assert.h>
#include <time.h>

#include "io/file.h"

enum { MAX_WAIT_S = 1 };

void shared_sync_init(struct shared_sync *sync)
{
    *sync = (struct shared_sync){0};
    pthread_mutex_init(&sync->lock, NULL);
    pthread_cond_init(&sync->changed, NULL);
}

void shared_sync_destroy(struct shared_sync *sync)
{
    file_unref(sync->file_system);
    pthread_cond_destroy(&sync->changed);
    pthread_mutex_destroy(&sync->lock);
}

bool shared_sync_probe(struct shared_sync *sync, const char *directory)
{
    pthread_mutex_lock(&sync->lock);
    if (!sync->has_probed) {
        sync->has_probed = true;
        enum status status = file_open_file_system(directory, &sync->file_system);
        assert((status == STATUS_OK) == (sync->file_system != NULL));
    }
    bool is_reliable = sync->file_system != NULL;
    pthread_mutex_unlock(&sync->lock);
    return is_reliable;
}

void shared_sync_begin(struct shared_sync *sync)
{
    pthread_mutex_lock(&sync->lock);
    sync->writers++;
    pthread_mutex_unlock(&sync->lock);
}

/* Called with the lock, which it releases meanwhile. */
static void sync_now(struct shared_sync *sync)
{
    sync->started++;
    pthread_mutex_unlock(&sync->lock);
    enum status status = file_sync_all(sync->file_system);
    pthread_mutex_lock(&sync->lock);
    sync->completed++;
    sync->status = sync->status != STATUS_OK ? sync->status : status;
    pthread_cond_broadcast(&sync->changed);
}

enum status shared_sync_end(struct shared_sync *sync, bool needs_sync)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += MAX_WAIT_S;
    pthread_mutex_lock(&sync->lock);
    sync->writers--;
    uint64_t needed = sync->started + 1; /* one that is running may miss this lane's writes */
    bool is_late = false;
    pthread_cond_broadcast(&sync->changed);
    while (needs_sync && sync->completed < needed) {
        if (sync->started > sync->completed) {
            pthread_cond_wait(&sync->changed, &sync->lock);
        } else if (sync->writers > 0 && !is_late) {
            is_late =
                pthread_cond_clockwait(&sync->changed, &sync->lock, CLOCK_MONOTONIC, &until) != 0;
        } else {
            sync_now(sync);
        }
    }
    enum status status = sync->status;
    pthread_mutex_unlock(&sync->lock);
    return status;
}
