/* A set of producer ids as sorted ranges. To save space it may gain ids, but it never loses one. */
#ifndef OTTLA_BROKER_REPLICA_PRODUCERS_ID_RANGES_H
#define OTTLA_BROKER_REPLICA_PRODUCERS_ID_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"

/* All zero is empty. Ids are not negative, and below INT64_MAX. */
struct id_ranges {
    struct id_range *items;
    size_t count;
};

/* Whether a range contains the id. */
bool id_ranges_has(const struct id_ranges *set, int64_t id);

/* Adds the ids from `first` up to, but without, `end`. */
void id_ranges_add(struct id_ranges *set, int64_t first, int64_t end);

/* Closes gaps until at most `max_count` ranges remain, which is at least 1. Ids are issued in
 * ascending order within each block of `block_size`, so future ones lie in the gaps at the ends of
 * the latest blocks. Those gaps are closed last. */
void id_ranges_shrink(struct id_ranges *set, size_t max_count, int64_t block_size);

/* Appends the encoded set, which has at least one byte. */
void id_ranges_encode(const struct id_ranges *set, struct buffer *out);

/* Adds an encoded set. False, with no change, if it is empty, malformed or of another version. */
bool id_ranges_add_encoded(struct id_ranges *set, struct view bytes);

/* Leaves it empty. */
void id_ranges_free(struct id_ranges *set);

#endif
