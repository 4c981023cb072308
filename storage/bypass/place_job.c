/* Writes placed batches and syncs them, on a thread of a pool so that the syncs of several logs
 * overlap. A log has one job in flight, and the next one takes all batches that came meanwhile.
 *
 * The files are opened on the shard, because by the time a job runs, their path may belong to
 * another topic. They are not the log writer's: a failed writeback is reported once for each open
 * file, and both must learn of it. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "storage/log_content.h"
#include "storage/log_direct.h"
#include "storage/bypass/log_places.h"

enum { JOB_PLACES_MAX = 32 };

struct place_job {
    struct log_job job;
    struct partition_log *log; /* null: closed meanwhile; the shard's side only */
    struct file *file;
    struct file *direct; /* null: through the page cache */
    size_t count;
    struct {
        struct slice batch;
        uint64_t position;
    } places[JOB_PLACES_MAX];
};

static enum status run(struct log_job *log_job)
{
    struct place_job *job = container_of(log_job, struct place_job, job);
    uint8_t *pages = log_job->pages;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < job->count && status == STATUS_OK; i++) {
        struct view batch = slice_view(job->places[i].batch);
        uint64_t position = job->places[i].position + BATCH_HEADER_BYTES;
        const struct iovec body = {(void *)(uintptr_t)(batch.data + BATCH_HEADER_BYTES),
                                   batch.length - BATCH_HEADER_BYTES};
        status = job->direct != NULL
                     ? log_direct_write_to(job->direct, job->file, position, &body, 1, pages)
                     : file_write(job->file, position, &body, 1);
    }
    status = status == STATUS_OK ? file_sync(job->file) : status;
    /* A file that was opened after the log writer's failed sync does not report that failure. */
    return status == STATUS_OK ? log_writer_status(log_job->shard->writer) : status;
}

static void empty(struct place_job *job)
{
    for (size_t i = 0; i < job->count; i++) {
        block_unref(job->places[i].batch.block);
    }
    job->count = 0;
}

static void job_free(struct place_job *job)
{
    empty(job);
    file_unref(job->file);
    file_unref(job->direct);
    free(job);
}

/* After a failure, all places end; the log takes no more writes. */
static struct log_place_owner *end_places(struct log_places *places, size_t count)
{
    struct log_place_owner *owner = NULL;
    struct list_link *link;
    for (size_t i = 0; i < count && (link = list_pop_front(&places->writing)) != NULL; i++) {
        struct log_place *place = container_of(link, struct log_place, writing);
        block_unref(place->batch.block);
        place->batch = (struct slice){0};
        owner = place->owner;
    }
    assert(owner != NULL);
    return owner;
}

static void done(struct log_job *log_job, enum status status)
{
    struct place_job *job = container_of(log_job, struct place_job, job);
    struct partition_log *log = job->log;
    if (log == NULL) {
        job_free(job);
        return;
    }
    struct log_places *places = log->content->places;
    assert(places->job == job);
    struct log_place_owner *owner = end_places(places, status == STATUS_OK ? job->count : SIZE_MAX);
    places->job = NULL;
    if (list_is_empty(&places->writing)) {
        job_free(job);
    } else {
        empty(job);
        place_job_submit(job);
    }
    if (status == STATUS_OK) {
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

struct place_job *place_job_open(struct partition_log *log)
{
    char path[FILE_PATH_MAX];
    struct place_job *job = memory_new_zero(1, sizeof *job);
    job->log = log;
    log_content_path(log, log_active(log->content)->base_offset, LOG_FILE_LOG, path);
    if (file_open(path, FILE_WRITE, &job->file) != STATUS_OK) {
        free(job);
        return NULL;
    }
    log_writer_count_file(log->shard->writer, job->file);
    if (!log_has_readers(log) &&
        file_open(path, FILE_WRITE | FILE_DIRECT, &job->direct) == STATUS_OK) {
        log_writer_count_file(log->shard->writer, job->direct);
    }
    return job;
}

void place_job_submit(struct place_job *job)
{
    struct log_shard *shard = job->log->shard;
    struct log_places *places = job->log->content->places;
    assert(places->job == NULL && job->count == 0);
    struct list_link *link = list_first(&places->writing);
    for (; link != NULL && job->count < JOB_PLACES_MAX; link = list_next(&places->writing, link)) {
        const struct log_place *place = container_of(link, struct log_place, writing);
        job->places[job->count].batch = place->batch;
        job->places[job->count++].position = place->location.position;
        block_ref(place->batch.block);
    }
    assert(job->count > 0);
    job->job = (struct log_job){.run = run,
                                .done = done,
                                .waits_for_space = is_still_needed,
                                .wants_pages = job->direct != NULL};
    places->job = job;
    log_writer_submit_placed(shard->writer, shard, &job->job);
}

void place_job_orphan(struct place_job *job)
{
    job->log = NULL;
}
