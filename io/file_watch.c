/* Calls are counted in two generations. A check starts a new one only when the older one has
 * drained, so calls that overlap for ever do not look like one that never returns. */
#include "io/file_watch.h"

#include <stdatomic.h>
#include <string.h>

#include "base/memory.h"

struct watch {
    struct watch *next;
    atomic_uint generation; /* 0 or 1 */
    atomic_uint calls[2];   /* in flight, by generation */
    atomic_bool has_synced; /* since the last check */
    size_t length;
    char directory[];
};

/* They live as long as the process, and so may a call. */
static struct watch *_Atomic watches;

static _Thread_local struct {
    struct watch *watch; /* null: the path is not watched */
    unsigned generation;
} current;

/* Directories may be nested. */
static struct watch *find_innermost(const char *path)
{
    struct watch *found = NULL;
    for (struct watch *at = atomic_load(&watches); at != NULL; at = at->next) {
        if (strncmp(path, at->directory, at->length) == 0 &&
            (path[at->length] == '/' || path[at->length] == '\0') &&
            (found == NULL || at->length > found->length)) {
            found = at;
        }
    }
    return found;
}

bool file_watch_is_stalled(const char *directory, bool syncs_are_progress)
{
    size_t length = strlen(directory);
    struct watch *watch = find_innermost(directory);
    if (watch == NULL || watch->length != length) {
        watch = memory_new_zero(1, sizeof *watch + length + 1);
        watch->length = length;
        memcpy(watch->directory, directory, length + 1);
        watch->next = atomic_load(&watches);
        atomic_store(&watches, watch);
    }
    bool has_synced = atomic_exchange(&watch->has_synced, false);
    unsigned older = atomic_load(&watch->generation) ^ 1;
    if (atomic_load(&watch->calls[older]) > 0) {
        return !has_synced || !syncs_are_progress;
    }
    atomic_store(&watch->generation, older);
    return false;
}

void file_watch_begin(const char *path)
{
    current.watch = find_innermost(path);
    if (current.watch != NULL) {
        current.generation = atomic_load(&current.watch->generation);
        atomic_fetch_add(&current.watch->calls[current.generation], 1);
    }
}

ssize_t file_watch_end(ssize_t result, bool is_sync)
{
    if (current.watch != NULL) {
        atomic_fetch_sub(&current.watch->calls[current.generation], 1);
        if (is_sync) {
            atomic_store(&current.watch->has_synced, true);
        }
    }
    return result;
}
