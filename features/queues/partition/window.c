/* The free offsets are derived from the entries after each write and each scan, so there is no
 * table of keys to keep consistent. */
#include "features/queues/partition/window.h"

#include <stdlib.h>

#include "base/memory.h"
#include "base/min_max.h"

/* The index of the first element whose leading int64_t is at least `offset`. */
static size_t lower_bound(const struct buffer *elements, size_t size, int64_t offset)
{
    size_t low = 0;
    for (size_t high = elements->length / size; low < high;) {
        size_t middle = (low + high) / 2;
        if (*(const int64_t *)(const void *)(elements->data + middle * size) < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void share_window_complete(struct share_window *window, struct share_span span, uint64_t version)
{
    struct share_entry *entries = (void *)window->entries.data;
    for (size_t i = lower_bound(&window->entries, sizeof *entries, span.first);
         i < share_window_count(window) && entries[i].offset <= span.last; i++) {
        entries[i].is_complete = true;
        entries[i].version = version;
    }
    if (span.last >= window->end) {
        window->fence = version;
    }
}

/* The oldest entry of each key so far, by open addressing. */
struct heads {
    struct share_entry **slots;
    size_t mask;
    struct share_entry *barrier; /* all further keys wait for it */
};

/* The entry that this one waits for, or else itself. */
static struct share_entry *head_of(const struct share_window *window, struct heads *heads,
                                   struct share_entry *entry)
{
    if (window->order == SHARE_ORDER_PARTITION || entry->hash == SHARE_UNKNOWN_KEY) {
        heads->barrier = (void *)window->entries.data;
    } else if (entry->hash == SHARE_NO_KEY) {
        return entry;
    }
    if (heads->barrier != NULL) {
        return heads->barrier;
    }
    size_t at = entry->hash & heads->mask;
    for (; heads->slots[at] != NULL; at = (at + 1) & heads->mask) {
        if (heads->slots[at]->hash == entry->hash) {
            return heads->slots[at];
        }
    }
    return heads->slots[at] = entry;
}

void share_window_refresh(struct share_window *window, uint64_t durable_version)
{
    struct share_entry *entries = (void *)window->entries.data;
    size_t count = share_window_count(window);
    bool is_ordered = window->order != SHARE_ORDER_NONE;
    struct heads heads = {0};
    while (window->order == SHARE_ORDER_KEY && heads.mask < 2 * count) {
        heads.mask = 2 * heads.mask + 1;
    }
    heads.slots = memory_new_zero(heads.mask + 1, sizeof(struct share_entry *));
    struct share_span *tail = NULL;
    size_t kept = 0;
    window->free.length = 0;
    window->is_fenced = false;
    for (size_t i = 0; i < count; i++) {
        bool is_durable = entries[i].version <= durable_version;
        if (entries[i].is_complete && is_durable) {
            continue;
        }
        struct share_entry *entry = &entries[kept++];
        *entry = entries[i];
        entry->behind = 0;
        struct share_entry *head = is_ordered ? head_of(window, &heads, entry) : entry;
        if (head != entry) {
            head->behind = (uint16_t)min_i64(head->behind + 1, UINT16_MAX);
        } else if (is_ordered && !is_durable) {
            window->is_fenced |= !entry->is_complete;
        } else if (tail != NULL && tail->last + 1 == entry->offset) {
            tail->last++;
        } else {
            tail = (void *)buffer_extend(&window->free, sizeof *tail);
            *tail = (struct share_span){entry->offset, entry->offset};
        }
    }
    free(heads.slots);
    window->entries.length = kept * sizeof *entries;
    if (kept == 0) {
        buffer_free(&window->entries);
        buffer_free(&window->free);
    }
}

struct share_span share_spans_first_in(const struct buffer *ascending, struct share_span span)
{
    const struct share_span *spans = (void *)ascending->data;
    size_t at = lower_bound(ascending, sizeof span, span.first);
    at -= at > 0 && spans[at - 1].last >= span.first;
    if (at == ascending->length / sizeof span) {
        return (struct share_span){span.last + 1, span.last};
    }
    return (struct share_span){max_i64(span.first, spans[at].first),
                               min_i64(span.last, spans[at].last)};
}

size_t share_window_blockers(const struct share_window *window, const struct share_entry **found,
                             size_t max_count)
{
    const struct share_entry *entries = (void *)window->entries.data;
    size_t count = 0;
    for (size_t i = 0; i < share_window_count(window); i++) {
        const struct share_entry *entry = &entries[i];
        if (entry->is_complete || (count > 0 && entry->behind == 0)) {
            continue;
        }
        for (size_t rank = 1; rank < count; rank++) {
            if (entry->behind > found[rank]->behind) {
                const struct share_entry *lesser = found[rank];
                found[rank] = entry;
                entry = lesser;
            }
        }
        if (count < max_count) {
            found[count++] = entry;
        }
    }
    return count;
}
