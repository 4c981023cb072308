/* A partition log's side of write caching.
 *
 * A power failure of several nodes can undo the commit of a cached batch. Such a batch is therefore
 * held: consumers read it from the tail, but it gets no index entry, snapshot or checkpoint, and
 * its segment is not finished. So recovery and the cleaner never rely on it. */
#ifndef OTTLA_STORAGE_CACHE_LOG_CACHE_H
#define OTTLA_STORAGE_CACHE_LOG_CACHE_H

#include "storage/bypass/log_place.h"

/* Holds the batches that are appended from now on. A flush covers only the earlier ones. */
void log_cache_hold(struct partition_log *log);

/* Releases the batches below the offset. At the log end offset or above, the hold ends. */
void log_cache_release(struct partition_log *log, int64_t offset);

/* The first offset that is held; INT64_MAX if there is none. */
int64_t log_cache_held_from(const struct partition_log *log);

/* The log end offset without the held batches. partition_log_flush ends there. */
int64_t log_cache_stable_end(const struct partition_log *log);

/* Syncs `bytes` of cached places from this location on. `done` runs later on the shard, also if the
 * log is closed by then. False if the file cannot be opened now. */
MUST_USE bool log_cache_sync(struct partition_log *log, struct log_location from, size_t bytes,
                             void (*done)(void *context, enum status status), void *context);

#endif
