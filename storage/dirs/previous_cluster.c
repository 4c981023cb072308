/* The move of a previous cluster's files. Hidden files, such as the lock, stay in the directory. */
#include "storage/dirs/previous_cluster.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/log.h"
#include "io/clock.h"
#include "io/file.h"
#include "io/file_whole.h"

#define PREVIOUS "previous"
#define MOVING PREVIOUS "/moving"
#define IDENTITY "meta.properties"

static const char *join(struct arena *arena, const char *directory, const char *name)
{
    return (const char *)arena_format(arena, "%s/%s", directory, name).data;
}

static enum status report(const char *directory, enum status status)
{
    if (status != STATUS_OK) {
        log_error("storage", "Cannot move a previous cluster's data to %s/" MOVING ": %s.",
                  directory, status_text(status));
    }
    return status;
}

enum status previous_cluster_begin(const char *directory)
{
    char path[FILE_PATH_MAX];
    snprintf(path, sizeof path, "%s/" MOVING, directory);
    return report(directory, file_make_path(path));
}

/* Partition directories go first, also hidden ones: without a journal, they would look like
 * Kafka's. The identity goes last. */
static int pass_of(const char *name, bool is_directory)
{
    if (is_directory && strchr(name, '-') != NULL) {
        return 0;
    }
    if (name[0] == '.' || strcmp(name, PREVIOUS) == 0 || strcmp(name, "lost+found") == 0) {
        return -1;
    }
    return strcmp(name, IDENTITY) == 0 ? 2 : 1;
}

struct move {
    struct arena arena;
    const char *from;
    const char *to;
    int pass;
    enum status status;
};

static bool move_entry(void *context, const char *name, bool is_directory)
{
    struct move *move = context;
    if (pass_of(name, is_directory) == move->pass) {
        move->status =
            file_rename(join(&move->arena, move->from, name), join(&move->arena, move->to, name));
    }
    return move->status == STATUS_OK;
}

enum status previous_cluster_finish(const char *directory)
{
    bool is_due = false;
    enum status status = file_exists_in(directory, MOVING, &is_due);
    if (status != STATUS_OK || !is_due) {
        return report(directory, status);
    }
    struct move move = {.from = directory};
    struct file *lock = NULL;
    arena_init(&move.arena, SIZE_MAX / 2);
    move.to = join(&move.arena, directory, MOVING);
    status = file_lock(join(&move.arena, directory, ".lock"), &lock);
    for (; move.pass <= pass_of(IDENTITY, false) && status == STATUS_OK; move.pass++) {
        status = file_list(directory, move_entry, &move);
        status = status == STATUS_OK ? move.status : status;
        status = status == STATUS_OK ? file_sync_directory(move.to) : status;
        status = status == STATUS_OK ? file_sync_directory(directory) : status;
    }
    char kept[FILE_PATH_MAX];
    snprintf(kept, sizeof kept, "%s/" PREVIOUS "/%" PRId64, directory, (int64_t)clock_wall_ms());
    status = status == STATUS_OK ? file_rename(move.to, kept) : status;
    status = status == STATUS_OK ? file_sync_parent(kept) : status;
    if (status == STATUS_OK) {
        log_warn("storage",
                 "The controllers have started a new cluster, so this broker joins it empty. The "
                 "previous cluster's data stays in %s until you delete it. To keep a cluster, give "
                 "its controllers volumes too (docs/reference/image.md, Data).",
                 kept);
    }
    if (lock != NULL) {
        file_unref(lock);
    }
    arena_free(&move.arena);
    return report(directory, status);
}
