/* Walks the batch headers of a read, in memory or in a file range. */
#include "broker/replica/read/batches.h"

#include <assert.h>
#include <string.h>

#include "messages/fetch.h"
#include "protocol/records.h"

enum { WINDOW_BYTES = 4096 };

/* A producer's next marker ends its aborted transaction, so the marker's type need not be read. */
static bool is_hidden(const struct batch_header *header, struct buffer *aborted)
{
    struct fetch_response_aborted_transaction *list = (void *)aborted->data;
    size_t count = batch_has(header, BATCH_TRANSACTIONAL) ? aborted->length / sizeof *list : 0;
    bool is_marker = batch_has(header, BATCH_CONTROL);
    for (size_t i = 0; i < count; i++) {
        if (list[i].producer_id == header->producer_id &&
            list[i].first_offset <= batch_last_offset(header)) {
            list[i].first_offset = is_marker ? INT64_MAX : list[i].first_offset;
            return true;
        }
    }
    return is_marker || header->record_count == 0;
}

/* A piece of a file range, so that small batches do not cost a system call each. */
struct window {
    uint8_t bytes[WINDOW_BYTES];
    size_t from;
    size_t length;
};

static enum status read_header(const struct log_part *part, size_t at, struct window *window,
                               struct batch_header *header)
{
    assert(at < part->length_bytes);
    struct view bytes;
    if (part->slice.block != NULL) {
        bytes = view_slice(slice_view(part->slice), at, part->length_bytes - at);
    } else {
        if (at + BATCH_HEADER_BYTES > window->from + window->length) {
            size_t left = part->length_bytes - at;
            window->from = at;
            enum status status =
                file_read(part->file, part->position + at, window->bytes,
                          left < WINDOW_BYTES ? left : WINDOW_BYTES, &window->length);
            if (status != STATUS_OK) {
                return status;
            }
        }
        size_t skipped = at - window->from;
        bytes = (struct view){window->bytes + skipped, window->length - skipped};
    }
    return batch_read_header(bytes, header) == STATUS_OK ? STATUS_OK : STATUS_CORRUPT;
}

enum status read_batches_list(const struct read_request *request, struct read_result *result)
{
    size_t position = 0;
    for (size_t i = 0; i < result->batches.part_count; i++) {
        const struct log_part *part = &result->batches.parts[i];
        struct window window;
        window.from = 0;
        window.length = 0;
        for (size_t at = 0; at < part->length_bytes;) {
            struct batch_header header;
            enum status status = read_header(part, at, &window, &header);
            if (status != STATUS_OK) {
                return status;
            }
            if (batch_size_bytes(&header) > part->length_bytes - at) {
                return STATUS_CORRUPT;
            }
            at += batch_size_bytes(&header);
            const struct read_batch batch = {header.base_offset, batch_last_offset(&header),
                                             position + at, is_hidden(&header, &result->aborted),
                                             &header};
            request->each(request->context, &batch);
        }
        position += part->length_bytes;
    }
    return STATUS_OK;
}

void read_batches_drop_hidden(struct read_copy *copy, struct buffer *aborted)
{
    struct view rest = buffer_view(&copy->batches);
    struct view batch;
    struct batch_header header;
    size_t kept = 0;
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        copy->next_offset = batch_last_offset(&header) + 1;
        if (!is_hidden(&header, aborted)) {
            memmove(copy->batches.data + kept, batch.data, batch.length);
            kept += batch.length;
        }
    }
    copy->batches.length = kept;
}
