/* The batch_reader of read.h, and its bookmark.
 *
 * A bookmark is reserved for its own read until that has reached its record, and for a moment
 * after each record. So a read makes progress with each attempt, and a reader that takes a large
 * batch in many parts decompresses it once. */
#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/read.h"
#include "io/clock.h"

enum {
    ATTEMPT_CREDIT = 4 * 1024 * 1024,
    CREDIT_PER_BYTE = 2,              /* of a larger batch, which each attempt reads again */
    BOOKMARK_MIN_BYTES = 1024 * 1024, /* less is decompressed again */
    BOOKMARK_MS = 1000,               /* without an attempt, its read counts as abandoned */
    NEXT_PART_MS = 100,
};

struct batch_bookmark {
    struct batch_reader reader; /* zeroed if there is none */
    uint64_t used_ms;
    struct shard_timer expiry;
    struct list waiters; /* struct watch */
    struct shard_timer retry;
};

static void drop(struct batch_bookmark *bookmark)
{
    shard_timer_stop(&bookmark->expiry);
    record_cursor_free(&bookmark->reader.cursor);
    bookmark->reader = (struct batch_reader){0};
}

static void expired(struct shard_timer *timer)
{
    drop(container_of(timer, struct batch_bookmark, expiry));
}

static void wake_waiters(struct shard_timer *timer)
{
    struct batch_bookmark *bookmark = container_of(timer, struct batch_bookmark, retry);
    struct list due;
    list_init(&due);
    list_append_all(&due, &bookmark->waiters);
    while (!list_is_empty(&due)) {
        struct watch *watch = container_of(list_pop_front(&due), struct watch, link);
        watch->wake(watch);
    }
}

struct batch_bookmark *batch_bookmark_new(void)
{
    struct batch_bookmark *bookmark = memory_new_zero(1, sizeof *bookmark);
    bookmark->expiry.run = expired;
    bookmark->retry.run = wake_waiters;
    list_init(&bookmark->waiters);
    return bookmark;
}

void batch_bookmark_free(struct batch_bookmark *bookmark)
{
    drop(bookmark);
    shard_timer_stop(&bookmark->retry);
    free(bookmark);
}

static void woken(struct watch *watch)
{
    struct replica_reader *waiter = container_of(watch, struct replica_reader, download);
    waiter->wake(waiter);
}

void batch_reader_wait(struct shard *shard, struct replica_reader *waiter)
{
    struct batch_bookmark *bookmark = shard->replicas->bookmark;
    assert(!replica_reader_is_pending(waiter));
    waiter->download.wake = woken;
    list_push_back(&bookmark->waiters, &waiter->download.link);
    if (!bookmark->retry.set) {
        shard_timer_set(shard, &bookmark->retry, BATCH_READER_RETRY_MS);
    }
}

/* Compaction keeps a batch's base offset, and changes its size and checksum. */
static bool is_in(const struct batch_reader *reader, const struct batch_header *header)
{
    const struct batch_header *own = &reader->cursor.iterator.header;
    return own->base_offset == header->base_offset && own->batch_length == header->batch_length &&
           own->crc == header->crc;
}

static bool is_reserved(const struct batch_bookmark *bookmark)
{
    return bookmark->reader.status == STATUS_BUSY ||
           (bookmark->expiry.set && clock_monotonic_ms() < bookmark->used_ms + NEXT_PART_MS);
}

/* Whether the bookmark is in this batch, has not passed the wanted record, and is not reserved for
 * a read of an earlier offset. */
static bool may_continue(const struct batch_reader *reader, const struct batch_bookmark *bookmark,
                         const struct batch_header *header)
{
    const struct batch_reader *kept = &bookmark->reader;
    int64_t own_offset = kept->status == STATUS_BUSY ? kept->offset : kept->record.offset + 1;
    return is_in(kept, header) && uuid_equal(kept->topic_id, reader->topic_id) &&
           kept->partition == reader->partition &&
           kept->max_record_bytes == reader->max_record_bytes && kept->offset <= reader->offset &&
           kept->timestamp_ms <= reader->timestamp_ms &&
           (reader->offset <= own_offset || !is_reserved(bookmark));
}

/* False if the attempt has to wait, so that many reads without the bookmark do not hold up the one
 * that has it. */
static bool open_batch(struct batch_reader *reader, struct view batch,
                       const struct batch_header *header)
{
    struct batch_bookmark *bookmark = reader->shard->replicas->bookmark;
    struct batch_reader *kept = &bookmark->reader;
    if (may_continue(reader, bookmark, header)) {
        record_cursor_free(&reader->cursor);
        reader->cursor = kept->cursor;
        reader->record = kept->record;
        reader->status = kept->status;
        kept->cursor = (struct record_cursor){0};
        drop(bookmark);
        record_cursor_move(&reader->cursor, batch);
        return true;
    }
    reader->cursor.max_record_bytes = reader->max_record_bytes;
    reader->cursor.decompressor.max_history_bytes = ATTEMPT_CREDIT;
    record_cursor_start(&reader->cursor, batch, header);
    reader->status = STATUS_BUSY;
    return !is_reserved(bookmark) || batch_compression(header) == COMPRESSION_NONE ||
           !shard_slice_is_over(reader->shard);
}

/* Only one cursor of a shard has a large history, so that one takes the bookmark's place. */
static enum status read_next(struct batch_reader *reader)
{
    struct batch_bookmark *bookmark = reader->shard->replicas->bookmark;
    struct record_cursor *cursor = &reader->cursor;
    enum status status = record_cursor_next(cursor, &reader->credit, &reader->record);
    if (status != STATUS_UNSUPPORTED || cursor->decompressor.max_history_bytes == 0) {
        return status;
    }
    if (is_reserved(bookmark)) {
        return STATUS_BUSY;
    }
    drop(bookmark);
    cursor->decompressor.max_history_bytes = 0;
    return record_cursor_next(cursor, &reader->credit, &reader->record);
}

enum status batch_reader_find(struct batch_reader *reader, struct view batch,
                              const struct batch_header *header, int64_t offset,
                              int64_t timestamp_ms)
{
    reader->offset = offset;
    reader->timestamp_ms = timestamp_ms;
    if (!reader->has_credit) {
        reader->has_credit = true;
        reader->credit = max_i64(ATTEMPT_CREDIT, (int64_t)batch.length * CREDIT_PER_BYTE);
    }
    if (!is_in(reader, header) && !open_batch(reader, batch, header)) {
        return STATUS_BUSY;
    }
    const struct record *record = &reader->record;
    for (bool is_first = true;; is_first = false) {
        bool has_record = reader->status == STATUS_OK || reader->status == STATUS_LIMIT;
        if (has_record ? record->offset >= offset && record->timestamp >= timestamp_ms
                       : reader->status != STATUS_BUSY || !is_first) {
            return reader->status;
        }
        reader->status = read_next(reader);
    }
}

void batch_reader_end(struct batch_reader *reader)
{
    struct batch_bookmark *bookmark = reader->shard->replicas->bookmark;
    const struct record_cursor *cursor = &reader->cursor;
    bool has_record = reader->status == STATUS_OK || reader->status == STATUS_LIMIT;
    bool is_worth_keeping =
        reader->status == STATUS_BUSY || (has_record && cursor->iterator.left_count > 0 &&
                                          cursor->total_bytes >= BOOKMARK_MIN_BYTES);
    if (is_worth_keeping && !is_reserved(bookmark) && !reader->shard->replicas->is_closing) {
        drop(bookmark);
        bookmark->reader = *reader;
        bookmark->used_ms = clock_monotonic_ms();
        shard_timer_set(reader->shard, &bookmark->expiry, BOOKMARK_MS);
    } else {
        record_cursor_free(&reader->cursor);
    }
    *reader = (struct batch_reader){0};
}
