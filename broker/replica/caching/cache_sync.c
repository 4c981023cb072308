/* Takes cached entries to the journal. A partition with enough of them syncs its segment first, and
 * the journal gets references. All other entries go whole, and share one sync. */
#include <string.h>

#include "base/memory.h"
#include "broker/replica/caching/cache_state.h"
#include "broker/replica/core/group_journal.h"
#include "broker/replica/core/partition.h"
#include "storage/cache/log_cache.h"

enum { MIN_SYNC_BATCHES = 8 }; /* times the run queue's `min_batch_bytes` */

struct journal_part {
    struct write_cache *cache;
    uint64_t end;
};

static void drop_entries(struct write_cache *cache, uint64_t end)
{
    for (uint64_t number = cache->first; number < end; number++) {
        struct cached_entry *entry = cached_entry_at(cache, number);
        cache_end_backlog(cache, entry);
        cache_queue_release(&cache->group->dir->cache, entry);
        cache->messages -= entry->messages;
        block_unref(entry->record.payload.block);
    }
    cache->entries.length = (cache->end - end) * sizeof(struct cached_entry);
    if (end < cache->end) {
        memmove(cache->entries.data, cached_entry_at(cache, end), cache->entries.length);
    } else {
        buffer_free(&cache->entries);
    }
    cache->first = end;
}

/* Writes end out of order only when they fail at a shutdown. */
static void journaled(void *context, enum status status)
{
    struct journal_part *part = context;
    struct write_cache *cache = part->cache;
    struct group *group = cache->group;
    if (part->end > cache->first) {
        drop_entries(cache, part->end);
    }
    memory_free(part);
    cache_queue_schedule(cache);
    if (status == STATUS_OK && !group_is_closed(group) &&
        raft_commit_index(group->raft) > group->applied_index) {
        group_resume(group);
    }
}

/* Consecutive references of one term share a record. Returns the number of records. */
static size_t fill_records(const struct write_cache *cache, uint64_t end, bool is_background,
                           struct block *references, struct journal_record *records)
{
    size_t count = 0;
    for (uint64_t number = cache->submitted; number < end; number++) {
        const struct cached_entry *entry = cached_entry_at(cache, number);
        size_t at = (number - cache->submitted) * RUN_REFERENCE_BYTES;
        records[count++] = entry->record;
        if (!entry->is_restored && !(is_background && entry->is_synced)) {
            continue;
        }
        memcpy(references->bytes + at, entry->reference, RUN_REFERENCE_BYTES);
        struct journal_record *previous = count > 1 ? &records[count - 2] : NULL;
        if (previous != NULL && previous->tag == RUN_TAG_SEALED &&
            previous->term == entry->record.term) {
            previous->index = entry->record.index;
            previous->payload.length += RUN_REFERENCE_BYTES;
            count--;
        } else {
            records[count - 1].tag = RUN_TAG_SEALED;
            records[count - 1].payload = slice_of(references, at, RUN_REFERENCE_BYTES);
        }
    }
    return count;
}

static void submit(struct write_cache *cache, uint64_t end, bool is_background)
{
    size_t count = end - cache->submitted;
    struct block *references = block_new(count * RUN_REFERENCE_BYTES);
    struct journal_record *records = memory_new(count * sizeof *records);
    struct journal_part *part = memory_new(sizeof *part);
    *part = (struct journal_part){cache, end};
    struct group_entries entries = {
        .records = records,
        .count = fill_records(cache, end, is_background, references, records),
        .is_background = is_background,
        .done = journaled,
        .context = part};
    if (end > cache->written) {
        assert(end == cache->end);
        entries.after = cache_persisted_event(cache, end);
        cache->written = cache->dispatched = end;
    }
    cache->submitted = end;
    group_journal_write_entries(cache->group, &entries);
    block_unref(references);
    memory_free(records);
}

static void end_idle(struct write_cache *cache)
{
    cache->group->dir->cache.idle_bytes -= cache->idle_bytes;
    cache->idle_bytes = 0;
}

void write_cache_drain(struct group *group)
{
    struct write_cache *cache = group->cache;
    if (cache != NULL && cache->submitted < cache->end) {
        end_idle(cache);
        submit(cache, cache->end, false);
        cache_queue_schedule(cache);
    }
}

static void log_synced(void *context, enum status status)
{
    struct write_cache *cache = context;
    if (status != STATUS_OK) {
        write_cache_drain(cache->group);
    }
    if (--cache->syncs > 0) {
        return;
    }
    cache->group->dir->cache.syncs--;
    if (cache->submitted < cache->sync_end) {
        submit(cache, cache->sync_end, true);
    }
    cache_queue_schedule(cache);
    group_io_done(cache->group);
}

static struct run_reference reference_of(const struct cached_entry *entry)
{
    struct run_reference reference;
    const struct journal_record record = {
        .kind = JOURNAL_ENTRY,
        .tag = RUN_TAG_SEALED,
        .payload = {.data = entry->reference, .length = RUN_REFERENCE_BYTES}};
    bool is_valid = run_reference_load(&record, &reference);
    assert(is_valid);
    return reference;
}

static struct partition *partition_of(const struct write_cache *cache,
                                      const struct cached_entry *entry)
{
    return entry->is_placed ? group_partition(cache->group, reference_of(entry).partition) : NULL;
}

/* A log's cached places are in one segment: the next takes none before this one is finished.
 * `run_bytes` is SIZE_MAX once its sync has started. */
static void sync_logs(struct write_cache *cache)
{
    for (uint64_t number = cache->submitted; number < cache->sync_end; number++) {
        struct cached_entry *entry = cached_entry_at(cache, number);
        struct partition *partition = partition_of(cache, entry);
        if (partition != NULL && partition->run_bytes != SIZE_MAX && partition->run_bytes > 0) {
            bool syncs = partition->run_bytes / MIN_SYNC_BATCHES >=
                             cache->group->dir->runs.min_batch_bytes &&
                         log_cache_sync(partition->log, reference_of(entry).location,
                                        partition->run_bytes, log_synced, cache);
            cache->syncs += syncs ? 1 : 0;
            partition->run_bytes = syncs ? SIZE_MAX : 0;
        }
        entry->is_synced = partition != NULL && partition->run_bytes == SIZE_MAX;
    }
}

void write_cache_sync(struct group *group)
{
    struct write_cache *cache = group->cache;
    if (cache == NULL || cache->syncs > 0 || cache->submitted == cache->written) {
        return;
    }
    end_idle(cache);
    cache->sync_end = cache->written;
    for (uint64_t number = cache->submitted; number < cache->sync_end; number++) {
        const struct cached_entry *entry = cached_entry_at(cache, number);
        struct partition *partition = partition_of(cache, entry);
        if (partition != NULL) {
            partition->run_bytes += entry->record.payload.length - GROUP_PAYLOAD_PREFIX;
        }
    }
    cache->syncs = 1; /* held until every sync has started */
    group->dir->cache.syncs++;
    group_io_begin(group);
    sync_logs(cache);
    for (int32_t i = 0; i < group->partition_count; i++) {
        group->partitions[i]->run_bytes = 0;
    }
    log_synced(cache, STATUS_OK);
}

void write_cache_hurry(struct group *group)
{
    assert(group->cache != NULL);
    group->cache->has_readers = true;
    if (group->cache->wanted_end < group->cache->end) {
        group->cache->wanted_end = group->cache->end;
        cache_queue_schedule(group->cache);
    }
}
