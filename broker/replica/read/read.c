/* Reads from the local log or the remote tier. local_outcome and remote_outcome turn the status of
 * each tier into the outcome that all callers share. */
#include <assert.h>

#include "base/sorted.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/read.h"
#include "broker/replica/read/batches.h"
#include "broker/replica/read/remote_read.h"
#include "messages/errors.h"
#include "messages/fetch.h"
#include "storage/verify/log_repair.h"

/* ---- Waiting -------------------------------------------------------------------------------- */

static void range_loaded(struct log_prefetch *prefetch)
{
    struct replica_reader *reader = container_of(prefetch, struct replica_reader, prefetch);
    reader->wake(reader);
}

static void downloaded(struct watch *watch)
{
    struct replica_reader *reader = container_of(watch, struct replica_reader, download);
    reader->wake(reader);
}

bool replica_reader_is_pending(const struct replica_reader *reader)
{
    return reader->prefetch.miss != NULL || list_contains(&reader->download.link);
}

void replica_reader_cancel(struct replica_reader *reader)
{
    log_prefetch_cancel(&reader->prefetch);
    list_unlink(&reader->download.link);
    reader->searched_below = 0;
}

struct read_mark replica_mark(const struct partition *partition, bool is_slow)
{
    return (struct read_mark){is_slow, is_slow ? remote_read_generation(partition)
                                               : (uint64_t)partition_log_end(partition->log)};
}

void replica_watch(struct partition *partition, struct read_mark mark, struct watch *watch)
{
    if (replica_mark(partition, mark.is_slow).progress != mark.progress) {
        watch->wake(watch);
    } else if (mark.is_slow) {
        remote_read_watch(partition, watch);
    } else {
        list_push_back(&partition->watches, &watch->link);
    }
}

/* ---- Outcomes ------------------------------------------------------------------------------- */

static void begin_attempt(struct replica_reader *reader)
{
    assert(reader->wake != NULL && !replica_reader_is_pending(reader));
    reader->is_slow = false;
    reader->error = KAFKA_NONE;
}

/* The leadership transfer starts from the mailbox, so no caller loses its partition in a read. */
static enum read_outcome local_outcome(struct replica_reader *reader,
                                       const struct partition *partition, enum status status)
{
    const struct group *group = partition->group;
    if (status == STATUS_OK) {
        return READ_OK;
    }
    if (status == STATUS_OUT_OF_RANGE) {
        reader->error = KAFKA_OFFSET_OUT_OF_RANGE;
        return READ_FAILED;
    }
    /* Clients retry a storage error in silence, which helps only if there is another copy. */
    bool is_final = status == STATUS_CORRUPT && !group_is_replicated(group);
    reader->error = is_final ? KAFKA_CORRUPT_MESSAGE : KAFKA_KAFKA_STORAGE_ERROR;
    unread_tell(group->shard, group->id, status);
    return READ_FAILED;
}

/* A failed download is repeated, and says nothing about this replica. */
static enum read_outcome remote_outcome(struct replica_reader *reader, struct partition *partition,
                                        enum status status)
{
    log_prefetch_cancel(&reader->prefetch); /* an earlier attempt may have been local */
    if (status == STATUS_OK) {
        return READ_OK;
    }
    reader->is_slow = true;
    reader->error = status == STATUS_BUSY ? KAFKA_NONE : KAFKA_KAFKA_STORAGE_ERROR;
    reader->download.wake = downloaded;
    remote_read_watch(partition, &reader->download);
    return READ_PENDING;
}

/* ---- Reads ---------------------------------------------------------------------------------- */

static void add_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    const struct fetch_response_aborted_transaction aborted = {producer_id, first_offset};
    buffer_append(context, &aborted, sizeof aborted);
}

static int by_first_offset(const void *left, const void *right)
{
    const struct fetch_response_aborted_transaction *a = left;
    const struct fetch_response_aborted_transaction *b = right;
    return (a->first_offset > b->first_offset) - (a->first_offset < b->first_offset);
}

static void sort_aborted(struct buffer *aborted)
{
    size_t size = sizeof(struct fetch_response_aborted_transaction);
    sort_items(aborted->data, aborted->length / size, size, by_first_offset);
}

static enum status read_local(struct partition_log *log, const struct read_request *request,
                              int64_t offset, struct read_result *result)
{
    struct log_read *batches = &result->batches;
    bool is_committed = request->isolation == READ_COMMITTED;
    int64_t end = is_committed ? partition_log_last_stable(log) : INT64_MAX;
    int64_t below = request->below > 0 && request->below < end ? request->below : end;
    enum status status = partition_log_read_below(log, offset, below, request->max_bytes,
                                                  request->whole_first, batches);
    if (status == STATUS_OK && batches->total_bytes == 0 && below < end) {
        log_read_release(batches); /* compaction has left nothing below `below` */
        status = partition_log_read_below(log, offset, end, 1, request->whole_first, batches);
    }
    if (status != STATUS_OK || batches->total_bytes == 0 || !is_committed) {
        return status;
    }
    return partition_log_aborted(log, offset, batches->next_offset, add_aborted, &result->aborted);
}

/* Remote segments lie below the last stable offset. */
static enum status read_remote(const struct partition *partition,
                               const struct read_request *request, struct read_result *result)
{
    const struct remote_read remote = {
        .offset = request->offset,
        .below = request->below > 0 ? request->below : INT64_MAX,
        .max_bytes = request->max_bytes,
        .whole_first = request->whole_first,
        .aborted = request->isolation == READ_COMMITTED ? add_aborted : NULL,
        .context = &result->aborted,
    };
    return remote_read(partition, &remote, &result->batches);
}

enum read_outcome replica_read(struct replica_reader *reader, struct partition *partition,
                               const struct read_request *request, struct read_result *result)
{
    assert(result->batches.part_count == 0 && result->aborted.length == 0);
    enum read_outcome outcome;
    int64_t offset = request->offset;
    begin_attempt(reader);
    if (partition->tiers != NULL && remote_read_is_needed(partition, &offset)) {
        outcome = remote_outcome(reader, partition, read_remote(partition, request, result));
    } else {
        log_prefetch_begin(&reader->prefetch, partition->group->dir->logs, range_loaded);
        enum status status = read_local(partition->log, request, offset, result);
        outcome = log_prefetch_submit(&reader->prefetch) ? READ_PENDING
                                                         : local_outcome(reader, partition, status);
        /* An upload reads the segments of a tiered partition again. */
        if (outcome != READ_FAILED && request->consumer != 0 && partition->tiers == NULL) {
            page_reuse_note_read(partition->log, request->consumer, &result->batches);
        }
    }
    sort_aborted(&result->aborted);
    if (outcome == READ_OK && request->each != NULL) {
        outcome = local_outcome(reader, partition, read_batches_list(request, result));
    }
    if (outcome != READ_OK) {
        read_result_release(result);
    }
    return outcome;
}

void read_result_release(struct read_result *result)
{
    log_read_release(&result->batches);
    buffer_free(&result->aborted);
}

/* Remote batches are in memory, and their download has verified them. */
static enum status copy_batches(const struct partition *partition, int64_t offset,
                                const struct log_read *batches, struct buffer *out)
{
    if (!remote_read_is_needed(partition, &offset)) {
        return log_read_copy(partition->log, batches, out);
    }
    for (size_t i = 0; i < batches->part_count; i++) {
        buffer_append(out, batches->parts[i].slice.data, batches->parts[i].length_bytes);
    }
    return STATUS_OK;
}

enum read_outcome replica_read_copy(struct replica_reader *reader, struct partition *partition,
                                    const struct read_request *request, struct read_copy *copy)
{
    assert(request->whole_first && request->each == NULL && copy->batches.length == 0);
    struct read_result result = {0};
    enum read_outcome outcome = replica_read(reader, partition, request, &result);
    if (outcome != READ_OK) {
        return outcome;
    }
    enum status status = copy_batches(partition, request->offset, &result.batches, &copy->batches);
    if (status == STATUS_OK) {
        int64_t end = replica_end(partition, request->isolation);
        copy->next_offset = request->offset > end ? request->offset : end;
        read_batches_drop_hidden(copy, &result.aborted);
    }
    read_result_release(&result);
    return local_outcome(reader, partition, status);
}

enum read_outcome replica_copy_batch(struct replica_reader *reader, struct partition *partition,
                                     const struct read_result *result, struct read_span batch,
                                     struct buffer *out)
{
    const struct log_part *whole = result->batches.parts;
    for (; batch.position >= whole->length_bytes; whole++) {
        batch.position -= whole->length_bytes;
    }
    assert(batch.position + batch.length <= whole->length_bytes);
    struct log_part part = *whole;
    part.position += batch.position;
    part.length_bytes = batch.length;
    if (part.slice.block != NULL) {
        part.slice.data += batch.position;
        part.slice.length = batch.length;
    }
    const struct log_read one = {&part, 1, batch.length, batch.base_offset};
    return local_outcome(reader, partition, copy_batches(partition, batch.base_offset, &one, out));
}

/* ---- Lookups by time ------------------------------------------------------------------------ */

/* One attempt. */
struct time_search {
    struct batch_finder finder;
    struct replica_reader *reader;
    struct batch_reader batches;
    bool must_wait;
};

static enum status find_in_batch(struct batch_finder *finder, struct view batch,
                                 const struct batch_header *header, struct log_time_offset *wanted)
{
    struct time_search *search = container_of(finder, struct time_search, finder);
    const struct record *record = &search->batches.record;
    if (batch_last_offset(header) < search->reader->searched_below) {
        return STATUS_NOT_FOUND;
    }
    enum status status =
        batch_reader_find(&search->batches, batch, header, wanted->offset, wanted->timestamp_ms);
    if (status == STATUS_OK || status == STATUS_LIMIT) {
        *wanted = (struct log_time_offset){record->offset, record->timestamp, header->leader_epoch};
        return STATUS_OK;
    }
    if (status == STATUS_NOT_FOUND) {
        search->reader->searched_below = batch_last_offset(header) + 1;
    }
    search->must_wait = status == STATUS_BUSY;
    return status == STATUS_UNSUPPORTED ? STATUS_CORRUPT : status;
}

static enum read_outcome find_time(struct time_search *search, struct partition *partition,
                                   int64_t timestamp_ms, struct log_time_offset *found)
{
    struct replica_reader *reader = search->reader;
    struct batch_finder *finder = &search->finder;
    enum status status = remote_read_find_time(partition, timestamp_ms, finder, found);
    if (status != STATUS_NOT_FOUND) {
        return search->must_wait ? READ_PENDING : remote_outcome(reader, partition, status);
    }
    log_prefetch_begin(&reader->prefetch, partition->group->dir->logs, range_loaded);
    status = timestamp_ms == READ_MAX_TIMESTAMP
                 ? partition_log_find_max_time(partition->log, finder, found)
                 : partition_log_find_time(partition->log, timestamp_ms, finder, found);
    if (log_prefetch_submit(&reader->prefetch) || search->must_wait) {
        return READ_PENDING;
    }
    /* Clients do not expect CORRUPT_MESSAGE from ListOffsets. */
    return local_outcome(reader, partition, status == STATUS_CORRUPT ? STATUS_IO : status);
}

enum read_outcome replica_find_time(struct replica_reader *reader, struct partition *partition,
                                    int64_t timestamp_ms, struct log_time_offset *found)
{
    const struct group *group = partition->group;
    struct time_search search = {
        {find_in_batch},
        reader,
        {group->shard, group->topic->id, partition->number, .max_record_bytes = 1}};
    begin_attempt(reader);
    enum read_outcome outcome = find_time(&search, partition, timestamp_ms, found);
    batch_reader_end(&search.batches);
    if (outcome != READ_PENDING) {
        reader->searched_below = 0;
    } else if (!replica_reader_is_pending(reader)) {
        batch_reader_wait(group->shard, reader);
    }
    return outcome;
}
