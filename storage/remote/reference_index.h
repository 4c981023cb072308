/* The reference index of a partition's folder: the segments that its manifests refer to. It is a
 * cache in the store, so that sweeps read each manifest once. Manifests never change, so any
 * version of the index is valid, and a missing or corrupt one is rebuilt. */
#ifndef OTTLA_STORAGE_REMOTE_REFERENCE_INDEX_H
#define OTTLA_STORAGE_REMOTE_REFERENCE_INDEX_H

#include "storage/remote/layout.h"

#define REFERENCE_INDEX_NAME "references"

/* Start it zeroed. */
struct reference_index {
    struct buffer manifests; /* struct backup_name, in the order in which they were read */
    struct buffer runs;      /* by segment id */
};

/* Fills an empty index for the manifests that the folder has now, and stores it if it has grown. It
 * reads no further manifest once it has all the uint64_t segment ids in `wanted`. */
MUST_USE enum status reference_index_load(struct object_store *store, const char *folder,
                                          const struct buffer *wanted,
                                          struct reference_index *index, struct store_error *error);

/* Fills an empty index from its object. It stays empty if the bytes are not valid. */
void reference_index_decode(struct view bytes, struct reference_index *index);

/* Whether a manifest refers to the segment, which was wanted. */
bool reference_index_has(const struct reference_index *index, uint64_t segment_id);

/* Empties it. */
void reference_index_free(struct reference_index *index);

#endif
