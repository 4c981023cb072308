/* A check that a read needs is that read's prefetch load, so the data is copied once. */
#include "storage/verify/segment_check.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"

struct segment_check *segment_check_of(struct log_segment *segment)
{
    if (segment->check == NULL) {
        segment->check = memory_new_zero(1, sizeof *segment->check);
        list_init(&segment->check->users);
    }
    return segment->check;
}

void segment_check_free(struct log_segment *segment)
{
    if (segment->check == NULL) {
        return;
    }
    struct list_link *link;
    while ((link = list_pop_front(&segment->check->users)) != NULL) {
        container_of(link, struct segment_user, link)->segment = NULL;
    }
    free(segment->check->corrupt);
    free(segment->check);
    segment->check = NULL;
}

void segment_user_add(struct segment_user *user, struct partition_log *log,
                      struct log_segment *segment)
{
    *user = (struct segment_user){.log = log, .segment = segment};
    list_push_back(&segment_check_of(segment)->users, &user->link);
}

struct log_segment *segment_user_remove(struct segment_user *user)
{
    assert((user->segment != NULL) == list_contains(&user->link));
    if (user->segment != NULL) {
        list_remove(&user->link);
    }
    return user->segment;
}

int64_t segment_written_bound(const struct log_content *content, const struct log_segment *segment)
{
    assert(content->segment_count > 0);
    size_t next = log_segment_at(content, segment->base_offset) + 1;
    int64_t bound =
        next < content->segment_count ? content->segments[next]->base_offset : INT64_MAX;
    return bound < content->written_offset ? bound : content->written_offset;
}

void segment_pairs_path(const struct partition_log *log, const struct log_segment *segment,
                        char path[FILE_PATH_MAX])
{
    /* During the cleaner's swap, the name may still belong to the old index. */
    bool is_being_swapped = segment->log.file != NULL && !list_contains(&segment->log.use);
    path[0] = '\0';
    if (log->content->has_gaps && !is_being_swapped) {
        log_content_path(log, segment->base_offset, LOG_FILE_INDEX, path);
    }
}

struct batch_check segment_check_start(const struct partition_log *log,
                                       const struct log_segment *segment, struct batch_place from)
{
    assert(from.position <= segment->written_bytes);
    const struct log_content *content = log->content;
    struct batch_check check = {.segment = segment->base_offset,
                                .position = from.position,
                                .offset = from.offset,
                                .end = segment->written_bytes,
                                .end_offset = segment_written_bound(content, segment),
                                .has_gaps = log_may_have_gaps(log)};
    segment_pairs_path(log, segment, check.index_path);
    for (size_t i = 0; i < content->epochs.count && !content->has_unordered_epochs; i++) {
        const struct log_epoch *epoch = &content->epochs.entries[i];
        if (i + 1 == content->epochs.count || epoch[1].start_offset > from.offset) {
            log_epochs_note(&check.epochs, epoch->epoch, epoch->start_offset);
        }
    }
    return check;
}

/* Corrupt ranges ---------------------------------------------------------------------------- */

static uint64_t end_of(const struct log_corruption *range)
{
    return range->position + range->length_bytes;
}

const struct log_corruption *segment_corruption_from(const struct log_segment *segment,
                                                     uint64_t position)
{
    for (size_t i = 0; segment->check != NULL && i < segment->check->corrupt_count; i++) {
        const struct log_corruption *range = &segment->check->corrupt[i];
        if (end_of(range) > position || range->position >= position) {
            return range;
        }
    }
    return NULL;
}

static void join(struct log_corruption *range, const struct log_corruption *other)
{
    assert(range->segment == other->segment);
    uint64_t end = end_of(other) > end_of(range) ? end_of(other) : end_of(range);
    range->position = other->position < range->position ? other->position : range->position;
    range->length_bytes = end - range->position;
    range->offset = other->offset < range->offset ? other->offset : range->offset;
    range->next_offset =
        other->next_offset > range->next_offset ? other->next_offset : range->next_offset;
}

void segment_add_corruption(struct partition_log *log, struct log_segment *segment,
                            const struct log_corruption *found)
{
    assert(found->segment == segment->base_offset && found->reason != NULL);
    struct segment_check *check = segment_check_of(segment);
    size_t first = 0;
    while (first < check->corrupt_count && end_of(&check->corrupt[first]) < found->position) {
        first++;
    }
    if (first < check->corrupt_count && check->corrupt[first].position <= found->position &&
        end_of(&check->corrupt[first]) >= end_of(found) &&
        check->corrupt[first].next_offset >= found->next_offset) {
        return;
    }
    struct log_corruption range = *found;
    size_t next = first;
    for (; next < check->corrupt_count && check->corrupt[next].position <= end_of(found); next++) {
        join(&range, &check->corrupt[next]);
    }
    if (next == first && check->corrupt_count == MAX_CORRUPT_RANGES) {
        join(&range, &check->corrupt[first > 0 ? --first : next++]);
    }
    check->corrupt = memory_resize(check->corrupt, check->corrupt_count + 1, sizeof range);
    memmove(check->corrupt + first + 1, check->corrupt + next,
            (check->corrupt_count - next) * sizeof range);
    check->corrupt[first] = range;
    check->corrupt_count = check->corrupt_count + 1 - (next - first);
    log->content->has_had_corruption = true;
    log->shard->stats.corruptions++;
    char path[FILE_PATH_MAX];
    log_content_path(log, segment->base_offset, LOG_FILE_LOG, path);
    log_error("log",
              "The log of %s-%d is corrupt in %s at position %" PRIu64 ": %s. Offsets %" PRId64
              " to %" PRId64 " are not served from this file.",
              log->identity.topic, (int)log->identity.partition, path, found->position,
              found->reason, found->offset, found->next_offset - 1);
}

/* Verified ranges --------------------------------------------------------------------------- */

static void add_verified(struct segment_check *check, struct verified_range added)
{
    assert(added.start < added.end.position);
    assert(check->range_count <= MAX_VERIFIED_RANGES);
    size_t kept = 0;
    size_t shortest = 0;
    for (size_t i = 0; i < check->range_count; i++) {
        struct verified_range range = check->ranges[i];
        if (range.start <= added.end.position && added.start <= range.end.position) {
            added.start = range.start < added.start ? range.start : added.start;
            added.end = range.end.position > added.end.position ? range.end : added.end;
            continue;
        }
        check->ranges[kept] = range;
        const struct verified_range *other = &check->ranges[shortest];
        shortest =
            range.end.position - range.start < other->end.position - other->start ? kept : shortest;
        kept++;
    }
    check->ranges[kept < MAX_VERIFIED_RANGES ? kept++ : shortest] = added;
    check->range_count = kept;
}

/* The end of the verified range that has `from`; `from` itself without one. */
static struct batch_place verified_end(const struct log_segment *segment, struct batch_place from)
{
    for (size_t i = 0; segment->check != NULL && i < segment->check->range_count; i++) {
        const struct verified_range *range = &segment->check->ranges[i];
        if (range->start <= from.position && from.position < range->end.position) {
            return range->end;
        }
    }
    return from;
}

static void forget_from(struct log_segment *segment, struct batch_place from)
{
    assert(from.position <= segment->written_bytes);
    struct segment_check *check = segment->check;
    segment->unverified_bytes = segment->written_bytes;
    for (size_t i = check == NULL ? 0 : check->range_count; i > 0; i--) {
        struct verified_range *range = &check->ranges[i - 1];
        if (range->start >= from.position) {
            *range = check->ranges[--check->range_count];
        } else if (range->end.position > from.position) {
            range->end = from;
        }
    }
}

void segment_forget_verified(struct log_segment *segment)
{
    forget_from(segment, (struct batch_place){0, segment->base_offset});
}

/* Checks for a read ------------------------------------------------------------------------- */

struct range_check {
    struct log_prefetch_task task;
    struct segment_user user;
    struct batch_check batches;
    uint64_t start;
    uint64_t stop;
    bool is_cached;
    struct log_corruption found;
};

static enum status run_check(struct log_prefetch_task *task, struct file *file,
                             size_t readahead_bytes)
{
    struct range_check *check = container_of(task, struct range_check, task);
    enum status status = STATUS_OK;
    if (!check->is_cached && readahead_bytes > 0) {
        status = file_load(file, check->start, 1, check->stop - check->start + readahead_bytes);
    }
    check->batches.file = file;
    return status == STATUS_OK ? batch_check_run(&check->batches, check->stop, &check->found)
                               : status;
}

static void check_done(struct log_prefetch_task *task, enum status status)
{
    struct range_check *check = container_of(task, struct range_check, task);
    struct log_segment *segment = segment_user_remove(&check->user);
    struct batch_place end = {check->batches.position, check->batches.offset};
    if (segment != NULL && end.position > check->start) {
        check->user.log->shard->stats.verified_bytes += end.position - check->start;
        add_verified(segment->check, (struct verified_range){check->start, end});
    }
    if (segment != NULL && status == STATUS_CORRUPT) {
        segment_add_corruption(check->user.log, segment, &check->found);
        log_verify_segment(check->user.log, segment->base_offset); /* there may be more */
    }
    log_epochs_free(&check->batches.epochs);
    free(check);
}

static enum status verify(struct partition_log *log, struct log_segment *segment, struct file *file,
                          struct batch_place from, uint64_t stop, bool is_cached)
{
    assert(from.position < stop && stop <= segment->written_bytes);
    struct range_check *check = memory_new_zero(1, sizeof *check);
    /* During the cleaner's swap, the segment's name still belongs to the old file. */
    check->task = (struct log_prefetch_task){
        .run = run_check, .done = check_done, .keeps_file = !list_contains(&segment->log.use)};
    check->batches = segment_check_start(log, segment, from);
    check->start = from.position;
    check->stop = stop;
    check->is_cached = is_cached;
    segment_user_add(&check->user, log, segment);
    enum status status = log_prefetch_run(log->shard->prefetch, file, from.position,
                                          (size_t)(stop - from.position), &check->task);
    return status == STATUS_CORRUPT ? STATUS_OK : status;
}

static enum status stop_at_corruption(const struct log_segment *segment, uint64_t position,
                                      uint64_t *end)
{
    const struct log_corruption *range = segment_corruption_from(segment, position);
    *end = range != NULL && range->position < *end ? range->position : *end;
    return range != NULL && range->position <= position ? STATUS_CORRUPT : STATUS_OK;
}

enum status segment_require(struct partition_log *log, struct log_segment *segment,
                            struct batch_place from, uint64_t *end)
{
    assert(from.position < *end && *end <= segment->written_bytes);
    struct file *file;
    enum status status = stop_at_corruption(segment, from.position, end);
    status = status == STATUS_OK ? log_segment_file(log, segment, &file) : status;
    if (status != STATUS_OK) {
        return status;
    }
    struct batch_place next = verified_end(segment, from);
    bool is_cached = file_is_cached(file, from.position, (size_t)(*end - from.position));
    if (!is_cached) {
        bool has_cached_start =
            next.position > from.position && next.position < *end &&
            file_is_cached(file, from.position, (size_t)(next.position - from.position));
        next = has_cached_start ? next : from;
        forget_from(segment, next);
    }
    uint64_t stop = *end < segment->unverified_bytes ? *end : segment->unverified_bytes;
    if (next.position >= stop) {
        return STATUS_OK;
    }
    const struct log_prefetch *prefetch = log->shard->prefetch;
    if (prefetch != NULL && !prefetch->is_blocking && prefetch->verify_ahead_bytes > 0) {
        stop += prefetch->verify_ahead_bytes;
        stop = stop < segment->written_bytes ? stop : segment->written_bytes;
        if (is_cached && !file_is_cached(file, next.position, (size_t)(stop - next.position))) {
            is_cached = false;
            forget_from(segment, next);
        }
    }
    status = verify(log, segment, file, next, stop, is_cached);
    return status == STATUS_OK ? stop_at_corruption(segment, from.position, end) : status;
}
