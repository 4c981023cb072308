/* A flush of a synced log writes nothing, so the snapshot has its own write. */
#include "storage/remote/adopted_producers.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "storage/log_content.h"

struct adopted_snapshot {
    struct adopted_snapshot *next;
    struct view bytes;
    char path[FILE_PATH_MAX];
};

bool adopted_producers_add(struct adopted_producers *adopted, struct partition_log *log,
                           struct view snapshot)
{
    char directory[FILE_PATH_MAX];
    struct producer_state *before = log->producers;
    assert(snapshot.length > 0);
    if (partition_log_segment_count(log) == 0) {
        return true;
    }
    log->producers = NULL;
    if (producer_state_load(partition_log_producers(log), snapshot) != STATUS_OK) {
        producer_state_free(log->producers);
        log->producers = before;
        return false;
    }
    producer_state_free(before);
    log->content->producers_changed = true;
    log->content->roll_snapshot_offset = -1;

    struct adopted_snapshot *file = memory_new(sizeof *file);
    *file = (struct adopted_snapshot){.next = adopted->first, .bytes = snapshot};
    log_directory_path(&log->identity, directory);
    log_file_path(directory, log->next_offset, LOG_FILE_SNAPSHOT, file->path);
    adopted->first = file;
    return true;
}

enum status adopted_producers_write(const struct adopted_producers *adopted)
{
    for (const struct adopted_snapshot *file = adopted->first; file != NULL; file = file->next) {
        enum status status = file_replace(file->path, file->bytes, true);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) { /* the topic may be deleted */
            return status;
        }
    }
    return STATUS_OK;
}

void adopted_producers_free(struct adopted_producers *adopted)
{
    while (adopted->first != NULL) {
        struct adopted_snapshot *file = adopted->first;
        adopted->first = file->next;
        free(file);
    }
}
