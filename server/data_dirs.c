/* A directory is known by its id, not by its path. A new one is formatted, then entered in the
 * directory table, then bound to the metadata directory, and gets its journal last. */
#include "server/data_dirs.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/config/topic_name.h"
#include "broker/replica/startup.h"
#include "server/broker.h"
#include "server/journal_dirs.h"
#include "server/storage_watch.h"
#include "server/unmounted.h"
#include "io/file_whole.h"
#include "io/problems.h"
#include "storage/checkpoint_store.h"
#include "storage/dirs/dir_table.h"
#include "storage/dirs/journal_loss.h"
#include "storage/dirs/replica_copy.h"
#include "storage/space/disk_space.h"

/* Each erasure needs checkpoints, which a short interval of retention should not multiply. */
enum { MIN_ERASE_INTERVAL_MS = 10 * 1000, MAX_ERASE_INTERVAL_MS = 5 * 60 * 1000 };

enum { TABLE_RESERVE_BYTES = 4 * 1024 * 1024 };

static struct data_dir *add_dir(struct broker *broker, struct view path)
{
    assert(broker->dir_count < DIR_TABLE_MAX_DIRS);
    struct data_dir *dir = &broker->dirs[broker->dir_count];
    dir->broker = broker;
    dir->index = broker->dir_count++;
    dir->path = view_copy_text(path);
    dir->boot = memory_new_zero(1, sizeof *dir->boot);
    dir->pacer.step_bytes = (size_t)config_int(broker->config, CONFIG_OTTLA_BACKGROUND_WRITE_BYTES);
    pthread_mutex_init(&dir->journal_lock, NULL);
    return dir;
}

static void note_opened(struct data_dir *dir)
{
    assert(dir->log_dir != NULL && dir->disk_space == NULL);
    int64_t reserve_bytes = config_long(dir->broker->config, CONFIG_OTTLA_DISK_RESERVE_BYTES);
    dir->id = log_dir_identity(dir->log_dir)->directory_id;
    dir->disk_space = disk_space_new(dir->path, (uint64_t)reserve_bytes);
}

enum status data_dirs_begin(struct broker *broker)
{
    assert(broker->dirs == NULL);
    uint32_t count;
    bool has_table;
    config_data_directories(broker->config, &count);
    enum status status = file_exists_in(broker->data_path, DIR_TABLE_NAME, &has_table);
    server_of(broker)->has_several_dirs = count > 1 || has_table;
    broker->dirs = memory_new_zero(server_of(broker)->has_several_dirs ? DIR_TABLE_MAX_DIRS : 1,
                                   sizeof *broker->dirs);
    struct data_dir *dir = add_dir(broker, view_text(broker->data_path));
    dir->is_listed = true;
    dir->log_dir = broker->log_dir;
    note_opened(dir);
    return status;
}

static void set_offline(struct data_dir *dir, enum status status, const char *reason)
{
    assert(dir->index != METADATA_DIR && status != STATUS_OK);
    atomic_store(&dir->failure, (int)status);
    problem_hold(PROBLEM_DISK_OFFLINE, ABOUT(dir, view_text(dir->path)),
                 "The data directory %s is offline, and so are its replicas: %s.", dir->path,
                 reason);
}

static struct data_dir *find_by_id(const struct broker *broker, struct uuid id)
{
    for (int i = 0; i < broker->dir_count && !uuid_is_zero(id); i++) {
        if (uuid_equal(broker->dirs[i].id, id)) {
            return &broker->dirs[i];
        }
    }
    return NULL;
}

static struct data_dir *find_by_path(const struct broker *broker, struct view path)
{
    for (int i = 0; i < broker->dir_count; i++) {
        if (view_is(path, broker->dirs[i].path)) {
            return &broker->dirs[i];
        }
    }
    return NULL;
}

/* The id stays zero if the directory is not formatted or cannot be read. */
static enum status identify(struct data_dir *dir)
{
    struct log_dir_identity identity = {0};
    struct uuid owner;
    assert(uuid_is_zero(dir->id));
    struct log_dir_state state;
    enum status status = log_dir_inspect(dir->path, &state);
    status = status == STATUS_OK ? log_dir_read_owner(dir->path, &owner) : status;
    bool is_foreign = status == STATUS_OK ? !uuid_equal(owner, dir->broker->dirs[METADATA_DIR].id)
                                          : state.has_data;
    if (status == STATUS_OK && !state.is_formatted) {
        set_offline(dir, STATUS_CORRUPT, "it has lost its meta.properties");
        return STATUS_OK;
    }
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        status = log_dir_read(dir->path, &identity);
    }
    if (status != STATUS_OK) {
        set_offline(dir, status, status_text(status));
        return STATUS_OK;
    }
    const struct data_dir *twin = find_by_id(dir->broker, identity.directory_id);
    if (twin != NULL) {
        log_error("storage",
                  "%s and %s have the same directory.id: they are one directory, or "
                  "one is a copy. Name only one of them in log.dirs.",
                  twin->path, dir->path);
        return STATUS_INVALID;
    }
    /* data_directory_choose rejects such a directory, unless it could not read it. */
    if (is_foreign) {
        set_offline(dir, STATUS_INVALID, "it belongs with another metadata log");
        return STATUS_OK;
    }
    dir->id = identity.directory_id;
    return STATUS_OK;
}

static enum status add_listed(struct broker *broker)
{
    uint32_t count;
    const struct view *paths = config_data_directories(broker->config, &count);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < count && status == STATUS_OK; i++) {
        if (find_by_path(broker, paths[i]) == NULL) {
            struct data_dir *dir = add_dir(broker, paths[i]);
            dir->is_listed = true;
            status = identify(dir);
        }
    }
    if (status == STATUS_OK && (uint32_t)broker->dir_count < count) {
        log_warn("config", "log.dirs names a directory more than once; it is used once.");
    }
    return status;
}

/* The directories that have replicas and were not found. An empty directory in the place of one is
 * probably a mount point without its disk, so it is not formatted. */
static enum status add_missing(struct broker *broker)
{
    int count;
    const struct dir_name *known = dir_table_dirs(broker->dir_table, &count);
    for (int i = 0; i < count; i++) {
        if (dir_table_count(broker->dir_table, i) == 0 || find_by_id(broker, known[i].id) != NULL) {
            continue;
        }
        struct data_dir *dir = find_by_path(broker, view_text(known[i].path));
        if (dir == NULL || !uuid_is_zero(dir->id)) {
            if (broker->dir_count == DIR_TABLE_MAX_DIRS) {
                log_error("storage",
                          "The node has more than %d data directories, counting missing "
                          "ones with replicas. Name fewer in log.dirs.",
                          DIR_TABLE_MAX_DIRS);
                return STATUS_LIMIT;
            }
            dir = add_dir(broker, view_text(known[i].path));
        }
        dir->id = known[i].id;
        if (!data_dir_is_offline(dir)) {
            set_offline(dir, STATUS_NOT_FOUND,
                        dir->is_listed ? "it is missing or empty"
                                       : "it was replaced, or removed from log.dirs");
        }
    }
    return STATUS_OK;
}

/* The metadata directory decides the cluster id, which `ottla recover` changes. */
static enum status open_secondary(struct data_dir *dir)
{
    const struct broker *broker = dir->broker;
    const struct log_dir_settings settings = {
        .path = dir->path,
        .node_id = broker->node_id,
        .cluster_id = uuid_is_zero(dir->id) ? broker->cluster_id : NULL,
        .is_secondary = true,
    };
    int16_t level = 0;
    enum status status = log_dir_open(&settings, &dir->log_dir);
    if (status != STATUS_OK) {
        return status;
    }
    note_opened(dir);
    status = node_level_read(dir->path, &level);
    if (status == STATUS_OK &&
        strcmp(log_dir_identity(dir->log_dir)->cluster_id, broker->cluster_id) != 0) {
        status = log_dir_change_cluster(dir->log_dir, broker->cluster_id);
        level = 0;
    }
    int16_t stored = node_level_stored(broker); /* a rise to the floor marks all directories */
    if (status == STATUS_OK && level < stored && stored >= FORMAT_LEVEL_FLOOR) {
        status = node_level_write(dir->path, stored);
    }
    return status;
}

static enum status open_secondaries(struct broker *broker)
{
    for (int i = METADATA_DIR + 1; i < broker->dir_count; i++) {
        struct data_dir *dir = &broker->dirs[i];
        /* It may be another name of one that was formatted just now. */
        if (!data_dir_is_offline(dir) && uuid_is_zero(dir->id) && identify(dir) != STATUS_OK) {
            return STATUS_INVALID;
        }
        if (broker->threaded && !data_dir_is_offline(dir) && uuid_is_zero(dir->id) &&
            !unmounted_check(dir->path)) {
            set_offline(dir, STATUS_NOT_FOUND, "its disk is not mounted");
        }
        enum status status = data_dir_is_offline(dir) ? STATUS_OK : open_secondary(dir);
        if (status != STATUS_OK) {
            set_offline(dir, status, status_text(status));
        }
    }
    return STATUS_OK;
}

static enum status save_table(const struct broker *broker)
{
    struct dir_name names[DIR_TABLE_MAX_DIRS];
    for (int i = 0; i < broker->dir_count; i++) {
        names[i] = (struct dir_name){broker->dirs[i].id, broker->dirs[i].path};
    }
    dir_table_bind(broker->dir_table, names, broker->dir_count);
    enum status status = dir_table_save(broker->dir_table);
    if (status == STATUS_NO_SPACE &&
        disk_space_release(broker->dirs[METADATA_DIR].disk_space, TABLE_RESERVE_BYTES)) {
        status = dir_table_save(broker->dir_table);
    }
    return status;
}

static void note_topic_log(void *context, const struct log_dir_partition *partition)
{
    bool *has_topics = context;
    *has_topics = *has_topics || strcmp(partition->topic, TOPIC_CLUSTER_METADATA) != 0;
}

/* A secondary directory without replicas may have stray checkpoints. A new one may have the start
 * of the metadata log before any journal record, and must not pass for the disk of its replicas. */
static enum status find_loss(struct data_dir *dir)
{
    bool is_used =
        dir->index == METADATA_DIR || dir_table_count(dir->broker->dir_table, dir->index) > 0;
    bool is_empty = is_used && dir->boot->groups == NULL && !dir->boot->all_damaged;
    enum status status = STATUS_OK;
    if (is_empty && log_dir_is_incomplete(dir->log_dir)) {
        is_empty = false;
        status = log_dir_each_partition(dir->log_dir, note_topic_log, &is_empty);
    }
    if (status == STATUS_OK) {
        status = journal_loss_find(dir->log_dir, is_empty, &dir->has_lost_journal);
    }
    return status == STATUS_OK && dir->has_lost_journal && is_empty
               ? journal_loss_mark(dir->log_dir)
               : status;
}

static enum status open_journal(struct data_dir *dir, bool *is_fatal)
{
    assert(dir->journal == NULL);
    struct journal_settings settings;
    enum status status = journal_dirs_prepare(dir, &settings, is_fatal);
    if (status != STATUS_OK) {
        return status;
    }
    dir->journal_path = settings.directory;
    dir->pacer.has_own_disk = settings.is_separate;
    settings.threaded = dir->broker->threaded;
    int64_t check_ms = config_long(dir->broker->config, CONFIG_LOG_RETENTION_CHECK_INTERVAL_MS);
    settings.erase_interval_ms = dir->erase_interval_ms =
        min_u64(max_u64((uint64_t)check_ms, MIN_ERASE_INTERVAL_MS), MAX_ERASE_INTERVAL_MS);
    settings.space = dir->disk_space;
    settings.pacer = settings.is_separate ? NULL : &dir->pacer;
    const struct journal_handler handler = storage_watch_handler(dir);
    status = journal_dirs_opened(dir, journal_open(&settings, &handler, &dir->journal));
    boot_replayed(dir->boot);
    checkpoint_store_recover(log_dir_checkpoints(dir->log_dir));
    status = status == STATUS_OK ? find_loss(dir) : status;
    status = status == STATUS_OK ? cached_boot_load(dir->boot, settings.directory) : status;
    dir->may_recover = status == STATUS_OK || status == STATUS_NO_SPACE;
    return status;
}

/* Fails only if the start must. */
static enum status open_secondary_journal(struct data_dir *dir)
{
    const struct broker *broker = dir->broker;
    bool has_journal;
    bool is_fatal = false;
    enum status status = file_exists(log_dir_journal_home(dir->log_dir), &has_journal);
    if (status == STATUS_OK && !has_journal && dir_table_count(broker->dir_table, dir->index) > 0) {
        set_offline(dir, STATUS_CORRUPT, "it has lost its journal");
        return STATUS_OK;
    }
    if (status == STATUS_OK) {
        status = log_dir_set_owner(dir->log_dir, broker->dirs[METADATA_DIR].id);
    }
    status = status == STATUS_OK ? replica_copy_remove_all(dir->path) : status;
    status = status == STATUS_OK ? open_journal(dir, &is_fatal) : status;
    if (status != STATUS_OK) {
        if (dir->journal != NULL) {
            journal_abandon(dir->journal);
            dir->journal = NULL;
        }
        boot_free(dir->boot);
        set_offline(dir, status, status_text(status));
    }
    return is_fatal ? status : STATUS_OK;
}

enum status data_dirs_open(struct broker *broker)
{
    assert(broker->dir_count == 1);
    bool is_fatal;
    enum status status = open_journal(&broker->dirs[METADATA_DIR], &is_fatal);
    if (status != STATUS_OK || !server_of(broker)->has_several_dirs) {
        return status;
    }
    status = dir_table_read(broker->data_path, &broker->dir_table);
    status = status == STATUS_OK ? replica_copy_remove_all(broker->data_path) : status;
    status = status == STATUS_OK ? add_listed(broker) : status;
    status = status == STATUS_OK ? add_missing(broker) : status;
    status = status == STATUS_OK ? open_secondaries(broker) : status;
    status = status == STATUS_OK ? save_table(broker) : status;
    for (int i = METADATA_DIR + 1; i < broker->dir_count && status == STATUS_OK; i++) {
        if (!data_dir_is_offline(&broker->dirs[i])) {
            status = open_secondary_journal(&broker->dirs[i]);
        }
    }
    return status;
}

void data_dirs_start_writers(struct broker *broker)
{
    for (int i = 0; i < broker->dir_count; i++) {
        struct data_dir *dir = &broker->dirs[i];
        struct log_writer_settings settings = storage_watch_writer(dir);
        settings.threaded = broker->threaded;
        settings.pacer = &dir->pacer;
        dir->writer = log_writer_new(&settings);
    }
}

/* The last stamp shows every copy of either side that was taken before it. */
void data_dirs_stop(struct broker *broker)
{
    uint64_t sequences[DIR_TABLE_MAX_DIRS] = {0};
    for (int i = 0; i < broker->dir_count; i++) {
        struct data_dir *dir = &broker->dirs[i];
        bool is_failed_secondary = i != METADATA_DIR && data_dir_is_offline(dir);
        struct journal_stats stats = {0};
        if (dir->journal != NULL) {
            journal_read_stats(dir->journal, &stats);
        }
        sequences[i] = stats.synced_sequence;
        if (dir->journal != NULL && journal_status(dir->journal) == STATUS_OK &&
            !is_failed_secondary) {
            journal_close(dir->journal);
        } else if (dir->journal != NULL) {
            journal_abandon(dir->journal);
        }
        for (int k = 0; k < broker->shard_count; k++) {
            if (broker->shards[k].replicas != NULL) {
                replicas_journal_closed(broker->shards[k].replicas, i);
            }
        }
    }
    for (int i = 0; i < broker->dir_count; i++) {
        const struct data_dir *dir = &broker->dirs[i];
        if (dir->writer != NULL) {
            log_writer_stop(dir->writer);
        }
        if (dir->writer != NULL && dir->link != NULL && !data_dir_is_offline(dir)) {
            enum status status = journal_link_advance(dir->link, sequences[i]);
            (void)status; /* logged; the two still match */
        }
    }
}

void data_dirs_free(struct broker *broker)
{
    for (int i = 0; i < broker->dir_count; i++) {
        struct data_dir *dir = &broker->dirs[i];
        if (dir->writer != NULL) {
            log_writer_free(dir->writer);
        }
        if (dir->log_dir != NULL) {
            log_dir_close(dir->log_dir);
        }
        journal_link_free(dir->link);
        disk_space_free(dir->disk_space);
        boot_free(dir->boot);
        pthread_mutex_destroy(&dir->journal_lock);
        free(dir->boot);
        free(dir->path);
    }
    dir_table_free(broker->dir_table);
    free(broker->dirs);
}
