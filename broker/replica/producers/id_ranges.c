/* A sorted array of id ranges that neither overlap nor touch. The encoding is a version byte, and
 * two varints for each range: its distance from the previous one, and its length. */
#include "broker/replica/producers/id_ranges.h"

#include <string.h>

#include "base/memory.h"
#include "base/sorted.h"
#include "protocol/varint.h"

enum { ENCODING_VERSION = 1 };

struct id_range {
    int64_t first;
    int64_t end;
};

/* The index of the first range whose end is at or above the id. */
static size_t lower_bound(const struct id_ranges *set, int64_t id)
{
    return LOWER_BOUND(i, set->count, set->items[i].end < id);
}

bool id_ranges_has(const struct id_ranges *set, int64_t id)
{
    size_t at = lower_bound(set, id);
    return at < set->count && set->items[at].first <= id && id < set->items[at].end;
}

void id_ranges_add(struct id_ranges *set, int64_t first, int64_t end)
{
    if (first >= end) {
        return;
    }
    size_t at = lower_bound(set, first);
    size_t after = at;
    for (; after < set->count && set->items[after].first <= end; after++) {
        first = set->items[after].first < first ? set->items[after].first : first;
        end = set->items[after].end > end ? set->items[after].end : end;
    }
    if (after == at) {
        set->items = memory_resize(set->items, set->count + 1, sizeof *set->items);
    }
    memmove(set->items + at + 1, set->items + after, (set->count - after) * sizeof *set->items);
    set->items[at] = (struct id_range){first, end};
    set->count = set->count + 1 - (after - at);
}

static bool share_block(struct id_range lower, struct id_range upper, int64_t block_size)
{
    return (lower.end - 1) / block_size == upper.first / block_size;
}

void id_ranges_shrink(struct id_ranges *set, size_t max_count, int64_t block_size)
{
    if (set->count <= max_count) {
        return;
    }
    size_t block_ends = 0;
    for (size_t i = 1; i < set->count; i++) {
        block_ends += share_block(set->items[i - 1], set->items[i], block_size) ? 0 : 1;
    }
    size_t excess = set->count - max_count;
    size_t last = 0;
    for (size_t i = 1; i < set->count; i++) {
        bool is_block_end = !share_block(set->items[last], set->items[i], block_size);
        if (excess == 0 || (is_block_end && block_ends <= max_count * 3 / 4)) {
            set->items[++last] = set->items[i];
        } else {
            set->items[last].end = set->items[i].end;
            excess--;
        }
        block_ends -= is_block_end ? 1 : 0;
    }
    set->count = last + 1;
}

void id_ranges_encode(const struct id_ranges *set, struct buffer *out)
{
    int64_t previous = 0;
    *buffer_extend(out, 1) = ENCODING_VERSION;
    for (size_t i = 0; i < set->count; i++) {
        uint8_t bytes[2 * VARINT64_LIMIT_BYTES];
        size_t length = varint_store(bytes, set->items[i].first - previous);
        length += varint_store(bytes + length, set->items[i].end - set->items[i].first);
        buffer_append(out, bytes, length);
        previous = set->items[i].end;
    }
}

/* Replaces `range` with the one after it. */
static bool take_range(struct view *bytes, struct id_range *range)
{
    int64_t distance;
    int64_t length;
    return varint_take_64(bytes, &distance) == STATUS_OK && distance >= 0 &&
           varint_take_64(bytes, &length) == STATUS_OK && length > 0 &&
           !__builtin_add_overflow(range->end, distance, &range->first) &&
           !__builtin_add_overflow(range->first, length, &range->end);
}

/* Merges in ascending order, so that no insertion moves other ranges. */
bool id_ranges_add_encoded(struct id_ranges *set, struct view bytes)
{
    if (bytes.length == 0 || bytes.data[0] != ENCODING_VERSION) {
        return false;
    }
    struct id_ranges merged = {0};
    struct id_range range = {0};
    size_t at = 0;
    bytes = view_slice(bytes, 1, bytes.length - 1);
    while (bytes.length > 0) {
        if (!take_range(&bytes, &range)) {
            id_ranges_free(&merged);
            return false;
        }
        for (; at < set->count && set->items[at].first < range.first; at++) {
            id_ranges_add(&merged, set->items[at].first, set->items[at].end);
        }
        id_ranges_add(&merged, range.first, range.end);
    }
    for (; at < set->count; at++) {
        id_ranges_add(&merged, set->items[at].first, set->items[at].end);
    }
    id_ranges_free(set);
    *set = merged;
    return true;
}

void id_ranges_free(struct id_ranges *set)
{
    memory_free(set->items);
    *set = (struct id_ranges){0};
}
