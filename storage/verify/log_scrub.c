/* A segment that the cleaner replaces midway is not started again: the cleaner has just verified
 * it, and a log that is cleaned often would never be finished. */
#include "storage/verify/log_scrub.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "io/work_watch.h"
#include "storage/verify/segment_check.h"

enum { STEP_BYTES = 480 * 1024 }; /* with its last batch, usually four reads of batch_check */

struct log_scrub {
    struct log_job job;
    struct segment_user user;
    struct batch_check batches;
    struct log_corruption found;
    struct batch_place place;
    uint64_t stop;
    int64_t segment; /* the base offset of the latest one; -1: none yet */
    int64_t end_offset;
    log_scrub_callback done;
    void *context;
    bool is_running;
    char path[FILE_PATH_MAX];
};

struct log_scrub *log_scrub_new(const struct partition_log *log, log_scrub_callback done,
                                void *context)
{
    assert(done != NULL);
    struct log_scrub *scrub = memory_new_zero(1, sizeof *scrub);
    scrub->segment = -1;
    scrub->end_offset = log->content != NULL ? log->content->written_offset : 0;
    scrub->done = done;
    scrub->context = context;
    return scrub;
}

static void leave_segment(struct log_scrub *scrub)
{
    segment_user_remove(&scrub->user);
    scrub->user.segment = NULL;
}

void log_scrub_free(struct log_scrub *scrub)
{
    if (scrub != NULL) {
        assert(!scrub->is_running);
        leave_segment(scrub);
        free(scrub);
    }
}

static enum status run_step(struct log_job *job)
{
    work_watch_name("scrubbing");
    struct log_scrub *scrub = container_of(job, struct log_scrub, job);
    assert(scrub->batches.position < scrub->stop);
    enum status status = file_open(scrub->path, FILE_DIRECT, &scrub->batches.file);
    if (status == STATUS_UNSUPPORTED) {
        status = file_open(scrub->path, FILE_READ, &scrub->batches.file);
    }
    if (status == STATUS_OK) {
        status = batch_check_run(&scrub->batches, scrub->stop, &scrub->found);
        file_unref(scrub->batches.file);
    }
    return status;
}

static void step_done(struct log_job *job, enum status status)
{
    struct log_scrub *scrub = container_of(job, struct log_scrub, job);
    const struct log_corruption *found = &scrub->found;
    assert(scrub->is_running);
    scrub->is_running = false;
    log_epochs_free(&scrub->batches.epochs);
    if (scrub->user.segment == NULL) {
        status = STATUS_OK; /* the file was deleted or replaced */
    } else if (status == STATUS_OK) {
        scrub->place = (struct batch_place){scrub->batches.position, scrub->batches.offset};
    } else if (status == STATUS_CORRUPT) {
        scrub->place =
            (struct batch_place){found->position + found->length_bytes, found->next_offset};
        if (found->next_offset > scrub->user.log->start_offset) {
            segment_add_corruption(scrub->user.log, scrub->user.segment, found);
        } else {
            status = STATUS_OUT_OF_RANGE;
        }
    } else {
        leave_segment(scrub);
    }
    scrub->done(scrub->context, status, scrub->batches.read_bytes, scrub->path);
}

/* Unsynced bytes of an earlier process may be missing from the disk (storage/flush/resync.h). */
static uint64_t stored_bytes(const struct partition_log *log, const struct log_segment *segment)
{
    const struct resync *resync = &log->content->resync;
    bool is_pending = log->content->resync_segment == segment->base_offset &&
                      resync->from < resync->to && resync->from < segment->written_bytes;
    return is_pending ? resync->from : segment->written_bytes;
}

static bool enter_next_segment(struct log_scrub *scrub, struct partition_log *log)
{
    leave_segment(scrub);
    size_t count = partition_log_segment_count(log);
    for (size_t i = count > 0 ? log_segment_at(log->content, scrub->segment) : 0; i < count; i++) {
        struct log_segment *segment = log->content->segments[i];
        if (segment->base_offset > scrub->segment && segment->base_offset < scrub->end_offset &&
            stored_bytes(log, segment) > 0) {
            scrub->segment = segment->base_offset;
            scrub->place = (struct batch_place){0, segment->base_offset};
            segment_user_add(&scrub->user, log, segment);
            return true;
        }
    }
    return false;
}

enum status log_scrub_step(struct log_scrub *scrub, struct partition_log *log)
{
    assert(!scrub->is_running);
    bool continues = scrub->user.segment != NULL && scrub->user.log == log &&
                     scrub->place.position < stored_bytes(log, scrub->user.segment) &&
                     scrub->place.offset < scrub->end_offset;
    if (!continues && !enter_next_segment(scrub, log)) {
        return STATUS_NOT_FOUND;
    }
    const struct log_segment *segment = scrub->user.segment;
    assert(segment->base_offset == scrub->segment);
    if (segment->log.file != NULL && !list_contains(&segment->log.use)) {
        return STATUS_BUSY;
    }
    uint64_t stop = scrub->place.position + STEP_BYTES;
    scrub->stop = stop < stored_bytes(log, segment) ? stop : stored_bytes(log, segment);
    scrub->batches = segment_check_start(log, segment, scrub->place);
    scrub->batches.is_direct = true;
    scrub->is_running = true;
    scrub->job = (struct log_job){.run = run_step, .done = step_done};
    log_content_path(log, segment->base_offset, LOG_FILE_LOG, scrub->path);
    log_writer_submit_read(log->shard->writer, log->shard, &scrub->job);
    return STATUS_OK;
}
