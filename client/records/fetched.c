/* A producer's batches are aborted from the first offset of its listed transaction until its next
 * marker. */
#include "client/records/fetched.h"

#include <assert.h>

#include "client/util/array.h"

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
    bool is_control = batch_has(header, BATCH_CONTROL) && !fetched->returns_markers;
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
    struct view records;
    struct batch_header header;
    struct view unread = fetched->batches;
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
    size_t max_bytes =
        fetched->max_batch_bytes > 0 ? fetched->max_batch_bytes : FETCHED_MAX_BATCH_BYTES;
    status = batch_unpack(batch, &header, max_bytes, &fetched->scratch, &records);
    if (status == STATUS_OK) {
        fetched->iterator = record_iterator_start(&header, records);
        fetched->is_in_batch = true;
    } else {
        fetched->batches = unread;
    }
    return status;
}

enum status fetched_next(struct fetched *fetched, int64_t *position, int64_t end,
                         struct record *record)
{
    assert(*position >= 0);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && *position < end) {
        if (!fetched->is_in_batch) {
            status = open_batch(fetched, position, end);
            continue;
        }
        status = record_next(&fetched->iterator, record);
        if (status == STATUS_NOT_FOUND || (status == STATUS_OK && record->offset >= end)) {
            pass_batch(&fetched->iterator.header, position, end);
            fetched->is_in_batch = false;
            status = STATUS_OK;
        } else if (status == STATUS_OK && record->offset >= *position) {
            *position = record->offset + 1;
            return STATUS_OK;
        }
    }
    return status == STATUS_OK ? STATUS_NOT_FOUND : status;
}
