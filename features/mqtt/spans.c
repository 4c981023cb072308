/* Coarsening joins pairs in the older half, so the precision falls with the age. */
#include "features/mqtt/spans.h"

#include <assert.h>
#include <string.h>

#include "base/memory.h"

static void resize(struct spans *spans, uint32_t capacity)
{
    assert(capacity >= spans->count);
    spans->items = memory_resize(spans->items, capacity, sizeof *spans->items);
    spans->capacity = capacity;
}

/* Moves the spans from index `from` on to index `to`. */
static void shift(struct spans *spans, uint32_t from, uint32_t to)
{
    if (from != to) {
        memmove(spans->items + to, spans->items + from,
                (spans->count - from) * sizeof *spans->items);
        spans->count += to - from;
    }
}

uint32_t spans_find(const struct spans *spans, int64_t offset)
{
    uint32_t high = spans->count;
    uint32_t low = high > 0 && spans->items[high - 1].from <= offset ? high - 1 : 0;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (spans->items[middle].to <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void spans_coarsen(struct spans *spans, uint32_t limit)
{
    assert(limit >= SPANS_MIN_LIMIT);
    while (spans->count >= limit) {
        uint32_t pairs = spans->count / 4;
        for (size_t i = 0; i < pairs; i++) {
            spans->items[i] = (struct span){spans->items[2 * i].from, spans->items[2 * i + 1].to};
        }
        shift(spans, 2 * pairs, pairs);
    }
    if (spans->capacity > limit) {
        resize(spans, limit);
    }
}

void spans_add(struct spans *spans, struct span span, uint32_t limit)
{
    assert(span.from >= 0 && span.from < span.to);
    spans_coarsen(spans, limit);
    uint32_t first = spans_find(spans, span.from - 1);
    uint32_t end = first;
    for (; end < spans->count && spans->items[end].from <= span.to; end++) {
        span.from = spans->items[end].from < span.from ? spans->items[end].from : span.from;
        span.to = spans->items[end].to > span.to ? spans->items[end].to : span.to;
    }
    if (end == first && spans->count == spans->capacity) {
        resize(spans, spans->capacity > 0 ? 2 * spans->capacity : 1);
    }
    shift(spans, end, first + 1);
    spans->items[first] = span;
}

void spans_drop_below(struct spans *spans, int64_t offset)
{
    shift(spans, spans_find(spans, offset), 0);
}

void spans_free(struct spans *spans)
{
    memory_free(spans->items);
    *spans = (struct spans){0};
}
