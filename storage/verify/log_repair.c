/* A repair writes the same bytes that the range once had, so a crash in the middle leaves a range
 * that is found and repaired again. */
#include "storage/verify/log_repair.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/problems.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/verify/segment_check.h"

/* Whether these are whole, valid batches from `*offset` on. Advances it past them. */
static bool are_valid(const struct partition_log *log, struct view batches, int64_t *offset,
                      bool *have_epochs)
{
    assert(log->content != NULL);
    struct view batch;
    struct batch_header header;
    enum status status;
    *have_epochs = true;
    while ((status = batch_next(&batches, &batch, &header)) == STATUS_OK) {
        if (batch_validate(batch, &header) != STATUS_OK || header.base_offset < *offset ||
            (header.base_offset > *offset && !log_may_have_gaps(log))) {
            return false;
        }
        *have_epochs = *have_epochs && batch_has_epoch(&log->content->epochs, &header);
        *offset = batch_last_offset(&header) + 1;
    }
    return status == STATUS_NOT_FOUND;
}

static enum status copy_part(const struct log_part *part, struct buffer *out)
{
    assert((part->slice.block == NULL) != (part->file == NULL));
    size_t got = 0;
    if (part->slice.block != NULL) {
        buffer_append(out, part->slice.data, part->length_bytes);
        return STATUS_OK;
    }
    uint8_t *bytes = buffer_extend(out, part->length_bytes);
    enum status status = file_read(part->file, part->position, bytes, part->length_bytes, &got);
    return status == STATUS_OK && got != part->length_bytes ? STATUS_CORRUPT : status;
}

enum status log_read_copy(struct partition_log *log, const struct log_read *read,
                          struct buffer *out)
{
    size_t before = out->length;
    enum status status = STATUS_OK;
    if (read->total_bytes == 0) {
        return STATUS_OK;
    }
    for (size_t i = 0; i < read->part_count && status == STATUS_OK; i++) {
        status = copy_part(&read->parts[i], out);
    }
    struct log_content *content = log->content;
    struct view batches = view_slice(buffer_view(out), before, out->length - before);
    int64_t offset = read->base_offset;
    bool have_epochs = false;
    if (status == STATUS_OK && (!are_valid(log, batches, &offset, &have_epochs) ||
                                !(have_epochs || content->has_unordered_epochs))) {
        status = STATUS_CORRUPT;
    }
    if (status == STATUS_CORRUPT) {
        segment_forget_verified(content->segments[log_segment_at(content, read->base_offset)]);
        log_verify_segment(log, read->base_offset);
    }
    out->length = status == STATUS_OK ? out->length : before;
    return status;
}

bool log_find_corruption(const struct partition_log *log, int64_t offset,
                         struct log_corruption *found)
{
    const struct log_content *content = log->content;
    if (content == NULL || !content->has_had_corruption) {
        return false;
    }
    offset = offset > log->start_offset ? offset : log->start_offset;
    for (size_t i = log_segment_at(content, offset); i < content->segment_count; i++) {
        const struct segment_check *check = content->segments[i]->check;
        for (size_t j = 0; check != NULL && j < check->corrupt_count; j++) {
            if (check->corrupt[j].next_offset > offset) {
                *found = check->corrupt[j];
                return true;
            }
        }
    }
    return false;
}

struct repair {
    struct log_job job;
    struct segment_user user;
    struct log_corruption range;
    struct buffer batches;
    void (*done)(void *context, enum status status);
    void *context;
    char path[FILE_PATH_MAX];
};

static enum status run_repair(struct log_job *job)
{
    struct repair *repair = container_of(job, struct repair, job);
    struct iovec part = {repair->batches.data, repair->batches.length};
    struct file *file = NULL;
    enum status status = file_open(repair->path, FILE_WRITE, &file);
    status = status == STATUS_OK ? file_write(file, repair->range.position, &part, 1) : status;
    status = status == STATUS_OK ? file_sync(file) : status;
    file_unref(file);
    return status;
}

static bool is_recorded(const struct log_segment *segment, const struct log_corruption *range)
{
    const struct log_corruption *known = segment_corruption_from(segment, range->position);
    return known != NULL && known->position == range->position &&
           known->length_bytes == range->length_bytes;
}

static void note_repaired(struct partition_log *log, struct log_segment *segment,
                          const struct repair *repair)
{
    assert(is_recorded(segment, &repair->range));
    assert(repair->batches.length == repair->range.length_bytes);
    struct segment_check *check = segment->check;
    const struct log_corruption *range = &repair->range;
    size_t number = (size_t)(segment_corruption_from(segment, range->position) - check->corrupt);
    memmove(check->corrupt + number, check->corrupt + number + 1,
            (--check->corrupt_count - number) * sizeof *range);
    segment_forget_verified(segment);
    check->has_rebuilt_indexes = false;
    if (check->has_bad_index || check->lacks_timestamps) {
        segment_rebuild_indexes(log, segment);
    }
    struct cleaner_state *cleaner = log->content->cleaner;
    if (cleaner != NULL && cleaner->failure == STATUS_CORRUPT) {
        cleaner->failure = STATUS_OK;
        problem_clear(PROBLEM_COMPACTION_FAILED, log);
    }
    log->shard->stats.repairs++;
    log_warn("log", "Repaired offsets %" PRId64 " to %" PRId64 " in %s from another replica.",
             range->offset, range->next_offset - 1, repair->path);
}

static void repair_done(struct log_job *job, enum status status)
{
    struct repair *repair = container_of(job, struct repair, job);
    struct log_segment *segment = segment_user_remove(&repair->user);
    if (segment != NULL) {
        segment->is_in_move = false;
    }
    if (status == STATUS_OK && segment != NULL && is_recorded(segment, &repair->range)) {
        note_repaired(repair->user.log, segment, repair);
    }
    repair->done(repair->context, status);
    buffer_free(&repair->batches);
    free(repair);
}

/* A write would also change the file under its other names, such as a backup's. */
static enum status check_no_hard_links(struct partition_log *log, struct log_segment *segment)
{
    struct file *file;
    uint64_t count = 0;
    enum status status = log_segment_file(log, segment, &file);
    status = status == STATUS_OK ? file_link_count(file, &count) : status;
    return status == STATUS_OK && count > 1 ? STATUS_INVALID : status;
}

/* Batches with other offsets than their pairs would be found corrupt again. */
static enum status check_pairs(const struct partition_log *log, const struct log_segment *segment,
                               uint64_t position, struct view batches)
{
    char path[FILE_PATH_MAX];
    struct gap_reader pairs = {.path = path, .segment = segment->base_offset};
    struct view batch;
    struct batch_header header;
    bool is_moved = false;
    segment_pairs_path(log, segment, path);
    for (; !is_moved && batch_next(&batches, &batch, &header) == STATUS_OK;
         position += batch.length) {
        is_moved = gap_reader_is_moved(&pairs, position, &header);
    }
    enum status status = gap_reader_close(&pairs);
    return is_moved ? STATUS_INVALID : status;
}

enum status log_repair(struct partition_log *log, const struct log_corruption *corruption,
                       struct view batches, void (*done)(void *context, enum status status),
                       void *context)
{
    assert(done != NULL);
    struct log_content *content = log->content;
    if (partition_log_segment_count(log) == 0) {
        return STATUS_NOT_FOUND;
    }
    struct log_segment *segment = content->segments[log_segment_at(content, corruption->segment)];
    if (segment->base_offset != corruption->segment || !is_recorded(segment, corruption)) {
        return STATUS_NOT_FOUND;
    }
    if (content->cleaner != NULL && content->cleaner->cleaning != NULL) {
        return STATUS_BUSY;
    }
    int64_t offset = corruption->offset;
    bool have_epochs;
    if (batches.length == 0 || batches.length != corruption->length_bytes ||
        !are_valid(log, batches, &offset, &have_epochs) || offset > corruption->next_offset ||
        (offset < corruption->next_offset && !log_may_have_gaps(log))) {
        return STATUS_INVALID;
    }
    enum status status = check_no_hard_links(log, segment);
    status =
        status == STATUS_OK ? check_pairs(log, segment, corruption->position, batches) : status;
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_INVALID : status;
    }
    content->has_unordered_epochs |= !have_epochs; /* the other replica has verified them */
    struct repair *repair = memory_new_zero(1, sizeof *repair);
    repair->job = (struct log_job){.run = run_repair, .done = repair_done};
    repair->range = *corruption;
    repair->done = done;
    repair->context = context;
    buffer_append(&repair->batches, batches.data, batches.length);
    log_content_path(log, segment->base_offset, LOG_FILE_LOG, repair->path);
    segment_user_add(&repair->user, log, segment);
    log_writer_submit(log->shard->writer, log->shard, &repair->job);
    return STATUS_OK;
}
