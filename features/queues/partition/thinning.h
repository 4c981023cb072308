/* Thinning: a response gets uncompressed copies of batches with only their acquired records. Many
 * responses take a few records of one batch, so a share partition keeps large batches unpacked.
 *
 * A response is thinned if less than three quarters of its batches' offsets are acquired, and
 * the copies are smaller. */
#ifndef OTTLA_FEATURES_QUEUES_PARTITION_THINNING_H
#define OTTLA_FEATURES_QUEUES_PARTITION_THINNING_H

#include "features/queues/partition/partition.h"

/* For one response. */
enum { SHARE_MAX_UNPACKED_BYTES = 8 * 1024 * 1024 };

/* Start it zeroed. */
struct share_batch_cache {
    struct share_cached_batch *newest;
    size_t bytes;
};

/* The thinning of one response. Set the first three fields, and zero the others. */
struct share_thinning {
    struct share_batch_cache *cache;
    const struct SHARE_ACQUIRED_RANGE *range; /* the ranges that are not passed yet */
    const struct SHARE_ACQUIRED_RANGE *end;
    size_t unpacked_bytes;
    struct buffer out; /* the caller frees it */
};

/* Whether the next batch of the log has acquired offsets. */
bool share_thinning_needs(struct share_thinning *thinning, const struct share_log_batch *batch);

/* Appends the needed batch with this base offset and size from the cache. False: it has to be
 * read. */
bool share_thinning_add_cached(struct share_thinning *thinning, int64_t base_offset, size_t size);

/* Appends the needed, verified batch: thinned if that makes it smaller, and else whole. */
void share_thinning_add(struct share_thinning *thinning, struct view batch);

/* Drops the batches below the offset, and the least recently used ones beyond `max_bytes`. */
void share_batch_cache_trim(struct share_batch_cache *cache, int64_t offset, size_t max_bytes);

#endif
