/* The sync shares the log writer's lane and file. A failed writeback is reported only once, and so
 * stops both. */
#include "storage/cache/log_cache.h"

#include <assert.h>

#include "base/memory.h"
#include "storage/flush/write_pacer.h"
#include "storage/log_content.h"

struct sync_job {
    struct log_job job;
    struct file *file;
    uint64_t from;
    uint64_t to;
    void (*done)(void *context, enum status status);
    void *context;
};

void log_cache_hold(struct partition_log *log)
{
    struct log_content *content = log_content_of(log);
    if (!content->is_held) {
        content->is_held = true;
        content->held_from = log->next_offset;
    }
}

void log_cache_release(struct partition_log *log, int64_t offset)
{
    struct log_content *content = log->content;
    if (content != NULL && content->is_held && offset > content->held_from) {
        content->held_from = offset;
        content->is_held = offset < log->next_offset;
        log_write_more(log);
    }
}

int64_t log_cache_held_from(const struct partition_log *log)
{
    return log->content != NULL && log->content->is_held ? log->content->held_from : INT64_MAX;
}

int64_t log_cache_stable_end(const struct partition_log *log)
{
    int64_t held_from = log_cache_held_from(log);
    return held_from < log->next_offset ? held_from : log->next_offset;
}

static enum status write_back(struct log_job *log_job)
{
    struct sync_job *job = container_of(log_job, struct sync_job, job);
    return write_pacer_write_back(log_writer_pacer(log_job->shard->writer), job->file, job->from,
                                  job->to);
}

static enum status sync_file(struct log_job *log_job)
{
    return file_sync(container_of(log_job, struct sync_job, job)->file);
}

static void sync_ended(struct log_job *log_job, enum status status)
{
    struct sync_job *job = container_of(log_job, struct sync_job, job);
    log_job->shard->stats.syncs++;
    file_unref(job->file);
    job->done(job->context, status);
    memory_free(job);
}

bool log_cache_sync(struct partition_log *log, struct log_location from, size_t bytes,
                    void (*done)(void *context, enum status status), void *context)
{
    struct log_writer *writer = log->shard->writer;
    struct log_segment *segment =
        log->content->segments[log_segment_at(log->content, from.segment)];
    struct file *file;
    assert(segment->base_offset == from.segment);
    if (log_writer_is_short_of_files(writer) ||
        log_segment_file(log, segment, &file) != STATUS_OK) {
        return false;
    }
    struct sync_job *job = memory_new(sizeof *job);
    *job = (struct sync_job){
        .job = {.run = write_back, .sync = sync_file, .done = sync_ended, .fatal = true},
        .file = file_ref(file),
        .from = from.position,
        .to = from.position + bytes,
        .done = done,
        .context = context};
    log_writer_submit(writer, log->shard, &job->job);
    return true;
}
