/* A tree with a node for each level, which a hash of its path identifies; no text is kept. When the
 * index is full, either the busiest topics get fewer spans, or the topics that were silent longest
 * pass their spans to their parents. */
#include "features/mqtt/index.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/memory.h"
#include "protocol/mqtt/topic.h"

enum { MAX_SPANS = 1024, MAX_STEPS = 1024 * 1024, MAX_CELLS = 32 * 1024, MIN_CELL_OFFSETS = 32 };

struct node {
    UT_hash_handle hh;
    uint64_t hash;
    struct node *child;
    struct node *sibling;
    struct spans own;
    struct spans evicted; /* of any topics below it */
};

enum { NODE_BYTES = sizeof(struct node) + 32 }; /* with the allocator's and the table's overhead */

struct mqtt_index {
    struct node root;
    struct node *nodes;
    size_t span_bytes;
    uint32_t span_limit;
};

/* The window is divided into cells, so that the result costs one step for each matching span. */
struct search {
    const struct mqtt_index *index;
    struct span window;
    int64_t cell_offsets;
    uint16_t *ends; /* for each cell, the end of the longest run of cells that starts there */
    size_t steps;
};

static uint64_t hash_of(uint64_t parent, struct view level)
{
    assert(level.data != NULL);
    return XXH64(level.data, level.length, parent);
}

static struct node *find(const struct mqtt_index *index, uint64_t hash)
{
    struct node *node;
    HASH_FIND_BYHASHVALUE(hh, index->nodes, &hash, sizeof hash, (unsigned)hash, node);
    return node;
}

static struct node *insert(struct mqtt_index *index, struct view topic)
{
    struct node *parent = &index->root;
    while (topic.data != NULL) {
        uint64_t hash = hash_of(parent->hash, mqtt_next_level(&topic));
        struct node *node = find(index, hash);
        if (node == NULL) {
            node = memory_new(sizeof *node);
            *node = (struct node){.hash = hash, .sibling = parent->child};
            parent->child = node;
            HASH_ADD_BYHASHVALUE(hh, index->nodes, hash, sizeof hash, (unsigned)hash, node);
        }
        parent = node;
    }
    return parent;
}

static void add_span(struct mqtt_index *index, struct spans *spans, struct span span)
{
    index->span_bytes -= spans_bytes(spans);
    spans_add(spans, span, index->span_limit);
    index->span_bytes += spans_bytes(spans);
}

static void move_spans(struct mqtt_index *index, struct spans *from, struct spans *to)
{
    for (uint32_t i = 0; i < from->count; i++) {
        add_span(index, to, from->items[i]);
    }
    index->span_bytes -= spans_bytes(from);
    spans_free(from);
}

static int64_t end_of(const struct node *node)
{
    const struct spans *spans = node->own.count > 0 ? &node->own : &node->evicted;
    return spans->count > 0 ? spans->items[spans->count - 1].to : 0;
}

/* Here and below, the depth is at most MQTT_MAX_LEVELS. */
static void evict(struct mqtt_index *index, struct node *parent, int64_t max_end)
{
    for (struct node **link = &parent->child; *link != NULL;) {
        struct node *node = *link;
        evict(index, node, max_end);
        if (node->child != NULL || end_of(node) > max_end) {
            link = &node->sibling;
            continue;
        }
        *link = node->sibling;
        move_spans(index, &node->own, &parent->evicted);
        move_spans(index, &node->evicted, &parent->evicted);
        assert(index->nodes != NULL);
        HASH_DEL(index->nodes, node);
        free(node);
    }
}

/* Some leaf ends at or below it. */
static int64_t mean_end(const struct mqtt_index *index)
{
    int64_t min = INT64_MAX;
    double sum = 0;
    double count = 0;
    for (const struct node *node = index->nodes; node != NULL; node = node->hh.next) {
        if (node->child == NULL) {
            min = end_of(node) < min ? end_of(node) : min;
            sum += (double)end_of(node);
            count++;
        }
    }
    assert(count > 0);
    int64_t mean = sum / count < (double)INT64_MAX ? (int64_t)(sum / count) : INT64_MAX;
    return mean > min ? mean : min;
}

/* Returns the bytes of the subtree's spans. */
static size_t coarsen(struct node *node, uint32_t limit)
{
    spans_coarsen(&node->own, limit);
    spans_coarsen(&node->evicted, limit);
    size_t bytes = spans_bytes(&node->own) + spans_bytes(&node->evicted);
    for (struct node *child = node->child; child != NULL; child = child->sibling) {
        bytes += coarsen(child, limit);
    }
    return bytes;
}

size_t mqtt_index_bytes(const struct mqtt_index *index)
{
    return (size_t)HASH_COUNT(index->nodes) * NODE_BYTES + index->span_bytes;
}

void mqtt_index_fit(struct mqtt_index *index, size_t max_bytes)
{
    if (mqtt_index_bytes(index) <= max_bytes) {
        return;
    }
    /* An eighth stays free, so that the next pass is far away. */
    while (mqtt_index_bytes(index) > max_bytes - max_bytes / 8) {
        if (index->span_bytes > max_bytes / 4 && index->span_limit > SPANS_MIN_LIMIT) {
            index->span_limit /= 2;
            index->span_bytes = coarsen(&index->root, index->span_limit);
        } else if (index->nodes != NULL) {
            evict(index, &index->root, mean_end(index));
        } else {
            break;
        }
    }
    if (index->span_bytes < max_bytes / 8) {
        index->span_limit = MAX_SPANS;
    }
}

void mqtt_index_add(struct mqtt_index *index, struct view topic, int64_t offset, size_t max_bytes)
{
    uint64_t hash = index->root.hash;
    for (struct view rest = topic; rest.data != NULL;) {
        hash = hash_of(hash, mqtt_next_level(&rest));
    }
    struct node *node = find(index, hash);
    node = node != NULL ? node : insert(index, topic);
    add_span(index, &node->own, (struct span){offset, offset + 1});
    mqtt_index_fit(index, max_bytes);
}

struct mqtt_index *mqtt_index_new(uint64_t seed)
{
    struct mqtt_index *index = memory_new(sizeof *index);
    *index = (struct mqtt_index){.root.hash = seed, .span_limit = MAX_SPANS};
    return index;
}

void mqtt_index_free(struct mqtt_index *index)
{
    struct node *node = index->nodes;
    HASH_CLEAR(hh, index->nodes);
    for (struct node *next; node != NULL; node = next) {
        next = node->hh.next;
        spans_free(&node->own);
        spans_free(&node->evicted);
        free(node);
    }
    spans_free(&index->root.evicted);
    free(index);
}

static void mark(struct search *search, const struct spans *spans)
{
    const struct span window = search->window;
    for (uint32_t i = spans_find(spans, window.from);
         i < spans->count && spans->items[i].from < window.to; i++) {
        const struct span span = spans->items[i];
        int64_t first = span.from > window.from ? span.from - window.from : 0;
        int64_t last = (span.to < window.to ? span.to : window.to) - 1 - window.from;
        uint16_t *end = &search->ends[first / search->cell_offsets];
        if (last / search->cell_offsets >= *end) {
            *end = (uint16_t)(last / search->cell_offsets + 1);
        }
        search->steps++;
    }
}

static void descend(struct search *search, const struct node *node, struct view filter)
{
    if (node == NULL || ++search->steps > MAX_STEPS) {
        return;
    }
    bool takes_all = view_equal(filter, VIEW_LITERAL("#"));
    if (filter.data == NULL || takes_all) {
        mark(search, &node->own);
    }
    if (filter.data == NULL) {
        return;
    }
    mark(search, &node->evicted);
    struct view level = takes_all ? filter : mqtt_next_level(&filter);
    if (takes_all || view_is(level, "+")) {
        for (const struct node *child = node->child; child != NULL; child = child->sibling) {
            descend(search, child, filter);
        }
    } else {
        descend(search, find(search->index, hash_of(node->hash, level)), filter);
    }
}

int64_t mqtt_index_search(const struct mqtt_index *index, const struct view *filters, size_t count,
                          struct span window, struct spans *found)
{
    assert(window.from >= 0 && window.from < window.to && found->count == 0);
    int64_t size = MIN_CELL_OFFSETS + (window.to - window.from) / MAX_CELLS;
    int64_t cells = (window.to - window.from - 1) / size + 1;
    struct search search = {index, window, size, memory_new_zero((size_t)cells, sizeof(uint16_t))};
    for (size_t i = 0; i < count; i++) {
        descend(&search, &index->root, filters[i]);
    }
    if (search.steps > MAX_STEPS) {
        search.ends[0] = (uint16_t)cells;
    }
    for (int64_t i = 0; i < cells && found->count < MQTT_INDEX_MAX_FOUND; i++) {
        int64_t end = search.ends[i];
        if (end > 0) {
            const struct span span = {window.from + i * size,
                                      end < cells ? window.from + end * size : window.to};
            spans_add(found, span, UINT32_MAX);
        }
    }
    memory_free(search.ends);
    return found->count < MQTT_INDEX_MAX_FOUND ? window.to : found->items[found->count - 1].to;
}
