/* A read returns cached chunks of one segment, and prefetches those that follow. */
#include "broker/replica/read/remote_read.h"

#include <assert.h>

#include "base/block.h"
#include "base/status.h"
#include "broker/replica/append.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/read/chunk_cache.h"
#include "broker/replica/tiering/tier_log.h"
#include "broker/store/remote_node.h"
#include "protocol/records.h"
#include "storage/remote/chunk_index.h"
#include "storage/remote/local_tier.h"

enum { PREFETCH_CHUNKS = 2 * CHUNK_CACHE_SPAN };

/* Null on a node without a store. */
static struct chunk_cache *cache_of(const struct partition *partition)
{
    struct shard *shard = partition->group->shard;
    struct chunk_cache *cache = shard->replicas->chunks;
    return cache != NULL && shard->broker->remote->store != NULL ? cache : NULL;
}

static enum status get(struct chunk_request request, struct slice *bytes)
{
    struct chunk_cache *cache = cache_of(request.partition);
    return cache != NULL ? chunk_cache_get(cache, request, bytes) : STATUS_IO;
}

bool remote_read_is_needed(const struct partition *partition, int64_t *offset)
{
    if (partition->tiers == NULL || *offset >= partition_log_start(partition->log) ||
        *offset < partition_start_offset(partition) || !partition->group->leads) {
        return false;
    }
    if (*offset >= partition_remote_end(partition)) {
        *offset = partition_log_start(partition->log);
        return false;
    }
    return true;
}

static void prefetch(const struct partition *partition, int64_t offset)
{
    const struct segment_list *list = partition_remote_segments(partition);
    for (int i = 0; i < PREFETCH_CHUNKS && remote_read_is_needed(partition, &offset); i++) {
        const struct remote_segment *segment =
            segment_list_at(list, segment_list_find(list, offset));
        struct slice bytes;
        if (get((struct chunk_request){partition, segment, NULL, true}, &bytes) != STATUS_OK) {
            i += (int)(segment->size_bytes / CHUNK_BYTES);
            offset = segment->end_offset;
            continue;
        }
        struct view index = slice_view(bytes);
        struct chunk span[CHUNK_CACHE_SPAN];
        uint32_t number = chunk_index_find(index, offset);
        unsigned count = 0;
        do {
            span[count++] = chunk_index_at(index, number++);
        } while (count < CHUNK_CACHE_SPAN && number < chunk_index_count(index));
        get((struct chunk_request){partition, segment, span, true, count - 1}, &bytes);
        assert(span[0].end_offset > offset);
        offset = span[0].end_offset;
    }
}

/* Adds the batches of a chunk that the request wants. */
static void add_batches(const struct remote_read *request, struct slice bytes,
                        struct log_read *read)
{
    struct slice taken = {bytes.block};
    struct view rest = slice_view(bytes);
    struct view batch;
    struct batch_header header;
    assert(read->part_count < LOG_READ_PARTS_INLINE);
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        bool is_first = read->total_bytes == 0;
        if (batch_last_offset(&header) < read->next_offset) {
            continue;
        }
        if ((read->total_bytes + batch.length > request->max_bytes &&
             !(is_first && request->whole_first)) ||
            (!is_first && header.base_offset >= request->below)) {
            break;
        }
        taken.data = taken.length == 0 ? batch.data : taken.data;
        taken.length += batch.length;
        read->base_offset = is_first ? header.base_offset : read->base_offset;
        read->next_offset = batch_last_offset(&header) + 1;
        read->total_bytes += batch.length;
    }
    if (taken.length > 0) {
        block_ref(taken.block);
        read->parts[read->part_count++] = (struct log_part){taken, .length_bytes = taken.length};
    }
}

enum status remote_read(const struct partition *partition, const struct remote_read *request,
                        struct log_read *read)
{
    const struct segment_list *list = partition_remote_segments(partition);
    const struct remote_segment *segment =
        segment_list_at(list, segment_list_find(list, request->offset));
    struct slice index = {0};
    assert(request->offset >= partition_start_offset(partition));
    *read = (struct log_read){read->few, .base_offset = -1, .next_offset = request->offset,
                              .is_in_old_segment = true};
    enum status status = get((struct chunk_request){partition, segment}, &index);
    while (status == STATUS_OK && read->part_count < LOG_READ_PARTS_INLINE &&
           read->next_offset < segment->end_offset) {
        struct chunk chunk = chunk_index_at(slice_view(index),
                                            chunk_index_find(slice_view(index), read->next_offset));
        const struct chunk_request wanted = {partition, segment, &chunk, read->part_count > 0};
        struct slice bytes;
        status = get(wanted, &bytes);
        if (status == STATUS_OK) {
            add_batches(request, bytes, read);
        }
        if (read->next_offset < chunk.end_offset) {
            break;
        }
        chunk_cache_release(cache_of(partition), wanted);
    }
    if (read->total_bytes > 0 && request->aborted != NULL) {
        chunk_index_aborted(slice_view(index), request->offset, read->next_offset, request->aborted,
                            request->context);
    }
    if (read->total_bytes > 0) {
        prefetch(partition, read->next_offset);
    }
    read->available_bytes = read->total_bytes;
    return read->total_bytes > 0 ? STATUS_OK : status;
}

struct search {
    const struct partition *partition;
    int64_t start_offset;
    int64_t timestamp_ms;
    struct batch_finder *finder;
    struct log_time_offset *found;
};

static enum status search_chunk(const struct search *search, struct view rest)
{
    struct view batch;
    struct batch_header header;
    enum status status = STATUS_NOT_FOUND;
    while (status == STATUS_NOT_FOUND && batch_next(&rest, &batch, &header) == STATUS_OK) {
        struct log_time_offset wanted = {search->start_offset, search->timestamp_ms};
        if (header.max_timestamp >= search->timestamp_ms &&
            batch_last_offset(&header) >= search->start_offset) {
            status = search->finder->find(search->finder, batch, &header, &wanted);
            *search->found = status == STATUS_OK ? wanted : *search->found;
        }
    }
    return status == STATUS_CORRUPT ? STATUS_IO : status;
}

static enum status search_segment(const struct search *search, const struct remote_segment *segment)
{
    struct slice index;
    assert(segment->end_offset > search->start_offset);
    enum status status = get((struct chunk_request){search->partition, segment}, &index);
    status = status == STATUS_OK ? STATUS_NOT_FOUND : status;
    for (uint32_t i = 0; status == STATUS_NOT_FOUND && i < chunk_index_count(slice_view(index));
         i++) {
        struct chunk chunk = chunk_index_at(slice_view(index), i);
        const struct chunk_request wanted = {search->partition, segment, &chunk};
        struct slice bytes;
        if (chunk.max_timestamp >= search->timestamp_ms &&
            chunk.end_offset > search->start_offset &&
            (status = get(wanted, &bytes)) == STATUS_OK) {
            status = search_chunk(search, slice_view(bytes));
            chunk_cache_release(cache_of(search->partition), wanted);
        }
    }
    return status;
}

enum status remote_read_find_time(const struct partition *partition, int64_t timestamp_ms,
                                  struct batch_finder *finder, struct log_time_offset *found)
{
    const struct segment_list *list = partition_remote_segments(partition);
    struct search search = {partition, partition_start_offset(partition), timestamp_ms, finder,
                            found};
    int64_t local_start = partition_log_start(partition->log);
    enum status status = STATUS_NOT_FOUND;
    assert(timestamp_ms >= 0 || timestamp_ms == READ_MAX_TIMESTAMP);
    if (search.start_offset == local_start) {
        return status;
    }
    if (timestamp_ms == READ_MAX_TIMESTAMP) {
        search.timestamp_ms = local_tier_max_timestamp(partition->log);
        for (size_t i = 0; i < list->count; i++) {
            int64_t newest_ms = segment_list_at(list, i)->max_timestamp;
            search.timestamp_ms = newest_ms > search.timestamp_ms ? newest_ms : search.timestamp_ms;
        }
    }
    for (size_t i = 0; i < list->count && status == STATUS_NOT_FOUND && search.timestamp_ms >= 0;
         i++) {
        const struct remote_segment *segment = segment_list_at(list, i);
        if (segment->base_offset < local_start && segment->max_timestamp >= search.timestamp_ms) {
            status = search_segment(&search, segment);
        }
    }
    return status;
}

uint64_t remote_read_generation(const struct partition *partition)
{
    return cache_of(partition) != NULL ? cache_of(partition)->generation : 0;
}

void remote_read_watch(struct partition *partition, struct watch *watch)
{
    struct chunk_cache *cache = cache_of(partition);
    assert(watch->wake != NULL && !list_contains(&watch->link));
    list_push_back(cache != NULL ? &cache->watches : &partition->watches, &watch->link);
}
