/* A layout is built like a frame, so its first piece follows the room of a frame header. */
#include "storage/journal/journal_layout.h"

#include <assert.h>
#include <string.h>

#include "base/memory.h"

enum {
    LEAD_BYTES = sizeof(struct journal_frame_header),
    HEADER_BYTES = sizeof(struct journal_piece_header),
    SMALL_FRAME_BYTES = 128 * 1024,
    MAX_BYTES = JOURNAL_FRAME_MAX / 2,
    MAX_PADDING_BYTES = 3 * JOURNAL_SECTOR /* around a payload that is not copied */
};

struct journal_layout {
    uint8_t *bytes;    /* aligned to a sector */
    size_t length;     /* of all parts; each but the last has whole sectors */
    uint32_t *headers; /* their positions in `bytes` */
    size_t piece_count;
    int part_count;
    struct iovec parts[];
};

/* One allocation. Null if the operation is so large that it is better split between frames. */
static struct journal_layout *layout_new(const struct journal_op *op)
{
    size_t bytes = LEAD_BYTES;
    size_t parts = 1;
    for (size_t i = 0; i < op->record_count; i++) {
        const struct slice *payload = &op->records[i].payload;
        bool may_lie_apart = payload->length >= JOURNAL_APART_BYTES && payload->block->has_pages;
        bytes += HEADER_BYTES + journal_piece_padded(payload->length);
        bytes += may_lie_apart ? MAX_PADDING_BYTES : 0;
        parts += may_lie_apart ? 2 : 0;
    }
    if (bytes > MAX_BYTES) {
        return NULL;
    }
    struct journal_layout *layout =
        memory_new(sizeof *layout + parts * sizeof(struct iovec) +
                   op->record_count * sizeof(uint32_t) + JOURNAL_SECTOR + bytes);
    layout->piece_count = op->record_count;
    layout->headers = (void *)(layout->parts + parts);
    layout->bytes = (void *)(layout->headers + op->record_count);
    layout->bytes += -(uintptr_t)layout->bytes % JOURNAL_SECTOR;
    return layout;
}

void journal_op_lay_out(struct journal_op *op)
{
    assert(op->layout == NULL && op->record_count > 0);
    struct journal_layout *layout = layout_new(op);
    struct journal_frame frame;
    if (layout == NULL) {
        return;
    }
    frame.bytes = layout->bytes;
    frame.takes_apart = true;
    journal_frame_begin(&frame, 0, JOURNAL_FRAME_MAX);
    for (size_t i = 0; i < op->record_count; i++) {
        layout->headers[i] = (uint32_t)frame.filled;
        size_t packed = journal_frame_add(&frame, &op->records[i], 0);
        assert(packed == op->records[i].payload.length);
    }
    journal_frame_end_part(&frame);
    assert(frame.parts[0].iov_base == layout->bytes);
    assert((void *)(layout->parts + frame.part_count) <= (void *)layout->headers);
    memcpy(layout->parts, frame.parts, (size_t)frame.part_count * sizeof frame.parts[0]);
    layout->part_count = frame.part_count;
    layout->length = frame.length;
    op->layout = layout;
}

static void copy(struct journal_frame *frame, struct iovec part, size_t from)
{
    assert(from <= part.iov_len);
    memcpy(frame->bytes + frame->filled, (const uint8_t *)part.iov_base + from,
           part.iov_len - from);
    frame->filled += part.iov_len - from;
    frame->length += part.iov_len - from;
}

/* The first piece's header moves to the frame's buffer, and skips the padding up to the layout. */
static void add_in_place(struct journal_layout *layout, struct journal_frame *frame)
{
    size_t head_bytes = journal_sector_up(frame->length + HEADER_BYTES) - frame->length;
    uint8_t *head = memset(frame->bytes + frame->filled, 0, head_bytes);
    assert(frame->filled % JOURNAL_SECTOR == frame->length % JOURNAL_SECTOR);
    memcpy(head, layout->bytes + LEAD_BYTES, HEADER_BYTES);
    memset(layout->bytes, 0, LEAD_BYTES + HEADER_BYTES);
    journal_piece_stamp(head, frame->sequence, head_bytes + LEAD_BYTES);
    frame->filled += head_bytes;
    frame->length += head_bytes;
    journal_frame_end_part(frame);
    for (int i = 0; i < layout->part_count; i++) {
        struct iovec part = layout->parts[i];
        size_t sectors = part.iov_len - part.iov_len % JOURNAL_SECTOR;
        assert(sectors == part.iov_len || i + 1 == layout->part_count);
        if (sectors > 0) {
            frame->parts[frame->part_count++] = (struct iovec){part.iov_base, sectors};
            frame->length += sectors;
        }
        copy(frame, part, sectors);
    }
}

bool journal_layout_add(struct journal_layout *layout, struct journal_frame *frame)
{
    size_t in_place_end = journal_sector_up(frame->length + HEADER_BYTES) + layout->length;
    size_t copy_end = frame->length + layout->length - LEAD_BYTES;
    /* A batch of the default size nearly fills its pages, so the padding would add one. */
    bool adds_page = copy_end < SMALL_FRAME_BYTES && in_place_end > journal_page_align(copy_end);
    bool is_in_place = frame->takes_apart && layout->length >= JOURNAL_APART_BYTES && !adds_page &&
                       frame->part_count + layout->part_count + 2 <= JOURNAL_FRAME_PARTS;
    size_t end = is_in_place ? in_place_end : copy_end;
    if (end > frame->limit) {
        return false;
    }
    for (size_t i = 0; i < layout->piece_count; i++) {
        journal_piece_stamp(layout->bytes + layout->headers[i], frame->sequence, 0);
    }
    if (is_in_place) {
        add_in_place(layout, frame);
    }
    for (int i = 0; i < layout->part_count && !is_in_place; i++) {
        copy(frame, layout->parts[i], i == 0 ? LEAD_BYTES : 0);
    }
    frame->piece_count += (uint32_t)layout->piece_count;
    assert(frame->length == end);
    return true;
}
