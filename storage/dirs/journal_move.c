/* A move copies the files, releases the source, commits by writing the location, and removes the
 * source. A folder is overwritten only if it is released or has no identity. A move back commits
 * with a location that names the data directory, because the removal of a file could be visible to
 * the next process without being durable.
 *
 * The stamp 0 releases a folder: its location still accepts it. The target starts with a new
 * journal id and a released identity. */
#include "storage/dirs/journal_move.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "io/clock.h"
#include "io/file_copy.h"
#include "io/file_whole.h"
#include "storage/dirs/journal_loss.h"

struct walk {
    const char *from;
    const char *to;
    enum status status;
};

static bool is_at_home(const struct journal_link *link)
{
    return link == NULL || strcmp(link->path, link->home) == 0;
}

/* The ring's files and the cache files. */
static bool is_content(const char *name, bool is_directory)
{
    const char *suffix = strrchr(name, '.');
    return !is_directory && suffix != NULL &&
           (strcmp(suffix, ".journal") == 0 || strcmp(suffix, ".cache1") == 0);
}

static bool remove_file(void *context, const char *name, bool is_directory)
{
    struct walk *walk = context;
    char path[FILE_PATH_MAX];
    if (is_content(name, is_directory)) {
        walk->status = file_remove(file_path_join(path, walk->from, name));
    }
    return walk->status == STATUS_OK;
}

static bool copy_file(void *context, const char *name, bool is_directory)
{
    struct walk *walk = context;
    char path[FILE_PATH_MAX];
    struct file *from = NULL;
    struct file *to = NULL;
    uint64_t size_bytes = 0;
    if (!is_content(name, is_directory)) {
        return true;
    }
    enum status status = file_open(file_path_join(path, walk->from, name), FILE_READ, &from);
    status = status == STATUS_OK ? file_size(from, &size_bytes) : status;
    if (status == STATUS_OK) {
        status = file_open(file_path_join(path, walk->to, name),
                           FILE_WRITE | FILE_CREATE | FILE_EMPTY, &to);
    }
    status = status == STATUS_OK ? file_copy_range(from, to, 0, size_bytes) : status;
    walk->status = status == STATUS_OK ? file_sync(to) : status;
    file_unref(from);
    file_unref(to);
    return walk->status == STATUS_OK;
}

static enum status each_file(const char *from, const char *to,
                             bool (*visit)(void *context, const char *name, bool is_directory))
{
    struct walk walk = {from, to, STATUS_OK};
    enum status status = file_list(from, visit, &walk);
    return status == STATUS_OK ? walk.status : status;
}

static void skip_record(void *context, const struct journal_record *record)
{
    (void)context;
    (void)record;
}

static void skip_damage(void *context, const struct journal_damage *damage)
{
    (void)context;
    (void)damage;
}

enum status journal_move_verify(const struct journal_settings *settings, uint64_t *sequence)
{
    const struct journal_handler handler = {.replay = skip_record, .damage = skip_damage};
    struct journal *journal;
    struct journal_stats stats;
    assert(!settings->threaded);
    enum status status = journal_open(settings, &handler, &journal);
    if (status == STATUS_OK) {
        journal_read_stats(journal, &stats);
        *sequence = stats.synced_sequence;
        journal_abandon(journal);
    }
    return status;
}

/* A lost journal that is still there is kept, under another name. */
static enum status set_aside(const char *folder)
{
    char aside[FILE_PATH_MAX];
    snprintf(aside, sizeof aside, "%s.lost-%" PRId64, folder, clock_wall_ms());
    enum status status = file_rename(folder, aside);
    return status == STATUS_OK ? file_sync_parent(folder) : status;
}

static enum status vacate(const struct journal_move *move)
{
    struct journal_stamp found = {0};
    enum status status = journal_link_read_identity(move->target, &found);
    if (move->is_lost) {
        status = set_aside(move->target);
    } else if (status == STATUS_CORRUPT || found.time_ms != 0) {
        log_error("journal",
                  "%s has a journal that %s does not know, so that directory may be an older "
                  "copy. Restore the newer one, or in a cluster empty the node's data "
                  "directories. Otherwise remove that journal's folder.",
                  move->target, log_dir_path(move->dir));
        status = STATUS_CORRUPT;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status check_space(const struct journal_move *move)
{
    uint64_t free_bytes = 0;
    uint64_t total_bytes = 0;
    enum status status = file_space(move->target, &free_bytes, &total_bytes);
    if (status == STATUS_OK && total_bytes > 0 && free_bytes < move->size_bytes) {
        log_error("journal",
                  "%s has %" PRIu64 " bytes free, but journal.size.bytes is %" PRIu64 ".",
                  move->target, free_bytes, move->size_bytes);
        return STATUS_NO_SPACE;
    }
    return status;
}

/* Leaves an empty folder; on a device it is locked and released. */
static enum status prepare(const struct journal_move *move, struct journal_link *target)
{
    if (is_at_home(target)) {
        return each_file(target->home, NULL, remove_file);
    }
    enum status status = vacate(move);
    status = status == STATUS_OK ? file_make_path(target->path) : status;
    status = status == STATUS_OK ? file_sync_parent(target->path) : status;
    status = status == STATUS_OK ? journal_link_lock(target) : status;
    status = status == STATUS_OK ? each_file(target->path, NULL, remove_file) : status;
    status = status == STATUS_OK ? check_space(move) : status;
    return status == STATUS_OK ? journal_link_release(target) : status;
}

enum status journal_move_run(const struct journal_move *move, struct journal_link **link)
{
    const char *home = log_dir_journal_home(move->dir);
    const char *from = *link != NULL ? (*link)->path : home;
    bool removes_source = !is_at_home(*link) && !move->is_lost;
    assert(move->is_lost ? !is_at_home(*link) : strcmp(from, move->target) != 0);
    struct journal_link *target = journal_link_new(log_dir_path(move->dir), home, move->target,
                                                   log_dir_identity(move->dir)->directory_id);
    target->stamp.sequence = move->sequence;
    enum status status = move->is_lost ? journal_loss_mark(move->dir) : STATUS_OK;
    if (status == STATUS_OK && move->is_lost && !(*link)->is_orphan) {
        enum status renamed = set_aside(from);
        (void)renamed; /* its device may be gone */
    }
    status = status == STATUS_OK ? prepare(move, target) : status;
    status = status == STATUS_OK ? file_make_path(home) : status;
    status = status == STATUS_OK ? file_sync_parent(home) : status;
    if (status == STATUS_OK && !move->is_lost) {
        status = each_file(from, target->path, copy_file);
        enum status removed =
            status != STATUS_OK ? each_file(target->path, NULL, remove_file) : STATUS_OK;
        (void)removed; /* it only gives the space back */
    }
    status = status == STATUS_OK ? file_sync_directory(target->path) : status;
    if (status == STATUS_OK && removes_source) {
        status = journal_link_release(*link);
    }
    status = status == STATUS_OK ? journal_link_commit(target) : status;
    if (status != STATUS_OK) {
        log_error("journal", "Cannot move the journal of %s to %s: %s. Check ottla.journal.dirs.",
                  target->data_path, target->path, status_text(status));
        journal_link_free(target);
        return status;
    }
    if (removes_source &&
        (file_remove_tree(from) != STATUS_OK || file_sync_parent(from) != STATUS_OK)) {
        log_warn("journal", "Cannot remove %s, which is no longer needed.", from);
    }
    journal_link_free(*link);
    *link = target;
    return STATUS_OK;
}

enum status journal_move_finish(struct journal_link **link)
{
    char path[FILE_PATH_MAX];
    if (*link == NULL) {
        return STATUS_OK;
    }
    enum status status = file_sync_directory((*link)->home);
    if (!is_at_home(*link)) {
        status = status == STATUS_OK ? file_sync_directory((*link)->path) : status;
        bool has_source = status == STATUS_OK && (*link)->stamp.time_ms == 0;
        return has_source ? each_file((*link)->home, NULL, remove_file) : status;
    }
    if (status == STATUS_OK) {
        status = file_remove(file_path_join(path, (*link)->home, JOURNAL_LOCATION_NAME));
    }
    status = status == STATUS_OK ? file_sync_directory((*link)->home) : status;
    journal_link_free(*link);
    *link = NULL;
    return status;
}
