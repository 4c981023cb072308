/* The chunk index of a remote segment. A chunk is the unit of ranged reads and of the cache: whole
 * batches of at most CHUNK_BYTES together, or one larger batch. Its CRC also covers base offsets
 * and leader epochs.
 *
 * The index has every aborted transaction that overlaps the segment, wherever its marker is, so a
 * read_committed fetch needs no other segment. */
#ifndef OTTLA_STORAGE_REMOTE_CHUNK_INDEX_H
#define OTTLA_STORAGE_REMOTE_CHUNK_INDEX_H

#include "storage/remote/remote_segment.h"

enum { CHUNK_BYTES = 1024 * 1024 };

struct chunk {
    int64_t end_offset;
    int64_t max_timestamp;
    uint32_t position;
    uint32_t length;
    uint32_t crc;
};

/* Builds the index, and describes the batches in `segment`. STATUS_CORRUPT: one is not valid. */
MUST_USE enum status chunk_index_build(struct remote_segment *segment, struct view batches,
                                       struct view aborted, struct buffer *index);

/* Whether the bytes are a valid index of this segment. The other functions need one. */
MUST_USE enum status chunk_index_check(struct view index, const struct remote_segment *segment);

/* The same for a segment of which only the name is known. Sets its end offset, size and max
 * timestamp. */
MUST_USE enum status chunk_index_describe(struct view index, struct remote_segment *segment);

/* The chunks, in order. */
uint32_t chunk_index_count(struct view index);
struct chunk chunk_index_at(struct view index, uint32_t number);

/* The first chunk that ends above an offset, which is below the segment's end. */
uint32_t chunk_index_find(struct view index, int64_t offset);

/* As partition_log_aborted. */
void chunk_index_aborted(struct view index, int64_t from, int64_t to,
                         void (*each)(void *context, int64_t producer_id, int64_t first_offset),
                         void *context);

/* Whether the bytes, from the object of that name, are the chunk's. */
MUST_USE enum status chunk_check(const struct chunk *chunk, struct view bytes, const char *name,
                                 struct store_error *error);

#endif
