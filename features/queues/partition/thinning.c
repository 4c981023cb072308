/* The cache is a short list, with the most recently used batch first. */
#include "features/queues/partition/thinning.h"

#include <stdlib.h>

#include "base/memory.h"
#include "protocol/records.h"

/* A smaller batch is read and unpacked again for each response. */
enum { MIN_CACHED_BYTES = 32 * 1024 };

struct share_cached_batch {
    struct share_cached_batch *next;
    struct buffer records;         /* empty: it cannot be unpacked within the limit */
    struct record_iterator cursor; /* at the first record of the latest response */
    int64_t cursor_offset;         /* no record before the cursor has this offset or a later one */
};

static size_t bytes_of(const struct share_cached_batch *batch)
{
    return sizeof *batch + batch->records.capacity;
}

bool share_thinning_needs(struct share_thinning *thinning, const struct share_log_batch *batch)
{
    while (thinning->range < thinning->end && thinning->range->last_offset < batch->first) {
        thinning->range++;
    }
    return thinning->range < thinning->end && thinning->range->first_offset <= batch->last;
}

/* As after compaction, the header keeps its offsets and times, so the records keep their bytes.
 * False, with no change, if the batch is better sent whole. */
static bool thin(struct share_thinning *thinning, struct record_iterator iterator)
{
    const struct SHARE_ACQUIRED_RANGE *range = thinning->range;
    const struct SHARE_ACQUIRED_RANGE *end = thinning->end;
    struct buffer *out = &thinning->out;
    struct batch_header header = iterator.header;
    size_t start = out->length;
    buffer_extend(out, BATCH_HEADER_BYTES);
    header.record_count = 0;
    struct record record;
    enum status status = STATUS_OK;
    for (const uint8_t *at = iterator.left.data;
         range < end && iterator.left_count > 0 &&
         (status = record_next(&iterator, &record)) == STATUS_OK;
         at = iterator.left.data) {
        while (range < end && range->last_offset < record.offset) {
            range++;
        }
        if (range < end && range->first_offset <= record.offset) {
            buffer_append(out, at, (size_t)(iterator.left.data - at));
            header.record_count++;
        }
    }
    if (status != STATUS_OK || header.record_count == 0 ||
        out->length - start >= batch_size_bytes(&header)) {
        out->length = start;
        return false;
    }
    header.attributes &= ~BATCH_COMPRESSION_MASK;
    batch_seal(out->data + start, out->length - start, &header);
    return true;
}

static bool thin_cached(struct share_thinning *thinning, struct share_cached_batch *batch)
{
    int64_t offset = thinning->range->first_offset;
    if (offset < batch->cursor_offset) {
        batch->cursor = record_iterator_start(&batch->cursor.header, buffer_view(&batch->records));
    }
    batch->cursor_offset = offset;
    struct record record;
    for (struct record_iterator next = batch->cursor;
         record_next(&next, &record) == STATUS_OK && record.offset < offset;) {
        batch->cursor = next;
    }
    return thin(thinning, batch->cursor);
}

/* Compaction keeps a batch's base offset, and changes its size. */
static struct share_cached_batch *find(struct share_batch_cache *cache, int64_t base_offset,
                                       size_t size)
{
    for (struct share_cached_batch **at = &cache->newest; *at != NULL; at = &(*at)->next) {
        struct share_cached_batch *batch = *at;
        if (batch->cursor.header.base_offset == base_offset &&
            batch_size_bytes(&batch->cursor.header) == size) {
            *at = batch->next;
            batch->next = cache->newest;
            return cache->newest = batch;
        }
    }
    return NULL;
}

bool share_thinning_add_cached(struct share_thinning *thinning, int64_t base_offset, size_t size)
{
    struct share_cached_batch *batch = find(thinning->cache, base_offset, size);
    return batch != NULL && thin_cached(thinning, batch);
}

static struct share_cached_batch *keep(struct share_batch_cache *cache,
                                       const struct batch_header *header, struct view records)
{
    struct share_cached_batch *batch = memory_new_zero(1, sizeof *batch);
    buffer_append(&batch->records, records.data, records.length);
    batch->cursor = record_iterator_start(header, buffer_view(&batch->records));
    batch->next = cache->newest;
    cache->bytes += bytes_of(batch);
    return cache->newest = batch;
}

static bool unpack_and_thin(struct share_thinning *thinning, struct view batch)
{
    struct batch_header header;
    size_t credit = SHARE_MAX_UNPACKED_BYTES - thinning->unpacked_bytes;
    if (credit == 0 || batch_read_header(batch, &header) != STATUS_OK ||
        find(thinning->cache, header.base_offset, batch.length) != NULL) {
        return false;
    }
    struct buffer scratch = {0};
    struct view records;
    bool is_thinned = false;
    if (batch_unpack(batch, &header, credit, &scratch, &records) == STATUS_OK) {
        thinning->unpacked_bytes += records.length;
        is_thinned = records.length < MIN_CACHED_BYTES
                         ? thin(thinning, record_iterator_start(&header, records))
                         : thin_cached(thinning, keep(thinning->cache, &header, records));
    } else {
        thinning->unpacked_bytes = SHARE_MAX_UNPACKED_BYTES;
        if (credit == SHARE_MAX_UNPACKED_BYTES) {
            keep(thinning->cache, &header, VIEW_EMPTY);
        }
    }
    buffer_free(&scratch);
    return is_thinned;
}

void share_thinning_add(struct share_thinning *thinning, struct view batch)
{
    if (!unpack_and_thin(thinning, batch)) {
        buffer_append(&thinning->out, batch.data, batch.length);
    }
}

void share_batch_cache_trim(struct share_batch_cache *cache, int64_t offset, size_t max_bytes)
{
    cache->bytes = 0;
    for (struct share_cached_batch **at = &cache->newest; *at != NULL;) {
        struct share_cached_batch *batch = *at;
        if (batch_last_offset(&batch->cursor.header) >= offset &&
            cache->bytes + bytes_of(batch) <= max_bytes) {
            cache->bytes += bytes_of(batch);
            at = &batch->next;
        } else {
            *at = batch->next;
            buffer_free(&batch->records);
            free(batch);
        }
    }
}
