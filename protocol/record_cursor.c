/* The iterator parses a window of uncompressed bytes. When the window ends inside a record, the
 * rest moves to the front of the buffer and the decompressor extends it. */
#include "protocol/record_cursor.h"

#include <assert.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"
#include "protocol/varint.h"

enum {
    STEP_MIN_BYTES = 4 * 1024, /* the steps double, so that a small batch takes a small buffer */
    STEP_MAX_BYTES = 64 * 1024,
    LARGE_WINDOW_BYTES = 4 * 1024 * 1024,
    STEP_COST = 64, /* besides its bytes, so that empty blocks are not free */
};

static bool is_compressed(const struct batch_header *header)
{
    return batch_compression(header) != COMPRESSION_NONE && header->record_count > 0;
}

void record_cursor_start(struct record_cursor *cursor, struct view batch,
                         const struct batch_header *header)
{
    assert(batch.length == batch_size_bytes(header));
    struct view body = view_slice(batch, BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES);
    cursor->iterator = record_iterator_start(header, is_compressed(header) ? VIEW_EMPTY : body);
    cursor->total_bytes = 0;
    cursor->plain.length = 0;
    cursor->unread_bytes = 0;
    cursor->input = is_compressed(header)
                        ? decompressor_start(&cursor->decompressor, batch_compression(header), body)
                        : STATUS_NOT_FOUND;
}

void record_cursor_move(struct record_cursor *cursor, struct view batch)
{
    const struct batch_header *header = &cursor->iterator.header;
    struct view *input = &cursor->decompressor.input;
    assert(is_compressed(header) && batch.length == batch_size_bytes(header));
    *input = view_slice(batch, batch.length - input->length, input->length);
}

/* A full buffer with the start of a large record grows to just that record's size. Doubling would
 * end at up to twice as much, and copy it once more. */
static void reserve_record(struct record_cursor *cursor)
{
    struct buffer *plain = &cursor->plain;
    struct view rest = buffer_view(plain);
    int32_t size = 0;
    if (plain->length >= LARGE_WINDOW_BYTES && plain->capacity - plain->length < STEP_MAX_BYTES &&
        cursor->unread_bytes == 0 && varint_take_32(&rest, &size) == STATUS_OK &&
        (size_t)size > rest.length && (size_t)size <= cursor->max_record_bytes) {
        plain->capacity = plain->length - rest.length + (size_t)size + STEP_MAX_BYTES;
        plain->data = memory_resize(plain->data, plain->capacity, 1);
    }
}

/* Appends one read of the decompressor to the window. */
static enum status extend(struct record_cursor *cursor, int64_t *credit)
{
    struct buffer *plain = &cursor->plain;
    struct view *window = &cursor->iterator.left;
    if (cursor->input != STATUS_OK && cursor->input != STATUS_LIMIT) {
        return STATUS_CORRUPT;
    }
    if (credit != NULL && *credit <= 0) {
        return STATUS_BUSY;
    }
    if (window->length < plain->length) {
        memmove(plain->data, window->data, window->length);
        plain->length = window->length;
    }
    reserve_record(cursor);
    size_t step = max_u64(plain->capacity / 2, cursor->total_bytes);
    step = credit != NULL ? min_u64(step, (uint64_t)*credit) : step;
    step = min_u64(STEP_MIN_BYTES + step, STEP_MAX_BYTES);
    size_t made = 0;
    cursor->input =
        decompressor_read(&cursor->decompressor, buffer_extend(plain, step), step, &made);
    plain->length -= step - made;
    *window = buffer_view(plain);
    cursor->total_bytes += made;
    if (credit != NULL) {
        *credit -= (int64_t)made + STEP_COST;
    }
    return cursor->input == STATUS_LIMIT ? STATUS_UNSUPPORTED : STATUS_OK;
}

/* The record at the front of the window. STATUS_TRUNCATED: the window ends too early. */
static enum status parse(struct record_cursor *cursor, struct record *record)
{
    struct record_iterator *iterator = &cursor->iterator;
    const struct view window = iterator->left;
    if (iterator->left_count == 0) {
        return window.length > 0                   ? STATUS_INVALID
               : cursor->input == STATUS_NOT_FOUND ? STATUS_NOT_FOUND
                                                   : STATUS_TRUNCATED;
    }
    struct view rest = window;
    int32_t size = 0;
    enum status status = varint_take_32(&rest, &size);
    if (status != STATUS_OK || size < 0) {
        return status != STATUS_OK ? status : STATUS_INVALID;
    }
    size_t encoded_bytes = window.length - rest.length + (size_t)size;
    if (cursor->max_record_bytes > 0 && (size_t)size > cursor->max_record_bytes &&
        is_compressed(&iterator->header)) {
        *record = (struct record){0};
        status = record_take_deltas(&iterator->header, &rest, record);
        if (status == STATUS_OK) {
            iterator->left_count--;
            cursor->encoded = VIEW_NULL;
            cursor->large_bytes = encoded_bytes;
            cursor->unread_bytes = encoded_bytes;
        }
        return status == STATUS_OK ? STATUS_LIMIT : status;
    }
    if (encoded_bytes > window.length) {
        return STATUS_TRUNCATED;
    }
    cursor->encoded = (struct view){window.data, encoded_bytes};
    return record_next(iterator, record);
}

static __attribute__((noinline)) enum status read_record(struct record_cursor *cursor,
                                                         int64_t *credit, struct record *record)
{
    for (;;) {
        if (cursor->unread_bytes > 0) {
            record_cursor_consume(cursor,
                                  min_u64(cursor->unread_bytes, cursor->iterator.left.length));
        }
        enum status status = cursor->unread_bytes > 0 ? STATUS_TRUNCATED : parse(cursor, record);
        if (status != STATUS_TRUNCATED) {
            return status == STATUS_INVALID ? STATUS_CORRUPT : status;
        }
        status = extend(cursor, credit);
        if (status != STATUS_OK) {
            return status;
        }
    }
}

/* Most records lie whole in a window that is smaller than the limit. */
enum status record_cursor_next(struct record_cursor *cursor, int64_t *credit, struct record *record)
{
    struct record_iterator *iterator = &cursor->iterator;
    const struct view window = iterator->left;
    if (cursor->unread_bytes > 0 || iterator->left_count == 0 ||
        (cursor->max_record_bytes > 0 && window.length > cursor->max_record_bytes &&
         is_compressed(&iterator->header))) {
        return read_record(cursor, credit, record);
    }
    enum status status = record_next(iterator, record);
    if (status == STATUS_TRUNCATED) {
        iterator->left = window;
        return read_record(cursor, credit, record);
    }
    cursor->encoded = (struct view){window.data, window.length - iterator->left.length};
    return status == STATUS_OK ? status : STATUS_CORRUPT;
}

void record_cursor_repeat(struct record_cursor *cursor)
{
    assert(cursor->unread_bytes > 0 && cursor->unread_bytes == cursor->large_bytes);
    cursor->unread_bytes = 0;
    cursor->iterator.left_count++;
}

enum status record_cursor_peek(struct record_cursor *cursor, struct view *bytes)
{
    const struct view *window = &cursor->iterator.left;
    enum status status = cursor->unread_bytes > 0 ? STATUS_OK : STATUS_NOT_FOUND;
    while (status == STATUS_OK &&
           window->length < min_u64(cursor->unread_bytes, RECORD_HEAD_MAX_BYTES)) {
        status = extend(cursor, NULL);
    }
    *bytes = view_slice(*window, 0, min_u64(cursor->unread_bytes, window->length));
    return status;
}

void record_cursor_consume(struct record_cursor *cursor, size_t bytes)
{
    struct view *window = &cursor->iterator.left;
    assert(bytes <= cursor->unread_bytes);
    *window = view_slice(*window, bytes, window->length - bytes);
    cursor->unread_bytes -= bytes;
}

void record_cursor_free(struct record_cursor *cursor)
{
    decompressor_free(&cursor->decompressor);
    buffer_free(&cursor->plain);
    *cursor = (struct record_cursor){0};
}
