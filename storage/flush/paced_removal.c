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

enum { FILES_PER_STEP = 64, SEGMENT_WEIGHT = 16 };

struct log_removal {
    struct write_pacer *pacer;
    const char *directory;
    int work;
    enum status status;
};

static bool remove_entry(void *context, const char *name, bool is_directory)
{
    struct log_removal *removal = context;
    char path[FILE_PATH_MAX];
    bool is_segment = strstr(name, ".log") != NULL;
    bool has_more = false;
    snprintf(path, sizeof path, "%.3800s/%.255s", removal->directory, name);
    if (is_directory) {
        removal->status = paced_removal_step(removal->pacer, path, &has_more);
        removal->work = FILES_PER_STEP;
    } else {
        removal->status =
            paced_removal_remove(is_segment ? removal->pacer : NULL, removal->directory, path);
        removal->work += is_segment ? SEGMENT_WEIGHT : 1;
    }
    return removal->status == STATUS_OK && removal->work < FILES_PER_STEP;
}

enum status paced_removal_step(struct write_pacer *pacer, const char *directory, bool *has_more)
{
    struct log_removal removal = {pacer, directory};
    enum status status = strlen(directory) <= 3800
                             ? file_list_if_present(directory, remove_entry, &removal)
                             : STATUS_OK;
    *has_more =
        status == STATUS_OK && removal.status == STATUS_OK && removal.work >= FILES_PER_STEP;
    return *has_more ? STATUS_OK : file_remove_tree(directory); /* it meets any failure again */
}
