/* The age of a group's next record. Each partition caches its last searches, so a stopped group
 * costs no read, and a search through many aborted batches continues where it stopped. */
#include "base/memory.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/read.h"
#include "broker/replica/read/remote_read.h"
#include "broker/replica/tiering/tier_log.h"
#include "io/clock.h"
#include "protocol/records.h"
#include "protocol/steering.h"
#include "storage/producer_state.h"

enum { MAX_CACHED = 16, MAX_READS = 8, READ_BYTES = 128 * 1024 };

struct search {
    int64_t offset;
    int64_t position; /* all batches from the offset up to here are hidden */
    int64_t timestamp_ms;
    int64_t producer_id;
    bool is_found;
};

struct age_cache {
    int32_t epoch; /* another leader may have replaced the records */
    int32_t count;
    struct search searches[]; /* the most recently used is last */
};

/* Removes the search from the cache, or starts one. */
static struct search take_search(struct partition *partition, int64_t offset)
{
    struct age_cache *cache = partition->ages;
    struct search search = {offset, offset};
    int32_t kept = 0;
    if (cache == NULL) {
        return search;
    }
    for (int32_t i = 0; i < cache->count && cache->epoch == partition_epoch(partition); i++) {
        if (cache->searches[i].offset == offset) {
            search = cache->searches[i];
        } else if (i > 0 || cache->count < MAX_CACHED) {
            cache->searches[kept++] = cache->searches[i];
        }
    }
    cache->count = kept;
    return search;
}

static void put_search(struct partition *partition, struct search search)
{
    int32_t count = partition->ages != NULL ? partition->ages->count : 0;
    struct age_cache *cache =
        memory_resize(partition->ages, 1, sizeof *cache + (size_t)(count + 1) * sizeof search);
    cache->epoch = partition_epoch(partition);
    cache->count = count + 1;
    cache->searches[count] = search;
    partition->ages = cache;
}

static void visit(void *context, const struct read_batch *batch)
{
    struct search *search = context;
    const struct batch_header *header = batch->header;
    if (search->is_found) {
        return;
    }
    if (batch->is_hidden) {
        search->position = batch->last_offset + 1;
        return;
    }
    bool is_first = search->position <= batch->first_offset &&
                    !batch_has(header, BATCH_LOG_APPEND_TIME) &&
                    !batch_has(header, BATCH_DELETE_HORIZON);
    search->is_found = true;
    search->timestamp_ms = is_first ? header->base_timestamp : header->max_timestamp;
    search->producer_id =
        batch->first_offset <= search->offset ? header->producer_id : ANY_PRODUCER_ID;
}

static enum read_outcome read_step(struct replica_reader *reader, struct partition *partition,
                                   struct search *search)
{
    struct search next = *search;
    struct read_result result = {0};
    bool is_stable = search->position < replica_end(partition, READ_COMMITTED);
    const struct read_request request = {
        .offset = search->position,
        .isolation = is_stable ? READ_COMMITTED : READ_UNCOMMITTED,
        .max_bytes = search->position <= search->offset + 1 ? 1 : READ_BYTES,
        .whole_first = true,
        .each = visit,
        .context = &next};
    enum read_outcome outcome = replica_read(reader, partition, &request, &result);
    if (outcome == READ_OK) {
        *search = next;
        if (result.batches.total_bytes == 0) {
            search->position = replica_end(partition, request.isolation);
        }
    }
    read_result_release(&result);
    return outcome;
}

static enum read_outcome find(struct replica_reader *reader, struct partition *partition,
                              int64_t offset, struct search *result)
{
    int64_t end = replica_end(partition, READ_UNCOMMITTED);
    struct search search = take_search(partition, offset);
    enum read_outcome outcome = READ_OK;
    /* Compaction may have removed the record since, and an open transaction may yet abort. */
    search.is_found &= search.position >= replica_clean_offset(partition);
    for (int i = 0;
         i < MAX_READS && outcome == READ_OK && !search.is_found && search.position < end; i++) {
        outcome = read_step(reader, partition, &search);
    }
    *result = search;
    search.is_found &= search.position < replica_end(partition, READ_COMMITTED);
    put_search(partition, search);
    return outcome;
}

enum read_outcome replica_skip_hidden(struct replica_reader *reader, struct partition *partition,
                                      int64_t *offset)
{
    if (*offset < replica_local_start(partition) || *offset < partition_start_offset(partition) ||
        *offset >= replica_end(partition, READ_COMMITTED)) {
        return READ_OK;
    }
    struct search search;
    enum read_outcome outcome = find(reader, partition, *offset, &search);
    if (outcome == READ_OK) {
        *offset = search.position;
    }
    return outcome;
}

static int64_t age_of(int64_t timestamp_ms)
{
    int64_t now_ms = clock_wall_ms();
    return timestamp_ms < 0 ? -1 : now_ms > timestamp_ms ? now_ms - timestamp_ms : 0;
}

/* The last offset of a segment may be a marker, so the caller and this skip it. */
static int64_t remote_age(const struct partition *partition, int64_t offset)
{
    const struct segment_list *list = partition_remote_segments(partition);
    size_t index = segment_list_find(list, offset + 1);
    return index < list->count ? age_of(segment_list_at(list, index)->max_timestamp) : -1;
}

enum read_outcome replica_record_age(struct replica_reader *reader, struct partition *partition,
                                     int64_t offset, struct record_age *age)
{
    int64_t start = partition_start_offset(partition);
    int64_t end = replica_end(partition, READ_UNCOMMITTED);
    int64_t first = offset > start ? offset : start;
    if (partition->tiers != NULL && remote_read_is_needed(partition, &first)) {
        if (first + 1 < replica_local_start(partition) || first + 1 == end) {
            *age = (struct record_age){remote_age(partition, first), ANY_PRODUCER_ID, -1};
            return READ_OK;
        }
        first++;
    }
    struct search search;
    enum read_outcome outcome = find(reader, partition, first, &search);
    age->age_ms = search.is_found ? age_of(search.timestamp_ms) : search.position >= end ? 0 : -1;
    age->producer_id = search.is_found && first == offset ? search.producer_id : ANY_PRODUCER_ID;
    int64_t stable = replica_end(partition, READ_COMMITTED);
    bool is_held = search.is_found && first <= stable && search.position >= stable;
    age->holder_id = is_held ? producer_state_first_open_id(replica_producers(partition)) : -1;
    return outcome;
}
