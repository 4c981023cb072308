/* A journal moves only at a start, before it is opened. A journal that is missing or does not match
 * is never replaced unless the operator names its id, which no later journal has. */
#include "server/journal_dirs.h"

#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/metadata/format_level.h"
#include "server/broker.h"
#include "io/clock.h"
#include "io/file.h"
#include "storage/dirs/journal_move.h"

/* The entry of ottla.journal.dirs for a data directory; the null view if there is none. */
static struct view root_of(const struct config *config, const char *data_path)
{
    uint32_t count;
    uint32_t root_count;
    const struct view *paths = config_data_directories(config, &count);
    const struct view *roots = config_list(config, CONFIG_OTTLA_JOURNAL_DIRS, &root_count);
    for (uint32_t i = 0; i < count && root_count > 0; i++) {
        if (view_is(paths[i], data_path)) {
            return roots[root_count > 1 ? i : 0];
        }
    }
    return VIEW_NULL;
}

/* Its own entry comes first, so that a second name of a folder never looks like a move. */
static enum status open_link(const struct config *config, const char *data_path,
                             struct journal_link **link)
{
    uint32_t count;
    const struct view *listed = config_list(config, CONFIG_OTTLA_JOURNAL_DIRS, &count);
    struct view *roots = memory_new_zero(count + 1, sizeof *roots);
    roots[0] = root_of(config, data_path);
    for (uint32_t i = 0; i < count; i++) {
        roots[i + 1] = listed[i];
    }
    uint32_t first = roots[0].data == NULL ? 1 : 0;
    enum status status = journal_link_open(data_path, roots + first, count + 1 - first, link);
    free(roots);
    return status;
}

static struct journal_settings settings_of(const struct config *config, const struct log_dir *dir,
                                           const struct journal_link *link)
{
    return (struct journal_settings){
        .directory = link != NULL ? link->path : log_dir_journal_home(dir),
        .file_bytes = (uint64_t)config_long(config, CONFIG_JOURNAL_FILE_BYTES),
        .size_bytes = (uint64_t)config_long(config, CONFIG_JOURNAL_SIZE_BYTES),
        .min_sequence = link != NULL ? link->stamp.sequence : 0,
    };
}

enum status journal_dirs_locate(const struct config *config, const struct log_dir *dir,
                                struct journal_link **link, struct journal_settings *settings)
{
    enum status status = open_link(config, log_dir_path(dir), link);
    if (status == STATUS_OK) {
        status = journal_move_finish(link);
    }
    *settings = settings_of(config, dir, *link);
    return status;
}

static bool is_declared_lost(const struct config *config, const struct journal_link *link)
{
    char id[UUID_TEXT_LENGTH + 1];
    uint32_t count;
    const struct view *ids = config_list(config, CONFIG_OTTLA_JOURNAL_LOST_IDS, &count);
    if (link == NULL) {
        return false;
    }
    uuid_text(link->stamp.journal_id, id);
    while (count > 0 && !view_is(ids[count - 1], id)) {
        count--;
    }
    return count > 0;
}

static bool may_be_lost(const struct journal_link *link, enum status status)
{
    return link != NULL && strcmp(link->path, link->home) != 0 &&
           (status == STATUS_CORRUPT || status == STATUS_IO);
}

static void advise(const struct journal_link *link)
{
    char id[UUID_TEXT_LENGTH + 1];
    uuid_text(link->stamp.journal_id, id);
    log_error("journal",
              "Mount the journal's device of %s, and name it in ottla.journal.dirs. If the journal "
              "is lost, add %s to ottla.journal.lost.ids; the latest records that no other broker "
              "has are then lost too. See docs/reference/disks.md#a-device-for-the-journal.",
              link->data_path, id);
}

/* One device may have held all journals of the node, and the start ends at the first. */
static void advise_all(const struct data_dir *dir)
{
    uint32_t count;
    const struct view *paths = config_data_directories(dir->broker->config, &count);
    advise(dir->link);
    for (uint32_t i = 0; i < count && dir->index == METADATA_DIR; i++) {
        char *path = view_copy_text(paths[i]);
        struct journal_link *link = NULL;
        if (strcmp(path, dir->path) != 0) {
            enum status status = open_link(dir->broker->config, path, &link);
            if (may_be_lost(link, status)) {
                advise(link);
            }
        }
        journal_link_free(link);
        free(path);
    }
}

static char *folder_of(const struct log_dir *dir, struct view root)
{
    return root.data == NULL ? memory_copy_text(log_dir_journal_home(dir))
                             : journal_link_folder(root, log_dir_identity(dir)->directory_id);
}

/* Before a journal leaves its directory, the floor keeps out the builds that would not find it. */
static enum status choose_target(struct data_dir *dir, char **target)
{
    struct view root = root_of(dir->broker->config, dir->path);
    int16_t level = FORMAT_LEVEL_FLOOR;
    enum status status = STATUS_OK;
    if (root.data != NULL && dir->link == NULL) {
        status = node_level_read(dir->path, &level);
    }
    if (status == STATUS_OK && level < FORMAT_LEVEL_FLOOR) {
        status = node_level_write(dir->path, FORMAT_LEVEL_FLOOR);
    }
    *target = folder_of(dir->log_dir, root);
    return status;
}

/* `incomplete` gets the mark of an incomplete node, unless it is null. */
static enum status replace_lost(struct journal_move *move, struct log_dir *incomplete,
                                struct journal_link **link)
{
    log_warn("journal",
             "The journal of %s is declared lost; starting an empty one in %s. Replicas recover "
             "from other brokers, and sole replicas keep what their logs have.",
             log_dir_path(move->dir), move->target);
    move->is_lost = true;
    enum status status = incomplete != NULL ? log_dir_mark_incomplete(incomplete) : STATUS_OK;
    return status == STATUS_OK ? journal_move_run(move, link) : status;
}

bool journal_dirs_is_lost(const struct config *config, const struct journal_link *link,
                          enum status status)
{
    if (may_be_lost(link, status) && !is_declared_lost(config, link)) {
        advise(link);
        return false;
    }
    return may_be_lost(link, status);
}

enum status journal_dirs_replace(const struct config *config, struct log_dir *dir,
                                 bool is_secondary, struct journal_link **link,
                                 struct journal_settings *settings)
{
    char *target = folder_of(dir, root_of(config, log_dir_path(dir)));
    struct journal_move move = {dir, target, settings->size_bytes};
    enum status status = replace_lost(&move, is_secondary ? NULL : dir, link);
    status = status == STATUS_OK ? journal_move_finish(link) : status;
    *settings = settings_of(config, dir, *link);
    free(target);
    return status;
}

/* The move would take the journal away from the original of a copied directory. */
static enum status move_intact(struct data_dir *dir, const struct journal_move *move)
{
    if (dir->link != NULL && dir->link->is_orphan) {
        log_error("journal",
                  "%s has a new path, so its journal %s may belong to another copy of it. Copy "
                  "that folder into the data directory, or name its parent in ottla.journal.dirs.",
                  dir->path, dir->link->path);
        return STATUS_INVALID;
    }
    log_info("journal", "Moving the journal of %s to %s.", dir->path, move->target);
    return journal_move_run(move, &dir->link);
}

enum status journal_dirs_prepare(struct data_dir *dir, struct journal_settings *settings,
                                 bool *is_fatal)
{
    const struct config *config = dir->broker->config;
    char *target = NULL;
    enum status status = journal_dirs_locate(config, dir->log_dir, &dir->link, settings);
    enum status chosen = choose_target(dir, &target);
    struct journal_move move = {dir->log_dir, target, settings->size_bytes};
    bool is_declared = is_declared_lost(config, dir->link);
    bool moves = strcmp(settings->directory, target) != 0;
    bool exists = false;
    status = status == STATUS_OK ? chosen : status;
    if (status == STATUS_OK && (moves || is_declared)) {
        status = file_exists(settings->directory, &exists);
    }
    status = exists ? journal_move_verify(settings, &move.sequence) : status;
    if (status == STATUS_OK && is_declared) {
        log_warn("journal", "The journal of %s is intact. Remove it from ottla.journal.lost.ids.",
                 dir->path);
    }
    bool is_lost = is_declared && may_be_lost(dir->link, status);
    if (is_lost || (status == STATUS_OK && moves)) {
        struct log_dir *incomplete = dir->broker->in_cluster ? dir->broker->log_dir : NULL;
        status = is_lost ? replace_lost(&move, incomplete, &dir->link) : move_intact(dir, &move);
        status = status == STATUS_OK ? journal_move_finish(&dir->link) : status;
        *is_fatal = status != STATUS_OK;
    } else if (may_be_lost(dir->link, status)) {
        advise_all(dir);
    }
    *settings = settings_of(config, dir->log_dir, dir->link);
    settings->is_separate = dir->link != NULL;
    free(target);
    return status;
}

/* Without its first stamp, a later move could overwrite the folder. */
enum status journal_dirs_opened(struct data_dir *dir, enum status status)
{
    struct journal_stats stats;
    if (status == STATUS_CORRUPT && dir->link != NULL) {
        advise_all(dir);
    }
    if (status != STATUS_OK || dir->link == NULL) {
        return status;
    }
    dir->journal_shares_device = log_dir_shares_device(dir->log_dir, dir->link->lock);
    journal_read_stats(dir->journal, &stats);
    status = journal_link_advance(dir->link, stats.synced_sequence);
    return status == STATUS_NO_SPACE && dir->link->identity_ms != 0 ? STATUS_OK : status;
}
