/* The file operations of a log write, on the log writer's thread. */
#include "storage/flush/log_write_job.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/planted.h"
#include "io/file_whole.h"
#include "io/work_watch.h"
#include "storage/dirs/partition_dir.h"
#include "storage/log_direct.h"
#include "storage/bypass/log_places.h"
#include "storage/flush/write_pacer.h"

/* Whether small files are synced one by one; else the sync behind the job does it, or nothing. */
static bool sync_each(const struct log_write *write)
{
    return write->sync && !write->job.grouped;
}

/* The partition's own log may never be written, but its directory needs the topic id. */
static enum status make_directory(struct log_write *write)
{
    enum status status = STATUS_OK;
    if (write->is_nested) {
        char parent[FILE_PATH_MAX];
        int length = (int)(strrchr(write->directory, '/') - write->directory);
        snprintf(parent, sizeof parent, "%.*s", length, write->directory);
        status = partition_dir_create(parent, write->topic_id, true);
    }
    return status == STATUS_OK
               ? partition_dir_create(write->directory, write->topic_id, sync_each(write))
               : status;
}

static enum status create_empty(const char *directory, const char *name)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    file_path_format(path, "%s/%s", directory, name);
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, &file);
    if (status == STATUS_OK) {
        file_unref(file);
    }
    return status;
}

enum status log_note_gaps(const char *directory)
{
    return create_empty(directory, LOG_GAPS_NAME);
}

static enum status open_segment(struct log_write *write)
{
    char path[FILE_PATH_MAX];
    if (write->log_file != NULL) {
        return STATUS_OK;
    }
    log_file_path(write->directory, write->base_offset, LOG_FILE_LOG, path);
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, &write->log_file);
    if (status == STATUS_OK) {
        log_writer_count_file(write->job.shard->writer, write->log_file);
    }
    return status;
}

static enum status write_buffer(struct file *file, uint64_t position, const struct buffer *bytes)
{
    if (bytes->length == 0) {
        return STATUS_OK;
    }
    struct iovec part = {bytes->data, bytes->length};
    return file_write(file, position, &part, 1);
}

uint64_t log_write_job_dirty_bytes(const struct log_write *write)
{
    uint64_t bytes = write->dirty_bytes + write->bytes;
    if (write->sync) {
        return 0;
    }
    return bytes < WRITE_PACER_SOLID_PIECE_BYTES
               ? bytes
               : (write->position + write->bytes) % WRITE_PACER_UNIT_BYTES;
}

/* A slow log waits for its round, so that it costs the disk one write. There it leaves nothing to
 * the shared sync, which nothing paces. */
static enum status write_paced(struct log_write *write)
{
    struct write_pacer *pacer = log_writer_pacer(write->job.shard->writer);
    uint64_t end = write->position + write->bytes;
    enum status status =
        file_write(write->log_file, write->position, write->parts, write->part_count);
    if (status != STATUS_OK || write_pacer_has_own_disk(pacer)) {
        return status == STATUS_OK
                   ? write_pacer_write_back(pacer, write->log_file, write->position, end)
                   : status;
    }
    if (sync_each(write) && write->dirty_bytes + write->bytes < WRITE_PACER_SOLID_PIECE_BYTES) {
        return STATUS_OK;
    }
    return write_pacer_write_range(pacer, write->log_file, write->position - write->dirty_bytes,
                                   end - log_write_job_dirty_bytes(write));
}

static enum status write_batches(struct log_write *write)
{
    char path[FILE_PATH_MAX];
    if (write->skips != NULL) {
        return place_file_write_around(write->log_file, write->position, write->parts, write->skips,
                                       write->part_count);
    }
    if (!write->job.wants_pages) {
        return write_paced(write);
    }
    log_file_path(write->directory, write->base_offset, LOG_FILE_LOG, path);
    return log_direct_write(path, write->log_file, write->position, write->parts, write->part_count,
                            write->job.pages);
}

/* Indexes are written rarely, so the file is opened for each job that needs it. */
static enum status write_index(const struct log_write *write, enum log_file_kind kind,
                               uint64_t position, const struct buffer *entries, bool syncs)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    log_file_path(write->directory, write->base_offset, kind, path);
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, &file);
    if (status != STATUS_OK) {
        return status;
    }
    status = write_buffer(file, position, entries);
    if (status == STATUS_OK && syncs) {
        status = file_sync(file);
    } else if (status == STATUS_OK && write->sync) {
        status = write_pacer_write_range(log_writer_pacer(write->job.shard->writer), file, position,
                                         position + entries->length);
    }
    file_unref(file);
    return status;
}

static enum status write_sparse_index(const struct log_write *write, enum log_file_kind kind,
                                      uint64_t position, const struct buffer *entries)
{
    bool has_changed = entries->length > 0 || write->finishes; /* recovery may have written it */
    if (!has_changed && !write->is_new) {
        return STATUS_OK;
    }
    return write_index(write, kind, position, entries, has_changed && sync_each(write));
}

static bool has_snapshot_file(const struct log_write *write)
{
    return write->snapshot.length > 0 && !write->keeps_snapshot;
}

/* A shared sync serves it, unless a snapshot's file could reach the disk first. */
static enum status write_aborted(const struct log_write *write)
{
    bool syncs = write->sync_aborted && (sync_each(write) || has_snapshot_file(write));
    if (write->aborted.length == 0 && !syncs) {
        return STATUS_OK;
    }
    enum status status =
        write_index(write, LOG_FILE_TXN_INDEX, write->aborted_position, &write->aborted, syncs);
    return status == STATUS_OK && syncs ? file_sync_directory(write->directory) : status;
}

static enum status resync_segment(const struct log_write *write)
{
    char path[FILE_PATH_MAX];
    log_file_path(write->directory, write->base_offset, LOG_FILE_LOG, path);
    return resync_run(path, &write->resync);
}

static enum status write_files(struct log_write *write)
{
    uint64_t kept = write->position > write->placed_end ? write->position : write->placed_end;
    enum status status = write->resync.to > 0 ? resync_segment(write) : STATUS_OK;
    if (status == STATUS_OK && write->trims) {
        status = place_file_trim(write->log_file, kept);
    }
    status = status == STATUS_OK ? write_batches(write) : status;
    if (status == STATUS_OK) {
        status =
            write_sparse_index(write, LOG_FILE_INDEX, write->offsets_position, &write->offsets);
    }
    if (status == STATUS_OK) {
        status =
            write_sparse_index(write, LOG_FILE_TIME_INDEX, write->times_position, &write->times);
    }
    return status == STATUS_OK ? write_aborted(write) : status;
}

static enum status write_small_files(struct log_write *write)
{
    char path[FILE_PATH_MAX];
    enum status status = STATUS_OK;
    if (write->epochs.length > 0) {
        file_path_format(path, "%s/leader-epoch-checkpoint", write->directory);
        status = file_replace(path, buffer_view(&write->epochs), sync_each(write));
    }
    if (status == STATUS_OK && has_snapshot_file(write)) {
        log_file_path(write->directory, write->snapshot_offset, LOG_FILE_SNAPSHOT, path);
        status = file_replace(path, buffer_view(&write->snapshot), sync_each(write));
    }
    if (status == STATUS_OK && write->old_snapshot >= 0) {
        log_file_path(write->directory, write->old_snapshot, LOG_FILE_SNAPSHOT, path);
        status = file_remove(path);
        status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return status;
}

static enum status sync_names(const struct log_write *write)
{
    enum status status = file_sync_directory(write->directory);
    if (status == STATUS_OK && write->is_nested) {
        status = file_sync_parent(write->directory);
    }
    return status == STATUS_OK ? file_sync_directory(write->data_path) : status;
}

/* Finished jobs pile up while their shard is busy, as in recovery, so they take their file to the
 * shard's cache only while descriptors are plentiful. */
static void close_file_if_short(struct log_write *write)
{
    if (log_writer_is_short_of_files(write->job.shard->writer)) {
        file_unref(write->log_file);
        write->log_file = NULL;
    }
}

/* A later job may have deleted the file, or its whole log. */
static enum status unless_gone(enum status status)
{
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static enum status sync_path(const char *path)
{
    struct file *file;
    enum status status = file_open(path, FILE_WRITE, &file);
    if (status == STATUS_OK) {
        status = file_sync(file);
        file_unref(file);
    }
    return unless_gone(status);
}

/* Syncs the files that the job has left to a shared sync. */
static enum status sync_left_files(const struct log_write *write)
{
    const bool is_written[] = {
        [LOG_FILE_LOG] = true,
        [LOG_FILE_INDEX] = write->offsets.length > 0 || write->finishes,
        [LOG_FILE_TIME_INDEX] = write->times.length > 0 || write->finishes,
        [LOG_FILE_TXN_INDEX] = write->sync_aborted,
        [LOG_FILE_SNAPSHOT] = has_snapshot_file(write),
    };
    char path[FILE_PATH_MAX];
    enum status status = STATUS_OK;
    for (size_t kind = 0; kind < sizeof is_written && status == STATUS_OK; kind++) {
        int64_t offset = kind == LOG_FILE_SNAPSHOT ? write->snapshot_offset : write->base_offset;
        if (is_written[kind]) {
            log_file_path(write->directory, offset, (enum log_file_kind)kind, path);
            status = sync_path(path);
        }
    }
    if (status == STATUS_OK && write->epochs.length > 0) {
        file_path_format(path, "%s/leader-epoch-checkpoint", write->directory);
        status = sync_path(path);
    }
    if (status == STATUS_OK && write->make_directory) {
        file_path_format(path, "%s/partition.metadata", write->directory);
        status = sync_path(path);
    }
    return status;
}

enum status log_write_job_sync(struct log_job *job)
{
    struct log_write *write = container_of(job, struct log_write, job);
    if (job->grouped) {
        enum status status = sync_left_files(write);
        bool has_new_names = write->sync_names || write->sync_aborted || write->epochs.length > 0 ||
                             has_snapshot_file(write);
        return status == STATUS_OK && has_new_names ? unless_gone(sync_names(write)) : status;
    }
    assert(write->log_file != NULL);
    enum status status = planted(PLANT_LOG_SYNC_SKIPPED) ? STATUS_OK : file_sync(write->log_file);
    status = status == STATUS_OK && write->sync_names ? sync_names(write) : status;
    close_file_if_short(write);
    return status;
}

enum status log_write_job_run(struct log_job *job)
{
    work_watch_name("writing a log");
    struct log_write *write = container_of(job, struct log_write, job);
    enum status status = STATUS_OK;
    if (atomic_load(&write->is_cancelled)) {
        job->sync = NULL;
        return STATUS_OK;
    }
    if (write->make_directory) {
        status = make_directory(write);
    }
    if (status == STATUS_OK && write->note_gaps) {
        status = log_note_gaps(write->directory);
    }
    if (status == STATUS_OK && write->note_placed) {
        status = create_empty(write->directory, LOG_PLACED_NAME);
    }
    if (status == STATUS_OK) {
        status = open_segment(write);
    }
    if (status == STATUS_OK) {
        status = write_files(write);
    }
    if (status == STATUS_OK) {
        status = write_small_files(write);
    }
    if (!sync_each(write)) {
        close_file_if_short(write);
    }
    return status;
}
