/* Writes a run of placed batches and syncs it, on a thread of a pool so that the syncs of several
 * logs overlap.
 *
 * The files are opened on the shard, because by the time a job runs, their path may belong to
 * another topic. They are not the log writer's: a failed writeback is reported once for each open
 * file, and both must learn of it. */
#include <assert.h>

#include "base/memory.h"
#include "io/work_watch.h"
#include "storage/bypass/log_places.h"
#include "storage/log_content.h"
#include "storage/log_direct.h"

enum { FIRST_CAPACITY = 32 };

struct place_job {
    struct log_job job;
    struct partition_log *log; /* null: closed meanwhile; the shard's side only */
    struct log_place_owner *owner;
    struct file *file;
    struct file *direct; /* null: through the page cache */
    uint64_t position;
    uint64_t end;
    struct iovec *parts;
    struct block **blocks;
    int count;
    int capacity;
    bool is_cached;
};

static enum status run(struct log_job *log_job)
{
    work_watch_name("writing large batches");
    struct place_job *job = container_of(log_job, struct place_job, job);
    enum status status = job->direct != NULL
                             ? log_direct_write_to(job->direct, job->file, job->position,
                                                   job->parts, job->count, log_job->pages)
                             : file_write(job->file, job->position, job->parts, job->count);
    status = status == STATUS_OK ? file_sync(job->file) : status;
    /* A file that was opened after the log writer's failed sync does not report that failure. */
    return status == STATUS_OK ? log_writer_status(log_job->shard->writer) : status;
}

static enum status run_cached(struct log_job *log_job)
{
    struct place_job *job = container_of(log_job, struct place_job, job);
    return file_write(job->file, job->position, job->parts, job->count);
}

static void job_free(struct place_job *job)
{
    for (int i = 0; i < job->count; i++) {
        block_unref(job->blocks[i]);
    }
    file_unref(job->file);
    file_unref(job->direct);
    memory_free(job->parts);
    memory_free(job->blocks);
    memory_free(job);
}

static void done(struct log_job *log_job, enum status status)
{
    struct place_job *job = container_of(log_job, struct place_job, job);
    struct partition_log *log = job->log;
    struct log_place_owner *owner = job->owner;
    uint64_t bytes = job->end - job->position;
    assert(log == NULL || log->content->places->job == job);
    job_free(job);
    if (log == NULL) {
        return;
    }
    log->content->places->job = NULL;
    if (status == STATUS_OK) {
        log->shard->stats.runs++;
        log->shard->stats.run_bytes += bytes;
        log_write_more(log);
    } else if (log->status == STATUS_OK) {
        log->status = status;
    }
    if (status != STATUS_OK && status != STATUS_CLOSED) {
        log_writer_fail(log->shard->writer, status);
    }
    owner->written(owner, status);
    if (status != STATUS_OK) {
        log_end_waiters(log, status);
    }
}

static bool is_still_needed(struct log_job *log_job)
{
    return container_of(log_job, struct place_job, job)->log != NULL;
}

/* A cached run is synced by the log writer, and so uses its file. `path` is set for other runs. */
static enum status open_segment(struct partition_log *log, bool is_cached, char *path,
                                struct file **file)
{
    struct log_segment *segment = log_active(log->content);
    if (is_cached) {
        enum status status = log_segment_file(log, segment, file);
        *file = status == STATUS_OK ? file_ref(*file) : NULL;
        return status;
    }
    log_content_path(log, segment->base_offset, LOG_FILE_LOG, path);
    enum status status = file_open(path, FILE_WRITE, file);
    if (status == STATUS_OK) {
        log_writer_count_file(log->shard->writer, *file);
    }
    return status;
}

struct place_job *place_job_open(struct partition_log *log, const struct log_place_request *first)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    if (open_segment(log, first->is_cached, path, &file) != STATUS_OK) {
        return NULL;
    }
    struct place_job *job = memory_new(sizeof *job);
    *job = (struct place_job){.log = log,
                              .owner = first->owner,
                              .file = file,
                              .position = first->location.position,
                              .end = first->location.position,
                              .parts = memory_new(FIRST_CAPACITY * sizeof(struct iovec)),
                              .blocks = memory_new(FIRST_CAPACITY * sizeof(struct block *)),
                              .capacity = FIRST_CAPACITY,
                              .is_cached = first->is_cached};
    if (!job->is_cached && !log_has_readers(log) &&
        file_open(path, FILE_WRITE | FILE_DIRECT, &job->direct) == STATUS_OK) {
        log_writer_count_file(log->shard->writer, job->direct);
    }
    return job;
}

bool place_job_add(struct place_job *job, const struct log_place_request *request)
{
    assert(job->job.run == NULL && job->owner == request->owner);
    if (request->location.position != job->end) {
        return false;
    }
    if (job->count == job->capacity) {
        job->capacity *= 2;
        job->parts = memory_resize(job->parts, (size_t)job->capacity, sizeof *job->parts);
        job->blocks = memory_resize(job->blocks, (size_t)job->capacity, sizeof(struct block *));
    }
    job->parts[job->count] =
        (struct iovec){(void *)(uintptr_t)request->batch.data, request->batch.length};
    job->blocks[job->count++] = block_ref(request->batch.block);
    job->end += request->batch.length;
    return true;
}

bool place_job_start(struct place_job *job, struct list *cached)
{
    struct log_shard *shard = job->log->shard;
    assert(job->count > 0);
    if (job->job.run != NULL) {
        return false;
    }
    job->job = (struct log_job){.run = job->is_cached ? run_cached : run,
                                .done = done,
                                .waits_for_space = is_still_needed,
                                .wants_pages = job->direct != NULL};
    if (job->is_cached) {
        list_push_back(cached, &job->job.link);
    } else {
        log_writer_submit_placed(shard->writer, shard, &job->job);
    }
    return true;
}

void place_job_orphan(struct place_job *job)
{
    assert(job->job.run != NULL);
    job->log = NULL;
}
