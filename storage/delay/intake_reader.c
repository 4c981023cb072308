/* The max timestamp of an intake batch is its arrival time, from which relative delays count. */
#include "storage/delay/intake_reader.h"

#include <assert.h>

#include "protocol/record_delay.h"
#include "protocol/records.h"
#include "storage/delay/run_reader.h"

enum { CHUNK_BYTES = 256 * 1024 };

struct intake_reader {
    struct partition_log *log;
    int64_t offset;
    size_t read_bytes;
    struct buffer unpacked;
    bool (*take)(void *context, const struct waiting_record *record);
    void *context;
};

struct abort_lookup {
    int64_t producer_id;
    bool is_aborted;
};

static void note_aborted(void *context, int64_t producer_id, int64_t first_offset)
{
    struct abort_lookup *lookup = context;
    (void)first_offset;
    lookup->is_aborted = lookup->is_aborted || producer_id == lookup->producer_id;
}

static enum status read_records(struct intake_reader *reader, struct view batch,
                                const struct batch_header *header)
{
    assert(!batch_has(header, BATCH_CONTROL));
    struct view bytes;
    struct record record;
    if (batch_unpack(batch, header, INT32_MAX, &reader->unpacked, &bytes) != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    reader->read_bytes += bytes.length;
    struct record_iterator records = record_iterator_start(header, bytes);
    enum status status;
    while ((status = record_next(&records, &record)) == STATUS_OK) {
        if (record.offset < reader->offset) {
            continue;
        }
        struct record_delay delay = record_delay_of(&record);
        if (!delay.is_delayed) {
            return STATUS_CORRUPT;
        }
        struct waiting_record waiting = {
            .key = {record_delay_due_ms(&delay, header->max_timestamp), record.offset},
            .compression = (uint8_t)batch_compression(header),
            .body = record.body};
        if (!reader->take(reader->context, &waiting)) {
            return STATUS_LIMIT;
        }
        reader->offset = record.offset + 1;
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : STATUS_CORRUPT;
}

static enum status read_batch(struct intake_reader *reader, struct view batch)
{
    struct batch_header header;
    if (batch_validate(batch, &header) != STATUS_OK || header.base_offset < 0 ||
        header.base_offset > reader->offset || batch_last_offset(&header) < reader->offset) {
        return STATUS_CORRUPT;
    }
    struct abort_lookup lookup = {.producer_id = header.producer_id};
    bool is_marker = batch_has(&header, BATCH_CONTROL);
    enum status status = STATUS_OK;
    if (!is_marker && batch_has(&header, BATCH_TRANSACTIONAL)) {
        status = partition_log_aborted(reader->log, header.base_offset, header.base_offset + 1,
                                       note_aborted, &lookup);
    }
    if (status == STATUS_OK && !is_marker && !lookup.is_aborted) {
        status = read_records(reader, batch, &header);
    } else {
        reader->read_bytes += batch.length;
    }
    reader->offset = status == STATUS_OK ? batch_last_offset(&header) + 1 : reader->offset;
    return status;
}

enum status intake_read(struct partition_log *log, int64_t *offset, size_t max_bytes,
                        bool (*take)(void *context, const struct waiting_record *record),
                        void *context)
{
    assert(*offset >= 0);
    assert(max_bytes > 0);
    struct intake_reader reader = {.log = log, .offset = *offset, .take = take, .context = context};
    int64_t stable_offset = partition_log_last_stable(log);
    struct buffer chunk = {0};
    struct view batches = VIEW_EMPTY;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && reader.offset < stable_offset) {
        struct view batch;
        struct batch_header header;
        if (reader.read_bytes >= max_bytes) {
            status = STATUS_LIMIT;
        } else if (batches.length == 0) {
            status = log_read_chunk(log, reader.offset, CHUNK_BYTES, &chunk);
            batches = buffer_view(&chunk);
        } else {
            status = batch_next(&batches, &batch, &header) == STATUS_OK ? read_batch(&reader, batch)
                                                                        : STATUS_CORRUPT;
        }
    }
    buffer_free(&chunk);
    buffer_free(&reader.unpacked);
    *offset = reader.offset;
    return status == STATUS_OK ? STATUS_NOT_FOUND : status;
}
