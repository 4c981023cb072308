/* A queue of the held batches, in the order of their entries. */
#include "broker/replica/caching/held_batches.h"

#include <string.h>

#include "base/bytes.h"
#include "broker/replica/caching/cache_state.h"
#include "broker/replica/core/partition.h"
#include "storage/cache/log_cache.h"

struct held_batch {
    struct stable_entry previous;
    uint64_t term;
    struct partition *partition;
    int64_t next_offset;
};

static struct held_batch *held_of(const struct write_cache *cache, size_t *count)
{
    *count = cache != NULL ? cache->held.length / sizeof(struct held_batch) : 0;
    return *count > 0 ? (void *)cache->held.data : NULL;
}

/* The term tells it from an entry of that index that has been truncated since. */
static bool is_synced(const struct write_cache *cache, uint64_t index, uint64_t term)
{
    return index <= cache->durable_index && term <= cache->durable_term;
}

/* Backwards, so that each log is released in one step. */
static void release(struct write_cache *cache, size_t released)
{
    size_t count;
    struct held_batch *held = held_of(cache, &count);
    if (held == NULL || released == 0) {
        return;
    }
    for (size_t i = released; i > 0; i--) {
        log_cache_release(held[i - 1].partition->log, held[i - 1].next_offset);
    }
    cache->held.length -= released * sizeof *held;
    memmove(held, held + released, cache->held.length);
    if (released == count) {
        buffer_free(&cache->held);
    }
    group_mark_dirty(cache->group);
    for (int32_t i = 0; i < cache->group->partition_count && cache->has_readers; i++) {
        partition_wake(cache->group->partitions[i]);
    }
}

void held_batches_apply(struct group *group, const struct raft_entry *entry)
{
    struct write_cache *cache = group->cache;
    struct batch_header header;
    if (cache == NULL || (!cache->is_enabled && write_cache_is_empty(group))) {
        return;
    }
    if (is_synced(cache, entry->index, entry->term) || !cache_is_possible(entry, &header)) {
        release(cache, cache->held.length / sizeof(struct held_batch));
        return;
    }
    struct partition *partition =
        group_partition(group, (int32_t)(load_be32(entry->payload.data) & 0xffffff));
    if (partition != NULL && partition->log != NULL &&
        header.base_offset >= partition_log_end(partition->log)) {
        const struct held_batch held = {{group->applied_index, group->applied_term},
                                        entry->term,
                                        partition,
                                        batch_last_offset(&header) + 1};
        log_cache_hold(partition->log);
        buffer_append(&cache->held, &held, sizeof held);
    }
}

void held_batches_synced(struct group *group, const struct journal_record *record)
{
    struct write_cache *cache = group->cache;
    size_t count;
    size_t released = 0;
    const struct held_batch *held = held_of(cache, &count);
    assert(cache != NULL && !group_is_closed(group));
    if (record->kind == JOURNAL_ENTRY) {
        cache->durable_index = record->index;
        cache->durable_term = record->term;
    } else if (record->kind == JOURNAL_TRUNCATE && record->index <= cache->durable_index) {
        cache->durable_index = record->index - 1;
    }
    while (released < count &&
           is_synced(cache, held[released].previous.index + 1, held[released].term)) {
        released++;
    }
    release(cache, released);
}

void held_batches_release(struct group *group)
{
    write_cache_drain(group);
    if (group->cache != NULL) {
        release(group->cache, group->cache->held.length / sizeof(struct held_batch));
    }
}

struct stable_entry held_batches_stable(const struct group *group)
{
    size_t count;
    const struct held_batch *held = held_of(group->cache, &count);
    return held != NULL ? held->previous
                        : (struct stable_entry){group->applied_index, group->applied_term};
}
