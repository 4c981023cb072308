/* Writes, finds and removes the mark of a lost journal. */
#include "storage/dirs/journal_loss.h"

#include <stdio.h>
#include <string.h>

#include "io/file.h"
#include "io/file_whole.h"
#include "storage/checkpoint_store.h"

#define MARK_NAME "lost"

static const char *mark_path(const struct log_dir *dir, char path[FILE_PATH_MAX])
{
    snprintf(path, FILE_PATH_MAX, "%s/" MARK_NAME, log_dir_journal_home(dir));
    return path;
}

enum status journal_loss_mark(const struct log_dir *dir)
{
    char path[FILE_PATH_MAX];
    return file_replace(mark_path(dir, path), VIEW_LITERAL(""), true);
}

enum status journal_loss_clear(const struct log_dir *dir)
{
    char path[FILE_PATH_MAX];
    enum status status = file_remove(mark_path(dir, path));
    return status == STATUS_OK ? file_sync_parent(path) : status;
}

/* A takeover writes checkpoints at index 1, without an unclean term, and no journal. */
static enum status find_used_group(struct checkpoint_store *store, struct view groups,
                                   bool *is_found)
{
    enum status status = STATUS_OK;
    for (size_t at = 0; at < groups.length && !*is_found; at += sizeof(uint64_t)) {
        struct checkpoint checkpoint;
        uint64_t group;
        memcpy(&group, groups.data + at, sizeof group);
        status = checkpoint_store_read(store, group, &checkpoint);
        *is_found = status != STATUS_OK || checkpoint.index != 1 || checkpoint.has_unclean_term;
        checkpoint_free(&checkpoint);
    }
    return status == STATUS_IO || status == STATUS_NO_FILES ? status : STATUS_OK;
}

static void visit_log(void *context, const struct log_dir_partition *partition)
{
    bool *is_found = context;
    *is_found = *is_found || !partition->is_empty;
}

enum status journal_loss_find(struct log_dir *dir, bool is_empty, bool *is_lost)
{
    *is_lost = false;
    enum status status = file_exists_in(log_dir_journal_home(dir), MARK_NAME, is_lost);
    if (status != STATUS_OK || *is_lost || !is_empty) {
        return status;
    }
    struct buffer groups = {0};
    status = checkpoint_store_list(log_dir_checkpoints(dir), &groups);
    if (status == STATUS_OK) {
        status = groups.length > 0
                     ? find_used_group(log_dir_checkpoints(dir), buffer_view(&groups), is_lost)
                     : log_dir_each_partition(dir, visit_log, is_lost);
    }
    buffer_free(&groups);
    return status;
}
