/* The CRC is computed through a window of fixed size, because a corrupt length may be huge. */
#include "storage/verify/batch_check.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "protocol/crc32c.h"
#include "storage/verify/gap_entries.h"

/* The max stays in the CPU's cache between the copy and the CRC. */
enum { MIN_WINDOW_BYTES = 16 * 1024, MAX_WINDOW_BYTES = 128 * 1024 };
enum { CRC_FROM = offsetof(struct batch_layout, attributes) };

struct window {
    const struct batch_check *check;
    uint8_t *memory;
    uint8_t *bytes; /* in it, aligned */
    size_t alignment;
    uint64_t read_bytes;
    size_t capacity;
    size_t length;
    uint64_t position;
    enum status failure; /* of a read; such bytes count as invalid until the caller looks here */
};

static struct window window_new(const struct batch_check *check, uint64_t expected_bytes)
{
    size_t capacity = expected_bytes < MIN_WINDOW_BYTES ? MIN_WINDOW_BYTES : MAX_WINDOW_BYTES;
    size_t alignment = check->is_direct ? FILE_ALIGNMENT : 1;
    uint8_t *memory = memory_new(capacity + alignment - 1);
    return (struct window){.check = check,
                           .memory = memory,
                           .bytes =
                               memory + (alignment - (uintptr_t)memory % alignment) % alignment,
                           .alignment = alignment,
                           .capacity = capacity};
}

static void load(struct window *window, uint64_t position)
{
    assert(position < window->check->end && window->capacity % window->alignment == 0);
    window->position = position - position % window->alignment;
    uint64_t rest = window->check->end - window->position;
    size_t wanted = rest < window->capacity ? (size_t)rest : window->capacity;
    size_t padded = (wanted + window->alignment - 1) / window->alignment * window->alignment;
    size_t got = 0;
    window->failure = file_read(window->check->file, window->position, window->bytes, padded, &got);
    window->length = got < wanted ? got : wanted;
    window->read_bytes += got;
}

/* The bytes from `position` on: at least `min_bytes`, or none if the file ends before. */
static struct view bytes_at(struct window *window, uint64_t position, size_t min_bytes)
{
    assert(min_bytes > 0 && min_bytes <= window->capacity);
    uint64_t end = window->check->end;
    if (position + min_bytes > end || window->failure != STATUS_OK) {
        return VIEW_EMPTY;
    }
    if (position < window->position || position + min_bytes > window->position + window->length) {
        load(window, position);
        if (window->failure != STATUS_OK ||
            position + min_bytes > window->position + window->length) {
            return VIEW_EMPTY;
        }
    }
    size_t skipped = (size_t)(position - window->position);
    return (struct view){window->bytes + skipped, window->length - skipped};
}

static bool read_header(struct window *window, uint64_t position, struct batch_header *header)
{
    return batch_read_header(bytes_at(window, position, BATCH_HEADER_BYTES), header) == STATUS_OK &&
           batch_size_bytes(header) <= window->check->end - position;
}

static bool has_crc(struct window *window, uint64_t position, uint64_t end, uint32_t expected)
{
    assert(position + BATCH_HEADER_BYTES <= end && end <= window->check->end);
    uint32_t crc = 0;
    for (position += CRC_FROM; position < end;) {
        struct view bytes = bytes_at(window, position, 1);
        if (bytes.length == 0) {
            return false;
        }
        bytes.length = end - position < bytes.length ? (size_t)(end - position) : bytes.length;
        crc = crc32c_extend(crc, bytes);
        position += bytes.length;
    }
    return crc == expected;
}

bool batch_has_epoch(const struct log_epochs *epochs, const struct batch_header *header)
{
    size_t low = 0;
    size_t high = epochs->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        bool has_started = epochs->entries[middle].start_offset <= header->base_offset;
        low = has_started ? middle + 1 : low;
        high = has_started ? high : middle;
    }
    return low == 0 || epochs->entries[low - 1].epoch == header->leader_epoch;
}

/* After a gap, only the next batch can tell that a base offset is too high. */
static bool overlaps_next(struct window *window, uint64_t next_position,
                          const struct batch_header *header)
{
    assert(window->check->has_gaps && next_position <= window->check->end);
    struct batch_header next;
    bool is_last = batch_last_offset(header) + 1 == window->check->end_offset;
    return !(is_last && window->check->has_tail) && read_header(window, next_position, &next) &&
           next.base_offset <= batch_last_offset(header);
}

/* Null for a valid batch, else the reason. `*next` is where the next valid one may start. */
static const char *find_fault(struct window *window, struct batch_header *header, uint64_t *next)
{
    assert(window->check->position < window->check->end);
    const struct batch_check *check = window->check;
    *next = check->position;
    if (!read_header(window, check->position, header)) {
        return "a batch has an invalid header or is incomplete";
    }
    *next += batch_size_bytes(header);
    if (!has_crc(window, check->position, *next, header->crc)) {
        return "a batch fails its CRC";
    }
    bool has_gap = header->base_offset > check->offset;
    if (header->base_offset < check->offset || (has_gap && !check->has_gaps) ||
        batch_last_offset(header) >= check->end_offset) {
        return "a batch has the wrong base offset";
    }
    struct batch_header second;
    if (has_gap && overlaps_next(window, *next, header) && read_header(window, *next, &second)) {
        *next += batch_size_bytes(&second); /* either of the two may be wrong */
        return "the offsets of two batches overlap";
    }
    return batch_has_epoch(&check->epochs, header) ? NULL : "a batch has the wrong leader epoch";
}

/* Whether valid batches go on here. No predecessor confirms the base offset, so the successor must.
 * That also rejects a batch that is the value of a record. */
static bool resumes_at(struct window *window, uint64_t position, int64_t *offset)
{
    assert(position > window->check->position);
    const struct batch_check *check = window->check;
    struct batch_header header;
    struct batch_header next;
    if (!read_header(window, position, &header) || header.base_offset <= check->offset ||
        header.base_offset > check->end_offset) {
        return false;
    }
    uint64_t end = position + batch_size_bytes(&header);
    int64_t next_offset = batch_last_offset(&header) + 1;
    bool is_confirmed = next_offset == check->end_offset ||
                        (check->has_tail && header.base_offset == check->end_offset) ||
                        (check->has_gaps && end == check->end);
    if (!is_confirmed && read_header(window, end, &next)) {
        is_confirmed =
            check->has_gaps ? next.base_offset >= next_offset : next.base_offset == next_offset;
    }
    *offset = header.base_offset;
    return is_confirmed && has_crc(window, position, end, header.crc);
}

static void find_extent(struct window *window, uint64_t next, struct log_corruption *found)
{
    assert(next >= window->check->position && next <= window->check->end);
    const struct batch_check *check = window->check;
    uint64_t at = next;
    int64_t offset = check->end_offset;
    if (at == check->position || (at < check->end && !resumes_at(window, at, &offset))) {
        for (at = check->position + BATCH_HEADER_BYTES; at < check->end; at++) {
            struct view bytes = bytes_at(window, at, BATCH_HEADER_BYTES);
            if (bytes.length == 0) {
                at = check->end;
                break;
            }
            if (bytes.data[offsetof(struct batch_layout, magic)] == BATCH_MAGIC &&
                resumes_at(window, at, &offset)) {
                break;
            }
        }
    }
    found->length_bytes = (at < check->end ? at : check->end) - check->position;
    found->next_offset = at < check->end ? offset : check->end_offset;
}

enum status batch_check_run(struct batch_check *check, uint64_t stop, struct log_corruption *found)
{
    assert(check->position <= check->end);
    stop = stop < check->end ? stop : check->end;
    struct window window = window_new(check, stop > check->position ? stop - check->position : 0);
    const char *fault = NULL;
    uint64_t next = 0;
    int64_t paired = -1;
    struct gap_reader pairs = {.path = check->index_path, .segment = check->segment};
    while (fault == NULL && check->position < stop &&
           !(check->has_tail && check->offset >= check->end_offset)) {
        struct batch_header header;
        fault = find_fault(&window, &header, &next);
        paired = fault == NULL ? gap_reader_find(&pairs, check->position, &header) : -1;
        check->has_pair = paired >= 0;
        if (pairs.failure != STATUS_OK) {
            window.failure = pairs.failure;
            break;
        }
        if (check->has_pair && paired != header.base_offset) {
            fault = "a batch's base offset differs from the offset index";
        }
        if (fault == NULL && check->each != NULL) {
            check->each(check->context, check->position, &header);
        }
        check->offset = fault == NULL ? batch_last_offset(&header) + 1 : check->offset;
        check->position = fault == NULL ? next : check->position;
    }
    if (fault == NULL && check->position == check->end && check->offset < check->end_offset &&
        !check->has_gaps) {
        fault = "batches are missing at the end of the segment";
        next = check->position;
    }
    if (fault != NULL) {
        *found = (struct log_corruption){.segment = check->segment,
                                         .position = check->position,
                                         .offset = check->offset,
                                         .reason = fault};
        find_extent(&window, next, found);
        /* A check that starts at the batch has taken its offset from the corrupt header. */
        found->offset = paired >= 0 && paired < found->offset ? paired : found->offset;
    }
    gap_reader_close(&pairs);
    check->read_bytes += window.read_bytes;
    free(window.memory);
    return window.failure != STATUS_OK ? window.failure
           : fault == NULL             ? STATUS_OK
                                       : STATUS_CORRUPT;
}

enum status batch_check_last(const struct batch_check *check)
{
    assert(check->position <= check->end);
    struct window window = window_new(check, check->end - check->position);
    struct view header = bytes_at(&window, check->position, BATCH_HEADER_BYTES);
    bool is_last = false;
    if (header.length > 0) {
        uint64_t length = load_be32(header.data + offsetof(struct batch_layout, batch_length));
        uint32_t crc = load_be32(header.data + offsetof(struct batch_layout, crc));
        is_last = check->position + BATCH_PREFIX_BYTES + length == check->end ||
                  has_crc(&window, check->position, check->end, crc);
    }
    free(window.memory);
    return window.failure != STATUS_OK ? window.failure : is_last ? STATUS_OK : STATUS_CORRUPT;
}
