/* A producer's batches are aborted from the first offset of its listed transaction until its next
 * marker. */
#include "client/records/fetched.h"

#include <assert.h>

#include "client/util/array.h"

void fetched_limit(struct fetched *fetched, size_t bytes)
{
    fetched->cursor.max_record_bytes = bytes;
    fetched->cursor.decompressor.max_history_bytes = bytes;
}

size_t fetched_raise_limit(struct fetched *fetched)
{
    struct record_cursor *cursor = &fetched->cursor;
    size_t *history = &cursor->decompressor.max_history_bytes;
    size_t more = 0;
    if (fetched->excess == STATUS_LIMIT) {
        more = cursor->large_bytes - cursor->max_record_bytes;
        cursor->max_record_bytes += more;
    } else if (fetched->excess == STATUS_UNSUPPORTED && *history < DECOMPRESSOR_HISTORY_MAX_BYTES) {
        more = *history;
        *history += more;
    }
    return more;
}

void fetched_start(struct fetched *fetched, struct fetch_response_partition_data *data,
                   bool reads_committed)
{
    fetched->batches = data->records.bytes.data != NULL ? data->records.bytes : VIEW_EMPTY;
    fetched->aborted = data->aborted_transactions;
    fetched->aborted_count = reads_committed ? data->aborted_transactions_count : 0;
    fetched->stable_offset = data->last_stable_offset;
    fetched->is_in_batch = false;
}

static bool is_hidden(struct fetched *fetched, const struct batch_header *header)
{
    bool is_control = batch_has(header, BATCH_CONTROL);
    if (!batch_has(header, BATCH_TRANSACTIONAL) || header->producer_id < 0) {
        return is_control;
    }
    EACH_OF(aborted, fetched->aborted, fetched->aborted_count) {
        if (aborted->producer_id == header->producer_id &&
            aborted->first_offset <= batch_last_offset(header)) {
            aborted->producer_id = is_control ? -1 : aborted->producer_id;
            return true;
        }
    }
    return is_control;
}

static void pass_batch(const struct batch_header *header, int64_t *position, int64_t end)
{
    int64_t behind = batch_last_offset(header) < end ? batch_last_offset(header) + 1 : end;
    *position = behind > *position ? behind : *position;
}

static enum status open_batch(struct fetched *fetched, int64_t *position, int64_t end)
{
    assert(!fetched->is_in_batch);
    struct view batch;
    struct batch_header header;
    enum status status = batch_next(&fetched->batches, &batch, &header);
    if (status != STATUS_OK) {
        return status == STATUS_TRUNCATED ? STATUS_NOT_FOUND : status;
    }
    status = batch_validate(batch, &header);
    if (status != STATUS_OK || header.base_offset < 0 ||
        header.base_offset > INT64_MAX - INT32_MAX - 1) {
        return status != STATUS_OK ? status : STATUS_INVALID;
    }
    if (is_hidden(fetched, &header) || batch_last_offset(&header) < *position) {
        pass_batch(&header, position, end);
        return STATUS_OK;
    }
    if (fetched->cursor.max_record_bytes == 0) {
        fetched->cursor.max_record_bytes = FETCHED_MAX_RECORD_BYTES;
    }
    record_cursor_start(&fetched->cursor, batch, &header);
    fetched->is_in_batch = true;
    return STATUS_OK;
}

enum status fetched_next(struct fetched *fetched, int64_t *position, int64_t end,
                         struct record *record)
{
    assert(*position >= 0);
    enum status status = STATUS_OK;
    fetched->excess = STATUS_OK;
    while (status == STATUS_OK && *position < end) {
        if (!fetched->is_in_batch) {
            status = open_batch(fetched, position, end);
            continue;
        }
        status = record_cursor_next(&fetched->cursor, NULL, record);
        bool has_offset = status == STATUS_OK || status == STATUS_LIMIT;
        if (status == STATUS_NOT_FOUND || (has_offset && record->offset >= end)) {
            pass_batch(&fetched->cursor.iterator.header, position, end);
            fetched->is_in_batch = false;
            status = STATUS_OK;
        } else if (has_offset && record->offset < *position) {
            status = STATUS_OK;
        } else if (status == STATUS_OK) {
            *position = record->offset + 1;
            return STATUS_OK;
        } else if (status == STATUS_LIMIT) {
            *position = record->offset;
            record_cursor_repeat(&fetched->cursor);
        }
    }
    if (fetched->is_in_batch && (status == STATUS_LIMIT || status == STATUS_UNSUPPORTED)) {
        fetched->excess = status;
        return STATUS_LIMIT;
    }
    return status == STATUS_OK ? STATUS_NOT_FOUND : status;
}
