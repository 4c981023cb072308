/* A set of offsets as sorted ranges. To stay small it can grow to a superset. Pure. */
#ifndef OTTLA_FEATURES_MQTT_SPANS_H
#define OTTLA_FEATURES_MQTT_SPANS_H

#include <stddef.h>
#include <stdint.h>

struct span {
    int64_t from;
    int64_t to; /* exclusive */
};

/* Starts zeroed. No two spans touch. */
struct spans {
    struct span *items;
    uint32_t count;
    uint32_t capacity;
};

enum { SPANS_MIN_LIMIT = 4 };

/* Adds a span that is not empty, after spans_coarsen has made room for it within the limit. */
void spans_add(struct spans *spans, struct span span, uint32_t limit);

/* Joins older spans across their gaps until fewer than `limit` are left. */
void spans_coarsen(struct spans *spans, uint32_t limit);

/* The index of the first span that has the offset or lies above it; else the count. */
uint32_t spans_find(const struct spans *spans, int64_t offset);

/* Removes the spans that lie wholly below the offset. */
void spans_drop_below(struct spans *spans, int64_t offset);

/* Empties the set. */
void spans_free(struct spans *spans);

static inline size_t spans_bytes(const struct spans *spans)
{
    return spans->capacity * sizeof *spans->items;
}

#endif
