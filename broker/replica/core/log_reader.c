/* Batches out of memory or files, unpacked and handed over record by record. Reads block, a bounded
 * piece at a time. */
#include "broker/replica/log_reader.h"

#include <assert.h>

#include "storage/verify/log_repair.h"

void log_reader_start(struct log_reader *reader, struct partition_log *log,
                      void (*each)(void *context, const struct batch_header *header,
                                   const struct record *record),
                      void *context)
{
    assert(each != NULL);
    *reader = (struct log_reader){
        .log = log, .offset = partition_log_start(log), .each = each, .context = context};
}

enum status log_reader_batch(struct log_reader *reader, struct view batch)
{
    struct batch_header header;
    enum status status = batch_read_header(batch, &header);
    if (status != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    if (batch_has(&header, BATCH_CONTROL) && !reader->reads_control) {
        return STATUS_OK;
    }
    struct record record;
    record_cursor_start(&reader->cursor, batch, &header);
    while ((status = record_cursor_next(&reader->cursor, NULL, &record)) == STATUS_OK) {
        if (record.offset >= reader->offset) {
            reader->each(reader->context, &header, &record);
        }
    }
    return status == STATUS_NOT_FOUND ? STATUS_OK : STATUS_CORRUPT;
}

static enum status take_batches(struct log_reader *reader, struct view bytes)
{
    struct view batch;
    struct batch_header header;
    enum status status;
    while ((status = batch_next(&bytes, &batch, &header)) == STATUS_OK) {
        status = log_reader_batch(reader, batch);
        if (status != STATUS_OK) {
            return status;
        }
        reader->offset = batch_last_offset(&header) + 1;
    }
    return status == STATUS_NOT_FOUND || status == STATUS_TRUNCATED ? STATUS_OK : STATUS_CORRUPT;
}

enum status log_reader_step(struct log_reader *reader, size_t bytes)
{
    if (reader->offset >= partition_log_end(reader->log)) {
        log_pin_release(&reader->pin);
        return STATUS_NOT_FOUND;
    }
    assert(bytes > 0);
    log_pin_take(&reader->pin, reader->log);
    struct log_read read;
    int64_t before = reader->offset;
    enum status status = partition_log_read(reader->log, reader->offset, bytes, true, &read);
    if (status != STATUS_OK) {
        return status == STATUS_OUT_OF_RANGE ? STATUS_CORRUPT : status;
    }
    reader->bytes.length = 0;
    status = log_read_copy(reader->log, &read, &reader->bytes);
    log_read_release(&read);
    status = status == STATUS_OK ? take_batches(reader, buffer_view(&reader->bytes)) : status;
    if (status == STATUS_OK && reader->offset == before) {
        return STATUS_CORRUPT; /* bytes below the end that hold no batch */
    }
    return status;
}

void log_reader_free(struct log_reader *reader)
{
    log_pin_release(&reader->pin);
    buffer_free(&reader->bytes);
    record_cursor_free(&reader->cursor);
}
