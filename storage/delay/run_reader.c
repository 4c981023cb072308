/* A min-heap of runs. A run's `first` is a lower bound until its next record is loaded, so the top
 * is loaded and sifted down until it is exact. */
#include "storage/delay/run_reader.h"

#include <assert.h>

#include "protocol/records.h"
#include "storage/verify/log_repair.h"

enum { CHUNK_BYTES = 32 * 1024 };

enum status log_read_chunk(struct partition_log *log, int64_t offset, size_t max_bytes,
                           struct buffer *chunk)
{
    assert(offset >= 0 && max_bytes > 0);
    struct log_read read;
    chunk->length = 0;
    enum status status = partition_log_read(log, offset, max_bytes, true, &read);
    if (status != STATUS_OK) {
        return status == STATUS_OUT_OF_RANGE ? STATUS_CORRUPT : status;
    }
    status = log_read_copy(log, &read, chunk);
    log_read_release(&read);
    return status == STATUS_OK && chunk->length == 0 ? STATUS_CORRUPT : status;
}

static bool precedes(const struct run_cursor *a, const struct run_cursor *b)
{
    return delay_key_compare(a->run->first, b->run->first) < 0;
}

static void sift_down(struct run_reader *reader)
{
    assert(reader->heap_count <= reader->cursor_count);
    struct run_cursor **heap = reader->heap;
    struct run_cursor *moved = heap[0];
    size_t at = 0;
    for (size_t child = 1; child < reader->heap_count; child = 2 * at + 1) {
        child += child + 1 < reader->heap_count && precedes(heap[child + 1], heap[child]) ? 1 : 0;
        if (!precedes(heap[child], moved)) {
            break;
        }
        heap[at] = heap[child];
        at = child;
    }
    heap[at] = moved;
}

void run_reader_add(struct run_reader *reader, struct schedule_run *run)
{
    assert(run->records > 0 && reader->cursor_count < SCHEDULE_RUNS_MAX);
    struct run_cursor *cursor = &reader->cursors[reader->cursor_count++];
    *cursor = (struct run_cursor){.run = run};
    size_t at = reader->heap_count++;
    for (; at > 0 && precedes(cursor, reader->heap[(at - 1) / 2]); at = (at - 1) / 2) {
        reader->heap[at] = reader->heap[(at - 1) / 2];
    }
    reader->heap[at] = cursor;
}

/* The item at the run's offset, from the chunk if that has it. */
static enum status read_item(struct run_reader *reader, struct run_cursor *cursor,
                             struct schedule_item *item)
{
    int64_t offset = cursor->run->offset;
    struct view batch = VIEW_EMPTY;
    struct batch_header header = {.base_offset = -1};
    enum status status = STATUS_OK;
    while (status == STATUS_OK && header.base_offset < offset) {
        status = batch_next(&cursor->batches, &batch, &header);
    }
    if (status != STATUS_OK) {
        cursor->batches = VIEW_EMPTY;
        status = reader->credit_bytes > 0
                     ? log_read_chunk(reader->log, offset, CHUNK_BYTES, &cursor->chunk)
                     : STATUS_LIMIT;
        if (status != STATUS_OK) {
            return status;
        }
        reader->credit_bytes -= (int64_t)cursor->chunk.length;
        cursor->batches = buffer_view(&cursor->chunk);
        status = batch_next(&cursor->batches, &batch, &header);
    }
    return status == STATUS_OK && header.base_offset == offset ? schedule_item_read(batch, item)
                                                               : STATUS_CORRUPT;
}

/* Skips states and the pages of other runs. */
static enum status load_page(struct run_reader *reader, struct run_cursor *cursor)
{
    assert(cursor->page.length == 0);
    struct schedule_run *run = cursor->run;
    struct schedule_item item;
    for (; run->offset < run->end_offset; run->offset = item.next_offset) {
        enum status status = read_item(reader, cursor, &item);
        if (status != STATUS_OK) {
            return status;
        }
        if (item.run_id == run->id && (uint64_t)run->position < item.content.length) {
            size_t position = (size_t)run->position;
            cursor->page = view_slice(item.content, position, item.content.length - position);
            return STATUS_OK;
        }
        if (item.run_id == run->id || run->position > 0) {
            break;
        }
    }
    return STATUS_CORRUPT;
}

static enum status load_record(struct run_reader *reader, struct run_cursor *cursor)
{
    assert(cursor->record_bytes == 0 && cursor->run->records > 0);
    enum status status = cursor->page.length > 0 ? STATUS_OK : load_page(reader, cursor);
    size_t before = cursor->page.length;
    status = status == STATUS_OK ? waiting_record_take(&cursor->page, &cursor->record) : status;
    if (status != STATUS_OK) {
        return status;
    }
    if (before - cursor->page.length > (uint64_t)cursor->run->bytes) {
        return STATUS_CORRUPT;
    }
    cursor->record_bytes = before - cursor->page.length;
    cursor->run->first = cursor->record.key;
    return STATUS_OK;
}

enum status run_reader_peek(struct run_reader *reader, int64_t until_ms,
                            const struct waiting_record **record)
{
    while (reader->heap_count > 0 && reader->heap[0]->run->first.due_ms <= until_ms) {
        struct run_cursor *top = reader->heap[0];
        if (top->record_bytes > 0) {
            *record = &top->record;
            return STATUS_OK;
        }
        enum status status = load_record(reader, top);
        if (status != STATUS_OK) {
            return status;
        }
        sift_down(reader);
    }
    return STATUS_NOT_FOUND;
}

void run_reader_pop(struct run_reader *reader)
{
    assert(reader->heap_count > 0 && reader->heap[0]->record_bytes > 0);
    struct run_cursor *top = reader->heap[0];
    struct schedule_run *run = top->run;
    run->records--;
    run->bytes -= (int64_t)top->record_bytes;
    run->position = top->page.length > 0 ? run->position + (int64_t)top->record_bytes : 0;
    run->offset += top->page.length > 0 ? 0 : 1;
    top->record_bytes = 0;
    if (run->records == 0) {
        reader->heap[0] = reader->heap[--reader->heap_count];
        sift_down(reader);
    }
}

void run_reader_clear(struct run_reader *reader)
{
    for (size_t i = 0; i < reader->cursor_count; i++) {
        buffer_free(&reader->cursors[i].chunk);
    }
    reader->cursor_count = 0;
    reader->heap_count = 0;
}
