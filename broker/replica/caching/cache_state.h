/* The write cache of one replica, for the files of this folder. */
#ifndef OTTLA_BROKER_REPLICA_CACHING_CACHE_STATE_H
#define OTTLA_BROKER_REPLICA_CACHING_CACHE_STATE_H

#include <assert.h>

#include "base/buffer.h"
#include "broker/replica/bypass/run_record.h"
#include "broker/replica/caching/write_cache.h"
#include "broker/replica/core/group.h"

struct cached_entry {
    struct journal_record record; /* owns its payload */
    uint64_t writer_term;         /* for PERSISTED */
    uint64_t appended_ms;
    uint8_t reference[RUN_REFERENCE_BYTES];
    uint32_t messages;
    int8_t file; /* the cache file that has it; -1: none */
    bool is_placed;
    bool is_synced;   /* its place is, once the running sync has ended */
    bool is_restored; /* and recovery has synced its place */
    bool is_backlog;  /* counted in memory/backlog.h */
};

struct write_cache {
    struct group *group;
    struct list_link unsynced; /* in the cache queue, while there are entries */
    struct list_link waiting;  /* likewise, while some are not dispatched */
    struct list_link writing;  /* likewise, in the write in flight */
    uint64_t token;            /* of the latest vote; 0: none */
    bool is_enabled;
    bool is_stopping;
    bool has_readers; /* that wait for syncs */

    /* Entries are numbered in their order. Each of these is at most the next one. */
    struct buffer entries;
    uint64_t first;      /* below it they are durable, and gone */
    uint64_t submitted;  /* to the journal */
    uint64_t written;    /* Raft has been told, or will be by the journal */
    uint64_t dispatched; /* to the cache file */
    uint64_t end;
    uint64_t messages; /* in the entries */

    uint64_t writing_end; /* of the write in flight */
    uint64_t sync_end;    /* of the running sync */
    uint64_t wanted_end;  /* the entries below it do not wait for flush.ms */
    unsigned syncs;       /* its logs that are in flight */
    size_t idle_bytes;    /* written, and in no sync or journal write yet */

    /* held_batches.c */
    struct buffer held;
    uint64_t durable_index; /* the last entry that the journal has synced */
    uint64_t durable_term;
};

static inline struct cached_entry *cached_entry_at(const struct write_cache *cache, uint64_t number)
{
    assert(number >= cache->first && number < cache->end);
    return (struct cached_entry *)(void *)cache->entries.data + (number - cache->first);
}

/* With its structs, here and in the log. */
static inline size_t cached_entry_bytes(const struct cached_entry *entry)
{
    return entry->record.payload.length + 2 * sizeof *entry;
}

/* Whether the entry is a batch outside any transaction; `header` is then its header. */
bool cache_is_possible(const struct raft_entry *entry, struct batch_header *header);

/* The max time from an append to its sync. */
uint64_t cache_flush_ms(const struct write_cache *cache);

/* The entry no longer counts as a follower's backlog. */
void cache_end_backlog(struct write_cache *cache, struct cached_entry *entry);

/* Raft's PERSISTED for the entries below this number. */
struct raft_event cache_persisted_event(const struct write_cache *cache, uint64_t end);

#endif
