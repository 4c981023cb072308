/* Failures of the disk come from the journal's or the log writer's thread, once each; they are told
 * to every shard as mail, so that its groups go offline together. */
#include "server/storage_watch.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/replicas.h"
#include "broker/replica/startup.h"
#include "server/broker.h"
#include "io/problems.h"
#include "storage/dirs/dir_table.h"
#include "storage/log_dir.h"
#include "storage/space/disk_space.h"

/* Free space that a restart needs. */
enum { RECOVERED_FREE_BYTES = 1024 * 1024 };

/* Max log writes that share one sync. */
enum { GROUP_MOST = 4096 };

struct failure_mail {
    struct mail mail;
    int dir;
    enum status status;
};

static void shard_failed(struct shard *shard, struct mail *mail)
{
    struct failure_mail *failure = container_of(mail, struct failure_mail, mail);
    if (shard->replicas != NULL) {
        replicas_dir_failed(shard->replicas, failure->dir, failure->status);
    }
    free(failure);
}

/* A journal on another device may have failed too, unnoticed. */
static const char *advice(const struct data_dir *dir, enum status status)
{
    switch (status) {
    case STATUS_NO_SPACE:
        return "Free some space: the broker resumes by itself when there is enough";
    case STATUS_READ_ONLY:
        return "Mount the file system writable: the broker resumes by itself";
    case STATUS_TIMEOUT:
        return "The broker restarts by itself";
    case STATUS_NO_FILES:
        return "Raise the limit on open files (ulimit -n)";
    default:
        if (dir->link != NULL) {
            return "Check the disk and the kernel log. Some committed records are only in its "
                   "journal: keep that device";
        }
        return "Check the disk and the kernel log; the broker retries by itself, and a restart is "
               "safe";
    }
}

static void report_journal_failure(const struct data_dir *dir, enum problem_kind kind)
{
    const struct journal_failure *failure = &dir->journal_failure;
    bool is_saved = atomic_load(&failure->saved_shards) == dir->broker->shard_count &&
                    !atomic_load(&failure->is_partial);
    problem_hold(kind, ABOUT(dir, view_text(dir->path)),
                 "The data directory %s is offline, because its journal %s has failed. %s.",
                 dir->path, dir->journal_path,
                 is_saved ? "Saving the committed records is done, and a restart is safe"
                          : "Some committed records are only in that journal: keep its device");
}

static void report_failure(const struct data_dir *dir, enum status status)
{
    bool is_unread = atomic_load(&dir->broker->metadata_is_unread);
    if (atomic_load(&dir->journal_failure.status) != STATUS_OK) {
        report_journal_failure(dir, dir->index == METADATA_DIR ? PROBLEM_DISK_FAILED
                                                               : PROBLEM_DISK_OFFLINE);
    } else if (dir->index == METADATA_DIR) {
        problem_hold(PROBLEM_DISK_FAILED, ABOUT(dir, view_text(dir->path)),
                     "Cannot %s %s: %s. Clients get KAFKA_STORAGE_ERROR; no acknowledged "
                     "record is lost. %s.",
                     is_unread ? "read the metadata log in" : "write to the data directory",
                     dir->path, status_text(status), advice(dir, status));
    } else {
        problem_hold(PROBLEM_DISK_OFFLINE, ABOUT(dir, view_text(dir->path)),
                     "The data directory %s is offline, and so are its replicas: %s.", dir->path,
                     status_text(status));
    }
}

static void tell_all(void *context, enum status status)
{
    struct data_dir *dir = context;
    struct broker *broker = dir->broker;
    assert(status != STATUS_OK);
    int none = STATUS_OK;
    if (!atomic_compare_exchange_strong(&dir->failure, &none, (int)status)) {
        return;
    }
    if (dir->index == METADATA_DIR) {
        atomic_store(&broker->storage_failure, (int)status);
    }
    report_failure(dir, status);
    problem_clear(PROBLEM_DISK_FULL, dir->disk_space);
    for (int i = 0; i < broker->shard_count; i++) {
        struct failure_mail *failure = memory_new_zero(1, sizeof *failure);
        failure->dir = dir->index;
        failure->status = status;
        failure->mail.run = shard_failed;
        shard_post(&broker->shards[i], &failure->mail);
    }
}

static void journal_failed(void *context, enum status status)
{
    struct data_dir *dir = context;
    if (dir->link != NULL) {
        journal_device_fail(dir, status);
    } else {
        tell_all(dir, status);
    }
}

struct pressure_mail {
    struct mail mail;
    struct journal_pressure request;
    uint64_t groups[];
};

static void shard_pressed(struct shard *shard, struct mail *mail)
{
    struct pressure_mail *pressure = container_of(mail, struct pressure_mail, mail);
    replicas_make_room(shard->replicas, &pressure->request);
    free(pressure);
}

static void journal_pressed(void *context, const struct journal_pressure *request)
{
    struct data_dir *dir = context;
    struct broker *broker = dir->broker;
    size_t bytes = request->count * sizeof request->groups[0];
    if (request->is_stalled && request->count > 0) {
        atomic_store(&dir->blocking_group, request->groups[0]);
    }
    if (request->is_stalled && atomic_load(&dir->blocked_ms) < DATA_DIR_STUCK_MS) {
        problem_note(
            PROBLEM_JOURNAL_FULL, ABOUT(.subject = view_text(dir->journal_path)),
            "Writes are blocked: the journal is full until %zu partition groups are checkpointed.",
            request->count);
    }
    for (int i = 0; i < broker->shard_count; i++) {
        struct pressure_mail *pressure = memory_new_zero(1, sizeof *pressure + bytes);
        pressure->request = *request;
        pressure->request.groups = memcpy(pressure->groups, request->groups, bytes);
        pressure->mail.run = shard_pressed;
        shard_post(&broker->shards[i], &pressure->mail);
    }
}

static void replay(void *context, const struct journal_record *record)
{
    struct data_dir *dir = context;
    boot_replay(dir->boot, record);
}

static void damaged(void *context, const struct journal_damage *damage)
{
    struct data_dir *dir = context;
    boot_damage(dir->boot, damage);
}

struct journal_handler storage_watch_handler(struct data_dir *dir)
{
    return (struct journal_handler){
        .context = dir,
        .replay = replay,
        .damage = damaged,
        .pressure = journal_pressed,
        .failed = journal_failed,
        .begin_completions = shard_batch_begin,
        .end_completions = shard_batch_end,
    };
}

struct log_writer_settings storage_watch_writer(struct data_dir *dir)
{
    size_t count = (size_t)dir->broker->dir_count;
    return (struct log_writer_settings){
        .group_max = GROUP_MOST,
        .max_open_files = (replicas_max_open_files(dir->broker) + count - 1) / count,
        .space = dir->disk_space, .threaded = true, .failed = tell_all, .context = dir};
}

static bool takes_writes(const struct data_dir *dir)
{
    enum status status = log_dir_probe(dir->log_dir, RECOVERED_FREE_BYTES);
    if (status == STATUS_NO_SPACE &&
        disk_space_release(dir->disk_space, 4 * RECOVERED_FREE_BYTES)) {
        status = log_dir_probe(dir->log_dir, RECOVERED_FREE_BYTES);
    }
    if (status == STATUS_OK && dir->link != NULL) {
        /* An allocated ring works on a full device. */
        bool needs_space = atomic_load(&dir->failure) == STATUS_NO_SPACE;
        status = log_dir_probe_path(dir->journal_path, needs_space ? RECOVERED_FREE_BYTES : 0);
        status = status == STATUS_NO_SPACE && !needs_space ? STATUS_OK : status;
    }
    return status == STATUS_OK;
}

/* A mount point without its disk takes writes too. */
static bool is_back(const struct data_dir *dir)
{
    struct log_dir_state state;
    enum status status = log_dir_inspect(dir->path, &state);
    return status == STATUS_OK && state.is_formatted && takes_writes(dir);
}

/* If only the log writer has failed, operations could wait in a full journal for ever. */
static void close_journal(struct data_dir *dir)
{
    struct journal *journal = dir->journal;
    assert(data_dir_is_offline(dir));
    if (journal != NULL && atomic_load(&dir->detached_shards) == dir->broker->shard_count) {
        pthread_mutex_lock(&dir->journal_lock);
        dir->journal = NULL;
        pthread_mutex_unlock(&dir->journal_lock);
        journal_abandon(journal);
    }
}

bool storage_watch_secondaries(struct broker *broker, bool may_restart)
{
    for (int i = METADATA_DIR + 1; i < broker->dir_count; i++) {
        struct data_dir *dir = &broker->dirs[i];
        if (!data_dir_is_offline(dir) || data_dir_is_stalled(dir)) {
            continue;
        }
        close_journal(dir);
        if (may_restart && dir->may_recover && atomic_load(&broker->storage_failure) == STATUS_OK &&
            dir_table_count(broker->dir_table, i) > 0 && is_back(dir)) {
            log_info("storage", "%s is writable again; restarting from the data on disk.",
                     dir->path);
            return true;
        }
    }
    return false;
}

bool storage_watch_recovered(struct broker *broker)
{
    if (atomic_load(&broker->storage_failure) == STATUS_OK ||
        data_dir_is_stalled(&broker->dirs[METADATA_DIR]) ||
        !takes_writes(&broker->dirs[METADATA_DIR])) {
        return false;
    }
    log_info("storage", "%s; restarting from the data on disk.",
             atomic_load(&broker->metadata_is_unread) ? "Retrying to read the metadata log"
                                                      : "The disk is writable again");
    return true;
}
