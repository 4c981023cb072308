/* The checkpoint goes before the logs move. After a crash in between, the logs that are left belong
 * to a recovering replica, which compares them again. */
#include "broker/replica/divergence/aside.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/node.h"
#include "broker/replica/caching/held_batches.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/recovery/group_reopen.h"
#include "io/file_whole.h"

enum { COUNT_INTERVAL_MS = 1000 };

struct aside {
    struct log_job job;
    struct group *group;
    void (*failed)(struct group *group, enum status status);
    unsigned flushes;
    enum status status;
    struct buffer payloads; /* struct slice, with references: the unapplied batches */
    char path[FILE_PATH_MAX];
};

static bool count_entry(void *context, const char *name, bool is_directory)
{
    (void)name;
    *(int *)context += is_directory ? 1 : 0;
    return true;
}

/* A folder without partition directories is left from an interrupted attempt. */
static enum status make_folder(struct aside *aside)
{
    for (int number = 1; number <= ASIDE_MAX_COPIES; number++) {
        int partitions = 0;
        snprintf(aside->path, sizeof aside->path, "%.3500s/diverged/%" PRIu64 ".%d",
                 aside->group->dir->data->path, aside->group->id, number);
        enum status status = file_list_if_present(aside->path, count_entry, &partitions);
        if (status != STATUS_OK || partitions == 0) {
            return status == STATUS_OK ? file_make_path(aside->path) : status;
        }
    }
    return STATUS_LIMIT;
}

static uint32_t partition_of(struct slice payload)
{
    return load_be32(payload.data) & 0xffffff;
}

/* By partition, and then by base offset. */
static int by_position(const void *left, const void *right)
{
    const struct slice *one = left;
    const struct slice *other = right;
    bool is_same = partition_of(*one) == partition_of(*other);
    uint64_t a = is_same ? load_be64(one->data + GROUP_PAYLOAD_PREFIX) : partition_of(*one);
    uint64_t b = is_same ? load_be64(other->data + GROUP_PAYLOAD_PREFIX) : partition_of(*other);
    return (a > b) - (a < b);
}

/* Appends the batches of one partition to its file. */
static enum status write_batches(const char *folder, const struct slice *payloads, size_t count)
{
    char path[FILE_PATH_MAX];
    struct file *file = NULL;
    uint64_t position = 0;
    snprintf(path, sizeof path, "%.4000s/%" PRIu32 ".uncommitted", folder, partition_of(*payloads));
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, &file);
    if (status != STATUS_OK) {
        return status;
    }
    status = file_size(file, &position);
    uint64_t start = position;
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        const struct slice payload = payloads[i];
        uint8_t *bytes = payload.block->bytes + (payload.data - payload.block->bytes);
        const struct iovec part = {bytes + GROUP_PAYLOAD_PREFIX,
                                   payload.length - GROUP_PAYLOAD_PREFIX};
        status = file_write(file, position, &part, 1);
        position += part.iov_len;
    }
    if (status == STATUS_NO_SPACE && file_truncate(file, start) != STATUS_OK) {
        status = STATUS_IO;
    }
    status = status == STATUS_OK ? file_sync(file) : status;
    file_unref(file);
    return status;
}

bool aside_is_batch(uint8_t entry_kind, struct slice payload)
{
    return entry_kind == RAFT_ENTRY_DATA &&
           payload.length > GROUP_PAYLOAD_PREFIX + sizeof(int64_t) &&
           (payload.data[0] == PAYLOAD_BATCH || payload.data[0] == PAYLOAD_GAP_BATCH);
}

enum status aside_write_batches(const char *folder, struct buffer *slices)
{
    struct slice *payloads = (void *)slices->data;
    size_t count = slices->length / sizeof *payloads;
    enum status status = STATUS_OK;
    if (count > 0) {
        qsort(payloads, count, sizeof *payloads, by_position);
    }
    for (size_t first = 0, end = 0; first < count && status == STATUS_OK; first = end) {
        while (end < count && partition_of(payloads[end]) == partition_of(payloads[first])) {
            end++;
        }
        status = write_batches(folder, payloads + first, end - first);
    }
    return status == STATUS_OK ? file_sync_directory(folder) : status;
}

/* On the log writer's thread. */
static enum status prepare(struct log_job *job)
{
    struct aside *aside = container_of(job, struct aside, job);
    enum status status = make_folder(aside);
    return status == STATUS_OK ? aside_write_batches(aside->path, &aside->payloads) : status;
}

static void prepared(struct log_job *job, enum status status)
{
    struct aside *aside = container_of(job, struct aside, job);
    struct group *group = aside->group;
    const struct slice *payloads = (const void *)aside->payloads.data;
    for (size_t i = 0; i < aside->payloads.length / sizeof *payloads; i++) {
        block_unref(payloads[i].block);
    }
    if (status == STATUS_OK && claims_must_wait(&group->claims, CLAIM_REPAIR)) {
        status = STATUS_BUSY;
    }
    bool is_open = !group_is_closed(group) && !replicas_journals_closed(group->shard->replicas);
    if (is_open && status != STATUS_OK) {
        aside->failed(group, status);
    } else if (is_open) {
        log_error("replica",
                  "Moving the diverged replica of %s to %s, and copying the leader's. Remove that "
                  "directory when its records are not needed.",
                  GROUP_LABEL(group), aside->path);
        atomic_fetch_add(&group->dir->data->diverged.copies, 1);
        group_reopen(group, (struct reopening){REOPEN_KEEP_NOTHING, .folder = aside->path});
    }
    buffer_free(&aside->payloads);
    free(aside);
    group_io_done(group);
}

static void flushed(void *context, enum status status, int64_t synced_offset)
{
    struct aside *aside = context;
    (void)synced_offset;
    /* A corrupt log takes no write, and moves as it is. */
    aside->status = status == STATUS_OK || status == STATUS_CORRUPT ? aside->status : status;
    if (--aside->flushes > 0) {
        return;
    }
    if (aside->status != STATUS_OK || group_is_closed(aside->group)) {
        prepared(&aside->job, aside->status);
    } else {
        log_writer_submit(aside->group->dir->writer, aside->group->dir->logs, &aside->job);
    }
}

void aside_start(struct group *group, void (*failed)(struct group *group, enum status status))
{
    assert(group->topic != NULL && raft_role(group->raft) != RAFT_LEADER);
    struct aside *aside = memory_new(sizeof *aside);
    *aside = (struct aside){
        .job = {.run = prepare, .done = prepared}, .group = group, .failed = failed, .flushes = 1};
    group_io_begin(group);
    held_batches_release(group);
    for (uint64_t index = raft_last_index(group->raft);
         index > group->applied_index && index > raft_start_index(group->raft); index--) {
        const struct raft_entry *entry = raft_entry_at(group->raft, index);
        const struct slice payload = entry->payload;
        if (aside_is_batch(entry->kind, payload)) {
            block_ref(payload.block);
            buffer_append(&aside->payloads, &payload, sizeof payload);
        }
    }
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (struct partition *at = group->partitions[i]; at != NULL && at->log != NULL;
             at = at->next_log) {
            aside->flushes++;
            partition_log_flush(at->log, flushed, aside);
        }
    }
    flushed(aside, STATUS_OK, 0);
}

/* Counting ---------------------------------------------------------------------------------- */

struct count {
    struct log_job job;
    struct data_dir *dir;
};

/* A copy that is added meanwhile keeps the old count, and so causes another run. */
static enum status run_count(struct log_job *job)
{
    struct data_dir *dir = container_of(job, struct count, job)->dir;
    char path[FILE_PATH_MAX];
    int before = atomic_load(&dir->diverged.copies);
    int copies = 0;
    snprintf(path, sizeof path, "%.3500s/diverged", dir->path);
    enum status status = file_list_if_present(path, count_entry, &copies);
    if (status == STATUS_OK) {
        atomic_compare_exchange_strong(&dir->diverged.copies, &before, copies);
    }
    return status;
}

static void counted(struct log_job *job, enum status status)
{
    struct count *count = container_of(job, struct count, job);
    count->dir->diverged.is_counting = false;
    count->dir->diverged.is_counted = status == STATUS_OK;
    free(count);
}

void aside_tick(struct shard *shard, uint64_t now_ms)
{
    for (int i = 0; shard->number == 0 && i < shard->replicas->dir_count; i++) {
        const struct shard_dir *dir = &shard->replicas->dirs[i];
        struct diverged_copies *state = &dir->data->diverged;
        if ((!state->is_counted || atomic_load(&state->copies) > 0) && !state->is_counting &&
            now_ms >= state->count_ms && dir->journal != NULL) {
            struct count *count = memory_new(sizeof *count);
            *count = (struct count){{.run = run_count, .done = counted}, dir->data};
            state->is_counting = true;
            state->count_ms = now_ms + COUNT_INTERVAL_MS;
            log_writer_submit(dir->writer, dir->logs, &count->job);
        }
    }
}
