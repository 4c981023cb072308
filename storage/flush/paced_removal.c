/* A failure of the shrinking is no failure of the removal: the close frees the rest. */
#include "storage/flush/paced_removal.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "io/file.h"
#include "io/file_whole.h"

struct file *paced_removal_hold(struct write_pacer *pacer, const char *path)
{
    struct file *file = NULL;
    uint64_t size_bytes = 0;
    assert(path[0] != '\0');
    if (!write_pacer_is_pacing(pacer) || file_open(path, FILE_WRITE, &file) != STATUS_OK) {
        return NULL;
    }
    if (file_size(file, &size_bytes) != STATUS_OK || size_bytes <= PACED_REMOVAL_STEP_BYTES) {
        file_unref(file);
        return NULL;
    }
    return file;
}

void paced_removal_release(struct write_pacer *pacer, struct file *held)
{
    uint64_t size_bytes = 0;
    bool goes_on =
        held != NULL && file_is_orphan(held) && file_size(held, &size_bytes) == STATUS_OK;
    while (goes_on && size_bytes > PACED_REMOVAL_STEP_BYTES && write_pacer_is_pacing(pacer)) {
        size_bytes = (size_bytes - 1) / PACED_REMOVAL_STEP_BYTES * PACED_REMOVAL_STEP_BYTES;
        goes_on = file_truncate(held, size_bytes) == STATUS_OK;
    }
    file_unref(held);
}

enum status paced_removal_remove(struct write_pacer *pacer, const char *directory, const char *path)
{
    assert(strncmp(path, directory, strlen(directory)) == 0);
    struct file *held = paced_removal_hold(pacer, path);
    enum status status = file_remove(path);
    if (held != NULL && status == STATUS_OK) {
        status = file_sync_directory(directory);
    }
    paced_removal_release(status == STATUS_OK ? pacer : NULL, held);
    return status;
}

struct log_removal {
    struct write_pacer *pacer;
    const char *directory;
};

static bool remove_segment(void *context, const char *name, bool is_directory)
{
    const struct log_removal *removal = context;
    char path[FILE_PATH_MAX];
    if (is_directory || strstr(name, ".log") == NULL) {
        return true;
    }
    snprintf(path, sizeof path, "%.3800s/%.255s", removal->directory, name);
    return paced_removal_remove(removal->pacer, removal->directory, path) == STATUS_OK;
}

enum status paced_removal_remove_log(struct write_pacer *pacer, const char *directory)
{
    if (write_pacer_is_pacing(pacer) && strlen(directory) <= 3800) {
        enum status status =
            file_list(directory, remove_segment, &(struct log_removal){pacer, directory});
        (void)status; /* the removal of the tree meets the same failure */
    }
    return file_remove_tree(directory);
}
