/* A job that is submitted again takes a new place in the writer's order, so its owner is asked
 * first: the log may have been deleted or reset meanwhile. */
#include "storage/space/log_space.h"

#include <assert.h>

#include "base/list_each.h"
#include "storage/log_content.h"
#include "storage/log_shard.h"
#include "storage/space/disk_space.h"

enum { CHECK_EVERY_MS = 500, CHECK_EVERY_BYTES = 1024 * 1024 };
enum { LIMITED_MIN_SEGMENT_BYTES = 1024 * 1024, LIMITED_SEGMENT_PART = 8 };

bool log_space_keeps(struct log_shard *shard, struct log_job *job)
{
    bool keeps = job->status == STATUS_NO_SPACE && job->waits_for_space != NULL &&
                 log_writer_status(shard->writer) == STATUS_OK;
    if (keeps) {
        list_push_back(&shard->space.waiting, &job->link);
    }
    return keeps;
}

static void check(struct log_shard *shard)
{
    struct log_space *space = &shard->space;
    disk_space_check(log_writer_disk_space(shard->writer),
                     (int64_t)shard->unwritten_bytes - (int64_t)space->reported_bytes);
    space->reported_bytes = shard->unwritten_bytes;
    space->appended_bytes = 0;
}

void log_space_note_append(struct log_shard *shard, size_t bytes)
{
    shard->space.appended_bytes += bytes;
    if (shard->space.appended_bytes >= CHECK_EVERY_BYTES) {
        check(shard);
    }
}

void log_space_tick(struct log_shard *shard)
{
    struct log_space *space = &shard->space;
    if (shard->now_ms >= space->checked_ms && shard->now_ms - space->checked_ms < CHECK_EVERY_MS) {
        return;
    }
    space->checked_ms = shard->now_ms;
    check(shard);
    LIST_DRAIN(struct log_job, job, &space->waiting, link) {
        assert(job->not_before_ms == 0);
        if (job->waits_for_space(job)) {
            log_writer_submit(shard->writer, shard, job);
        } else {
            job->done(job, STATUS_CLOSED);
        }
    }
}

uint64_t log_space_set_limited(struct log_shard *shard, bool is_limited)
{
    shard->space.is_limited = is_limited;
    return shard->space.stored_bytes;
}

bool log_space_rolls_early(const struct partition_log *log, uint64_t segment_bytes)
{
    return log->shard->space.is_limited && log->settings->yields_to_limit &&
           segment_bytes > LIMITED_MIN_SEGMENT_BYTES &&
           segment_bytes > log->content->size_bytes / LIMITED_SEGMENT_PART;
}

void log_space_end(struct log_shard *shard)
{
    LIST_DRAIN(struct log_job, job, &shard->space.waiting, link) {
        job->done(job, STATUS_CLOSED);
    }
}
