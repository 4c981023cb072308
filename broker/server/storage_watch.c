/* Failures of the disk come from the journal's or the log writer's thread, once each; they are told
 * to every shard as mail, so that its groups go offline together. */
#include "broker/server/storage_watch.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "broker/replica/recovery/boot.h"
#include "broker/replica/replicas.h"
#include "broker/server/broker.h"
#include "storage/log_dir.h"
#include "storage/space/disk_space.h"

/* Free space that a restart needs. */
enum { RECOVERED_FREE_BYTES = 1024 * 1024 };

/* Max log writes that share one sync. */
enum { GROUP_MOST = 4096 };

struct failure_mail {
    struct mail mail;
    enum status status;
};

static void shard_failed(struct shard *shard, struct mail *mail)
{
    struct failure_mail *failure = container_of(mail, struct failure_mail, mail);
    replicas_fail(shard->replicas, failure->status);
    free(failure);
}

static const char *advice(enum status status)
{
    switch (status) {
    case STATUS_NO_SPACE:
        return "Free some space: the broker resumes by itself when there is enough";
    case STATUS_READ_ONLY:
        return "Mount the file system writable: the broker resumes by itself";
    case STATUS_NO_FILES:
        return "Raise the limit on open files (ulimit -n)";
    default:
        return "Check the disk and the kernel log; the broker retries by itself, and a restart is "
               "safe";
    }
}

static void tell_all(void *context, enum status status)
{
    struct broker *broker = context;
    assert(status != STATUS_OK);
    int none = STATUS_OK;
    if (!atomic_compare_exchange_strong(&broker->storage_failure, &none, (int)status)) {
        return;
    }
    bool is_unread = atomic_load(&broker->metadata_is_unread);
    log_error("storage", "Cannot %s %s: %s. Clients get KAFKA_STORAGE_ERROR; no acknowledged "
              "record is lost. %s.",
              is_unread ? "read the metadata log in" : "write to the data directory",
              log_dir_path(broker->log_dir), status_text(status), advice(status));
    for (int i = 0; i < broker->shard_count; i++) {
        struct failure_mail *failure = memory_new_zero(1, sizeof *failure);
        failure->status = status;
        failure->mail.run = shard_failed;
        shard_post(&broker->shards[i], &failure->mail);
    }
}

struct pressure_mail {
    struct mail mail;
    size_t count;
    uint64_t groups[];
};

static void shard_pressed(struct shard *shard, struct mail *mail)
{
    struct pressure_mail *pressure = container_of(mail, struct pressure_mail, mail);
    replicas_checkpoint(shard->replicas, pressure->groups, pressure->count);
    free(pressure);
}

static void journal_pressed(void *context, const uint64_t *groups, size_t count, bool stalled)
{
    struct broker *broker = context;
    if (stalled) {
        log_warn("journal", "Writes are blocked: the journal is full until %zu partition groups "
                 "are checkpointed. If this repeats, raise journal.size.bytes.", count);
    }
    for (int i = 0; i < broker->shard_count; i++) {
        struct pressure_mail *pressure =
            memory_new_zero(1, sizeof *pressure + count * sizeof groups[0]);
        pressure->count = count;
        memcpy(pressure->groups, groups, count * sizeof groups[0]);
        pressure->mail.run = shard_pressed;
        shard_post(&broker->shards[i], &pressure->mail);
    }
}

static void replay(void *context, const struct journal_record *record)
{
    struct broker *broker = context;
    boot_replay(broker->dirs->boot, record);
}

static void damaged(void *context, const struct journal_damage *damage)
{
    struct broker *broker = context;
    boot_damage(broker->dirs->boot, damage);
}

struct journal_handler storage_watch_handler(struct broker *broker)
{
    return (struct journal_handler){
        .context = broker,
        .replay = replay,
        .damage = damaged,
        .pressure = journal_pressed,
        .failed = tell_all,
        .begin_completions = shard_batch_begin,
        .end_completions = shard_batch_end,
    };
}

struct log_writer_settings storage_watch_writer(struct broker *broker)
{
    return (struct log_writer_settings){
        .group_max = GROUP_MOST, .max_open_files = replicas_max_open_files(broker),
        .space = broker->dirs->disk_space, .threaded = true, .failed = tell_all,
        .context = broker};
}

bool storage_watch_recovered(struct broker *broker)
{
    if (atomic_load(&broker->storage_failure) == STATUS_OK) {
        return false;
    }
    enum status status = log_dir_probe(broker->log_dir, RECOVERED_FREE_BYTES);
    if (status == STATUS_NO_SPACE && disk_space_release(broker->dirs->disk_space,
                                                        4 * RECOVERED_FREE_BYTES)) {
        status = log_dir_probe(broker->log_dir, RECOVERED_FREE_BYTES);
    }
    if (status != STATUS_OK) {
        return false;
    }
    log_info("storage", "%s; restarting from the data on disk.",
             atomic_load(&broker->metadata_is_unread) ? "Retrying to read the metadata log"
                                                      : "The disk is writable again");
    return true;
}
