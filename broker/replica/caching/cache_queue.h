/* The cache queue of a shard in a data directory. It writes the cached entries of all partition
 * groups in one job at a time, bounds their memory, and starts their syncs.
 *
 * A shard's unsynced entries take at most 3/4 of its log tails' memory, its part of a quarter of
 * the journal, and 64 MiB. Those without a place must fit into half a journal file, because a
 * start can rely on only one. Appends wait at these bounds, and from 7/8 of flush.ms on. Entries
 * that are stuck for another second are drained.
 *
 * A shard overwrites two cache files in turn, and a start removes those without a needed entry. */
#ifndef OTTLA_BROKER_REPLICA_CACHING_CACHE_QUEUE_H
#define OTTLA_BROKER_REPLICA_CACHING_CACHE_QUEUE_H

#include "base/buffer.h"
#include "broker/net/shard.h"
#include "storage/log_writer.h"

struct cached_entry;
struct shard_dir;
struct write_cache;

struct cache_queue {
    struct shard *shard;
    struct list unsynced; /* struct write_cache: those with entries that the journal has not got */
    struct list waiting;  /* with entries to write */
    struct shard_timer timer;
    uint64_t timer_ms;
    size_t bytes;      /* of the entries in cache files */
    size_t idle_bytes; /* of those whose sync has not started */
    size_t max_bytes;
    /* Entries without a place count so many times. After a crash they go to the journal whole, and
     * only one of its files is sure to be free then. */
    size_t unplaced_weight;
    unsigned syncs; /* of partition groups, in flight */

    /* Two cache files take turns. */
    struct file *files[2];
    size_t entry_counts[2];
    int8_t current;
    uint64_t position;
    enum { CACHE_FILE_UNUSED, CACHE_FILE_NEW, CACHE_FILE_OLD } ages[2]; /* an old one is removed */
    struct shard_timer erase_timer;

    /* The write in flight. */
    struct log_job job;
    struct list writing;
    struct list runs; /* struct log_job */
    struct buffer records;
    enum status file_status;
};

/* `max_bytes` bounds the entries that are acknowledged and not synced. */
void cache_queue_init(struct cache_queue *queue, struct shard *shard, size_t max_bytes);

/* After all jobs have ended. */
void cache_queue_free(struct cache_queue *queue);

/* The replica has appended entries. */
void cache_queue_add(struct write_cache *cache);

/* The state of the replica's entries has changed. */
void cache_queue_schedule(struct write_cache *cache);

/* The journal has the entry. */
void cache_queue_release(struct cache_queue *queue, const struct cached_entry *entry);

/* At the end of a turn: starts the next write, and the syncs that the memory bound needs. */
void cache_queue_dispatch(struct shard_dir *dir);

#endif
