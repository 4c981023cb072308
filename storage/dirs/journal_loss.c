/* Writes, finds and removes the mark of a lost journal. */
#include "storage/dirs/journal_loss.h"

#include <stdio.h>
#include <stdlib.h>

#include "io/file.h"
#include "io/file_whole.h"
#include "storage/checkpoint.h"

#define MARK_NAME "lost"

struct search {
    const char *groups_path;
    bool has_checkpoints;
    bool is_found;
    enum status status;
};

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
static bool visit_group(void *context, const char *name, bool is_directory)
{
    struct search *search = context;
    struct checkpoint checkpoint;
    if (!is_directory) {
        return true;
    }
    enum status status =
        checkpoint_read(search->groups_path, strtoull(name, NULL, 10), &checkpoint);
    search->is_found = status != STATUS_OK || checkpoint.index != 1 || checkpoint.has_unclean_term;
    search->status = status == STATUS_IO || status == STATUS_NO_FILES ? status : STATUS_OK;
    search->has_checkpoints = true;
    checkpoint_free(&checkpoint);
    return !search->is_found;
}

static void visit_log(void *context, const struct log_dir_partition *partition)
{
    struct search *search = context;
    search->is_found = search->is_found || !partition->is_empty;
}

enum status journal_loss_find(struct log_dir *dir, bool is_empty, bool *is_lost)
{
    struct search search = {.groups_path = log_dir_groups_path(dir)};
    enum status status = file_exists_in(log_dir_journal_home(dir), MARK_NAME, &search.is_found);
    if (status == STATUS_OK && !search.is_found && is_empty) {
        status = file_list_if_present(search.groups_path, visit_group, &search);
        if (status == STATUS_OK && !search.has_checkpoints) {
            status = log_dir_each_partition(dir, visit_log, &search);
        }
    }
    *is_lost = search.is_found;
    return status == STATUS_OK ? search.status : status;
}
