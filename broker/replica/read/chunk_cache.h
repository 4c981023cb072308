/* A shard's cache of remote chunks and chunk indexes, in memory.
 *
 * A lookup never waits: a miss starts a download, which no reader can cancel, and the reader tries
 * again when its watch is woken. An entry is reserved until it has been read to its end or has gone
 * unused for some seconds, so many readers take turns instead of evicting each other's data. */
#ifndef OTTLA_BROKER_REPLICA_READ_CHUNK_CACHE_H
#define OTTLA_BROKER_REPLICA_READ_CHUNK_CACHE_H

#include "broker/replica/core/partition.h"
#include "storage/remote/chunk_index.h"

enum { CHUNK_CACHE_SPAN = 8 }; /* chunks in one download */

struct chunk_cache {
    struct shard *shard;
    struct cache_entry *entries; /* uthash */
    struct list reserved;        /* least recently used first */
    struct list evictable;       /* likewise */
    struct list watches;         /* struct watch; all are woken by any download, and each tick */
    size_t capacity_bytes;
    size_t used_bytes;
    size_t evictable_bytes;
    unsigned downloads;
    uint64_t generation; /* counts finished downloads */
};

struct chunk_request {
    const struct partition *partition;
    const struct remote_segment *segment;
    const struct chunk *chunk; /* null: the segment's index */
    bool is_prefetch;          /* it may use only half of the cache */
    unsigned following;        /* adjacent chunks in the same array, which a download may add */
};

/* An empty cache. */
void chunk_cache_init(struct chunk_cache *cache, struct shard *shard);

/* STATUS_OK: the verified bytes, which are valid until chunk_cache_release or the end of the turn.
 * STATUS_BUSY: not yet. STATUS_IO: the last download failed, and is repeated. */
enum status chunk_cache_get(struct chunk_cache *cache, struct chunk_request request,
                            struct slice *bytes);

/* A reader has no more use for this entry, which it has just got. */
void chunk_cache_release(struct chunk_cache *cache, struct chunk_request request);

/* Ages the entries and wakes the watches. UINT64_MAX drops all entries that are not in flight. */
void chunk_cache_tick(struct chunk_cache *cache, uint64_t now_ms);

#endif
