/* The reserve is the file .reserve. Its content means nothing, and a missing one is created. */
#include "storage/space/disk_space.h"

#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/file.h"
#include "io/file_whole.h"
#include "io/problems.h"

enum {
    MIB = 1024 * 1024,
    RESERVE_MAX_PART = 8, /* of the file system */
    /* A quota or a lack of inodes fails writes while statvfs reports free space. */
    FULL_AFTER_FAILURE_MS = 2000
};

struct disk_space {
    atomic_bool is_full;
    atomic_bool is_exhausted;
    _Atomic int64_t unwritten_bytes;
    pthread_mutex_t lock; /* guards the rest */
    uint64_t configured_bytes;
    uint64_t target_bytes; /* of the reserve, on this file system */
    uint64_t held_bytes;
    uint64_t free_bytes;
    uint64_t full_until_ms;
    bool is_allocated; /* this process has allocated all of held_bytes; a copy may be sparse */
    char *directory;
    char path[FILE_PATH_MAX];
};

static void log_state(const struct disk_space *space, bool is_full)
{
    if (is_full) {
        problem_hold(PROBLEM_DISK_FULL, ABOUT(space, view_text(space->directory)),
                     "The disk of %s is full, with %" PRIu64
                     " MiB free. Producers get KAFKA_STORAGE_ERROR; reads, offset commits and "
                     "administration go on.",
                     space->directory, space->free_bytes / MIB);
    } else {
        problem_clear(PROBLEM_DISK_FULL, space);
        log_info("storage", "The disk of %s has %" PRIu64 " MiB free; accepting records again.",
                 space->directory, space->free_bytes / MIB);
    }
}

/* With the lock. A file system that reports no size, such as ramfs, is full only when writes fail.
 */
static void measure(struct disk_space *space)
{
    uint64_t total_bytes = 0;
    if (file_space(space->directory, &space->free_bytes, &total_bytes) != STATUS_OK) {
        return;
    }
    uint64_t max_bytes = total_bytes / RESERVE_MAX_PART;
    space->target_bytes = space->configured_bytes < max_bytes ? space->configured_bytes : max_bytes;
    bool was_full = atomic_load(&space->is_full);
    int64_t unwritten_bytes = atomic_load(&space->unwritten_bytes);
    uint64_t needed_bytes = space->target_bytes + space->target_bytes / 4 * (was_full ? 3 : 2) +
                            (uint64_t)(unwritten_bytes > 0 ? unwritten_bytes : 0);
    bool has_failed = clock_monotonic_ms() < space->full_until_ms;
    bool is_full = has_failed ||
                   (total_bytes > 0 && space->free_bytes + space->held_bytes < needed_bytes) ||
                   (total_bytes > 0 && space->free_bytes < space->target_bytes / 2);
    atomic_store(&space->is_exhausted,
                 is_full && space->held_bytes == 0 && (has_failed || space->free_bytes < MIB));
    atomic_store(&space->is_full, is_full);
    if (is_full != was_full) {
        log_state(space, is_full);
    }
}

/* With the lock. The sync lets a journaling file system reuse the freed blocks at once. */
static void resize(struct disk_space *space, uint64_t size_bytes)
{
    struct file *file = NULL;
    if (file_open(space->path, FILE_WRITE | FILE_CREATE, &file) != STATUS_OK) {
        return;
    }
    bool shrinks = size_bytes < space->held_bytes;
    enum status status = shrinks ? file_truncate(file, size_bytes) : file_reserve(file, size_bytes);
    if (status == STATUS_OK && shrinks) {
        status = file_sync(file);
    }
    space->is_allocated = space->is_allocated || (status == STATUS_OK && !shrinks);
    status = file_size(file, &space->held_bytes);
    (void)status; /* logged; the old size stays */
    file_unref(file);
}

struct disk_space *disk_space_new(const char *directory, uint64_t reserve_bytes)
{
    struct disk_space *space = memory_new_zero(1, sizeof *space);
    struct file *file = NULL;
    int error = pthread_mutex_init(&space->lock, NULL);
    int length = snprintf(space->path, sizeof space->path, "%s/.reserve", directory);
    assert(error == 0 && length > 0 && (size_t)length < sizeof space->path);
    space->directory = memory_copy_text(directory);
    space->configured_bytes = reserve_bytes;
    if (file_open(space->path, FILE_READ, &file) == STATUS_OK &&
        file_size(file, &space->held_bytes) != STATUS_OK) {
        space->held_bytes = 0;
    }
    file_unref(file);
    measure(space);
    if (disk_space_is_full(space) && space->free_bytes < MIB) {
        disk_space_release(space, MIB);
    }
    return space;
}

void disk_space_free(struct disk_space *space)
{
    if (space != NULL) {
        pthread_mutex_destroy(&space->lock);
        free(space->directory);
        problems_release(space);
        free(space);
    }
}

/* The holder of the lock measures too, and an event loop must not wait for it. */
void disk_space_check(struct disk_space *space, int64_t unwritten_change_bytes)
{
    if (space == NULL) {
        return;
    }
    atomic_fetch_add(&space->unwritten_bytes, unwritten_change_bytes);
    if (pthread_mutex_trylock(&space->lock) == 0) {
        measure(space);
        pthread_mutex_unlock(&space->lock);
    }
}

bool disk_space_is_full(const struct disk_space *space)
{
    return space != NULL && atomic_load_explicit(&space->is_full, memory_order_relaxed);
}

bool disk_space_is_exhausted(const struct disk_space *space)
{
    return space != NULL && atomic_load_explicit(&space->is_exhausted, memory_order_relaxed);
}

bool disk_space_release(struct disk_space *space, uint64_t wanted_bytes)
{
    assert(wanted_bytes > 0);
    if (space == NULL) {
        return false;
    }
    pthread_mutex_lock(&space->lock);
    uint64_t before = space->held_bytes;
    space->full_until_ms = clock_monotonic_ms() + FULL_AFTER_FAILURE_MS;
    measure(space);
    if (before > 0) {
        resize(space, before > wanted_bytes ? before - wanted_bytes : 0);
    }
    bool has_released = space->held_bytes < before;
    pthread_mutex_unlock(&space->lock);
    return has_released;
}

void disk_space_refill(struct disk_space *space)
{
    if (space == NULL) {
        return;
    }
    pthread_mutex_lock(&space->lock);
    measure(space);
    bool is_short = space->held_bytes < space->target_bytes ||
                    (!space->is_allocated && space->target_bytes > 0);
    if (space->held_bytes > space->target_bytes || (is_short && !disk_space_is_full(space))) {
        resize(space, space->target_bytes);
    }
    pthread_mutex_unlock(&space->lock);
}
