/* The shard locates the batches as for a Fetch, and a copy thread reads and verifies them. */
#include "broker/replica/jobs/tiering/segment_copy.h"

#include <assert.h>

#include "broker/replica/delay/delay_store.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/replica/tiering/tier_log.h"
#include "io/clock.h"
#include "io/random.h"
#include "io/work_watch.h"
#include "storage/log_aborted.h"
#include "storage/remote/chunk_index.h"
#include "storage/remote/last_upload.h"
#include "storage/remote/local_tier.h"
#include "storage/remote/object_store.h"
#include "storage/verify/log_repair.h"

static enum status append_part(const struct log_part *part, struct buffer *bytes)
{
    size_t got = 0;
    if (part->slice.block != NULL) {
        buffer_append(bytes, part->slice.data, part->length_bytes);
        return STATUS_OK;
    }
    enum status status =
        file_read(part->file, part->position, buffer_extend(bytes, part->length_bytes),
                  part->length_bytes, &got);
    return status == STATUS_OK && got != part->length_bytes ? STATUS_CORRUPT : status;
}

static enum status store_batches(struct segment_copy *copy, struct view batches)
{
    struct object_store *store = copy->job.node->store;
    struct store_error *error = &copy->job.error;
    const char *folder = copy->folder.text;
    if (copy->resumes != NULL) {
        enum status status = remote_segment_describe(store, folder, &copy->segment, batches, error);
        copy->differs =
            status == STATUS_INVALID || status == STATUS_CORRUPT || status == STATUS_NOT_FOUND;
        return copy->differs ? STATUS_OK : status;
    }
    enum status status = remote_segment_upload(store, folder, &copy->segment, batches,
                                               buffer_view(&copy->aborted), error);
    copy->job.node->bytes[REMOTE_COPY] += status == STATUS_OK ? batches.length : 0;
    return status == STATUS_OK && copy->replaces != NULL
               ? object_remove(store,
                               remote_segment_name(folder, copy->replaces, INVENTORY_CORRUPT).text,
                               error)
               : status;
}

static enum status run_upload(struct remote_job *job)
{
    work_watch_name("uploading a segment");
    struct segment_copy *copy = container_of(job, struct segment_copy, job);
    struct buffer bytes = {0};
    enum status status = STATUS_OK;
    for (size_t i = 0; i < copy->read.part_count && status == STATUS_OK; i++) {
        status = append_part(&copy->read.parts[i], &bytes);
    }
    assert(status != STATUS_OK || bytes.length == copy->read.total_bytes);
    copy->is_unreadable = status != STATUS_OK;
    status = status == STATUS_OK
                 ? store_batches(copy, buffer_view(&bytes))
                 : store_fail(&job->error, status, "cannot read a local segment: %s",
                              status_text(status));
    /* No CRC covers a batch's base offset. */
    if (status == STATUS_OK && !copy->differs &&
        (copy->segment.base_offset != copy->read.base_offset ||
         copy->segment.end_offset > copy->read.next_offset)) {
        status = store_fail(&job->error, STATUS_CORRUPT, "a local batch has a wrong offset");
    }
    copy->is_unreadable |= status == STATUS_CORRUPT;
    buffer_free(&bytes);
    return status;
}

static void release(struct segment_copy *copy)
{
    if (copy->read.parts != NULL) {
        log_read_release(&copy->read);
    }
    buffer_free(&copy->aborted);
}

static void uploaded(struct remote_job *job, enum status status)
{
    struct segment_copy *copy = container_of(job, struct segment_copy, job);
    status = remote_leader_is_active(copy->leader) ? status : STATUS_CLOSED;
    if (status == STATUS_CORRUPT) {
        log_verify_segment(copy->log->log, copy->from);
    }
    release(copy);
    copy->done(copy, status);
}

/* Skips the gaps of a log that was compacted. */
static enum status read_batches(struct segment_copy *copy, size_t max_bytes)
{
    struct partition_log *log = copy->log->log;
    enum status status = copy->from < partition_log_start(log) ? STATUS_OUT_OF_RANGE : STATUS_OK;
    assert(copy->read.total_bytes == 0 && copy->below <= partition_log_end(log));
    while (status == STATUS_OK && copy->read.total_bytes == 0 && copy->from < copy->below) {
        int64_t below = local_tier_next_boundary(log, copy->from);
        below = below < copy->below ? below : copy->below;
        status = partition_log_read_below(log, copy->from, below, max_bytes, true, &copy->read);
        if (status == STATUS_OK && copy->read.total_bytes == 0) {
            copy->from = below;
            status = partition_log_may_have_gaps(log) ? STATUS_OK : STATUS_CORRUPT;
        }
    }
    return status == STATUS_OK && copy->indexes_aborts
               ? log_aborted_copy(log, copy->from, copy->read.next_offset, &copy->aborted)
               : status;
}

static void range_loaded(struct log_prefetch *prefetch)
{
    struct segment_copy *copy = container_of(prefetch, struct segment_copy, prefetch);
    if (remote_leader_is_active(copy->leader)) {
        segment_copy_start(copy);
    } else {
        log_prefetch_cancel(prefetch);
        copy->done(copy, STATUS_CLOSED);
    }
}

static void name_segment(struct segment_copy *copy, const struct remote_segment *stored)
{
    uint64_t random;
    random_fill(&random, sizeof random);
    copy->folder = remote_folder_of(copy->log);
    copy->segment =
        stored != NULL
            ? *stored
            : (struct remote_segment){.writer_epoch = partition_epoch(copy->log),
                                      .id = last_upload_segment_id(
                                          random, log_role_of(copy->log->number) != LOG_RECORDS,
                                          copy->log->group->shard->broker->remote->adopted_ms)};
    copy->segment.leader_epoch = partition_log_epoch_at(copy->log->log, copy->from);
    copy->segment.uploaded_ms = clock_wall_ms();
}

void segment_copy_start(struct segment_copy *copy)
{
    struct group *group = copy->leader->group;
    struct remote_node *node = group->shard->broker->remote;
    const struct remote_segment *stored = copy->replaces != NULL ? copy->replaces : copy->resumes;
    /* A read may end at an index entry well before its limit. */
    size_t max_bytes = node->object_bytes + (stored != NULL ? stored->size_bytes + CHUNK_BYTES : 0);
    assert(copy->log->group == group && copy->segment.size_bytes == 0);
    log_prefetch_begin(&copy->prefetch, group->dir->logs, range_loaded);
    enum status status = read_batches(copy, max_bytes);
    if (log_prefetch_submit(&copy->prefetch)) {
        release(copy);
        return;
    }
    if (status != STATUS_OK) {
        store_fail(&copy->job.error, status, "cannot read the log of %s-%d: %s",
                   topic_log_name(group), log_owner_of(copy->log->number), status_text(status));
        copy->is_unreadable =
            status == STATUS_IO || status == STATUS_CORRUPT || status == STATUS_NOT_FOUND;
        unread_log(group, status);
    }
    copy->differs = status == STATUS_OK && stored != NULL &&
                    (copy->read.base_offset != stored->base_offset ||
                     (copy->replaces != NULL && copy->read.total_bytes != stored->size_bytes));
    if (status != STATUS_OK || copy->read.total_bytes == 0 || copy->differs) {
        release(copy);
        copy->done(copy, status);
        return;
    }
    name_segment(copy, stored);
    copy->job = (struct remote_job){REMOTE_COPY, run_upload, uploaded};
    remote_rate_charge(&node->rates[REMOTE_COPY],
                       copy->resumes != NULL ? 0 : copy->read.total_bytes);
    remote_job_submit(group->shard, &copy->job);
}
