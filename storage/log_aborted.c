/* Entries rise by the marker's offset. A lookup finds the first candidate by binary search and
 * stops at the first entry whose last stable offset is beyond the range. */
#include "storage/log_aborted.h"

#include <assert.h>
#include <string.h>

#include "base/bytes.h"
#include "storage/log_content.h"
#include "storage/verify/log_checksums.h"

enum { ENTRY_VERSION = 0, ENTRIES_PER_READ = 120 };

/* Appends the entry's LOG_ABORTED_ENTRY_BYTES. */
static void aborted_txn_encode(const struct aborted_txn *txn, struct buffer *out)
{
    assert(txn->first_offset >= 0 && txn->first_offset < txn->last_offset);
    assert(txn->last_stable_offset <= txn->last_offset + 1);
    buffer_append_be16(out, ENTRY_VERSION);
    buffer_append_be64(out, (uint64_t)txn->producer_id);
    buffer_append_be64(out, (uint64_t)txn->first_offset);
    buffer_append_be64(out, (uint64_t)txn->last_offset);
    buffer_append_be64(out, (uint64_t)txn->last_stable_offset);
}

bool aborted_txn_decode(const uint8_t *bytes, struct aborted_txn *txn)
{
    *txn = (struct aborted_txn){.producer_id = (int64_t)load_be64(bytes + 2),
                                .first_offset = (int64_t)load_be64(bytes + 10),
                                .last_offset = (int64_t)load_be64(bytes + 18),
                                .last_stable_offset = (int64_t)load_be64(bytes + 26)};
    return load_be16(bytes) == ENTRY_VERSION && txn->producer_id >= 0 && txn->first_offset >= 0 &&
           txn->first_offset < txn->last_offset && txn->last_stable_offset >= 0 &&
           txn->last_stable_offset - 1 <= txn->last_offset;
}

void log_aborted_add(struct log_segment *segment, const struct aborted_txn *txn)
{
    aborted_txn_encode(txn, &segment->aborted.pending);
    aborted_txn_encode(txn, &segment->aborted_checksum.uncovered);
    segment->aborted_below = txn->last_offset + 1;
}

/* Lookup ------------------------------------------------------------------------------------ */

struct lookup {
    struct partition_log *log;
    int64_t from;
    int64_t to;
    void (*each)(void *context, int64_t producer_id, int64_t first_offset);
    void *context;
    struct buffer *entries; /* gets whole entries in place of `each`, unless it is null */
    bool is_complete;
    char path[FILE_PATH_MAX];
};

/* The number of the first entry whose marker is at or above lookup->from. */
static enum status find_first(struct lookup *lookup, struct log_index *index, size_t *first)
{
    size_t low = 0;
    size_t high = log_index_count(index);
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        uint8_t bytes[LOG_ABORTED_ENTRY_BYTES];
        struct aborted_txn txn;
        size_t count = 1;
        enum status status =
            log_index_read_many(lookup->log->shard, index, lookup->path, middle, bytes, &count);
        if (status != STATUS_OK) {
            return status;
        }
        if (!aborted_txn_decode(bytes, &txn)) {
            return STATUS_CORRUPT;
        }
        low = txn.last_offset < lookup->from ? middle + 1 : low;
        high = txn.last_offset < lookup->from ? high : middle;
    }
    *first = low;
    return STATUS_OK;
}

static enum status visit_entries(struct lookup *lookup, const uint8_t *bytes, size_t count)
{
    for (size_t i = 0; i < count && !lookup->is_complete; i++) {
        struct aborted_txn txn;
        if (!aborted_txn_decode(bytes + i * LOG_ABORTED_ENTRY_BYTES, &txn)) {
            return STATUS_CORRUPT;
        }
        if (txn.first_offset < lookup->to && lookup->entries != NULL) {
            aborted_txn_encode(&txn, lookup->entries);
        } else if (txn.first_offset < lookup->to) {
            lookup->each(lookup->context, txn.producer_id, txn.first_offset);
        }
        lookup->is_complete = txn.last_stable_offset >= lookup->to;
    }
    return STATUS_OK;
}

static enum status visit_segment(struct lookup *lookup, struct log_segment *segment)
{
    struct log_index *index = &segment->aborted;
    size_t number = 0;
    log_content_path(lookup->log, segment->base_offset, LOG_FILE_TXN_INDEX, lookup->path);
    enum status status = log_checksums_check_aborted(lookup->log, segment);
    if (status == STATUS_OK && segment->base_offset < lookup->from) {
        status = find_first(lookup, index, &number);
    }
    while (status == STATUS_OK && number < log_index_count(index) && !lookup->is_complete) {
        uint8_t bytes[ENTRIES_PER_READ * LOG_ABORTED_ENTRY_BYTES];
        size_t count = ENTRIES_PER_READ;
        status =
            log_index_read_many(lookup->log->shard, index, lookup->path, number, bytes, &count);
        status = status == STATUS_OK ? visit_entries(lookup, bytes, count) : status;
        number += count;
    }
    return status;
}

static enum status look_up(struct partition_log *log, int64_t from, int64_t to,
                           void (*each)(void *context, int64_t producer_id, int64_t first_offset),
                           void *context, struct buffer *entries)
{
    const struct log_content *content = log->content;
    if (content == NULL || from >= to) {
        return STATUS_OK;
    }
    struct lookup lookup; /* not zeroed: the path is large and this runs for every Fetch */
    lookup.log = log;
    lookup.from = from;
    lookup.to = to;
    lookup.each = each;
    lookup.context = context;
    lookup.entries = entries;
    lookup.is_complete = false;
    enum status status = STATUS_OK;
    for (size_t i = log_segment_at(content, from);
         i < content->segment_count && status == STATUS_OK && !lookup.is_complete; i++) {
        struct log_segment *segment = content->segments[i];
        if (log_index_count(&segment->aborted) > 0 && segment->aborted_below > from) {
            status = visit_segment(&lookup, segment);
        }
    }
    return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
}

enum status partition_log_aborted(struct partition_log *log, int64_t from, int64_t to,
                                  void (*each)(void *context, int64_t producer_id,
                                               int64_t first_offset),
                                  void *context)
{
    return look_up(log, from, to, each, context, NULL);
}

enum status log_aborted_copy(struct partition_log *log, int64_t from, int64_t to,
                             struct buffer *entries)
{
    assert(entries != NULL);
    return look_up(log, from, to, NULL, NULL, entries);
}

/* Recovery ---------------------------------------------------------------------------------- */

enum status log_aborted_trust(struct partition_log *log, struct log_segment *segment)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    uint64_t size = 0;
    log_content_path(log, segment->base_offset, LOG_FILE_TXN_INDEX, path);
    enum status status = file_open(path, FILE_READ, &file);
    if (status == STATUS_OK) {
        status = file_size(file, &size);
        file_unref(file);
    }
    segment->aborted.written_bytes = size - size % LOG_ABORTED_ENTRY_BYTES;
    segment->aborted_below = INT64_MAX;
    return status;
}

/* The length of the leading entries that are valid, rise, and end below the offset. */
static size_t valid_prefix(const struct buffer *bytes, int64_t base_offset, int64_t below)
{
    size_t length = 0;
    int64_t previous = base_offset - 1;
    struct aborted_txn txn;
    while (length + LOG_ABORTED_ENTRY_BYTES <= bytes->length &&
           aborted_txn_decode(bytes->data + length, &txn) && txn.last_offset > previous &&
           txn.last_offset < below) {
        previous = txn.last_offset;
        length += LOG_ABORTED_ENTRY_BYTES;
    }
    return length;
}

enum status log_aborted_recover(struct partition_log *log, struct log_segment *segment,
                                int64_t replayed_from)
{
    struct log_index *index = &segment->aborted;
    if (index->pending.length == 0 && !segment->has_aborted_file) {
        return STATUS_OK;
    }
    assert(index->flying.length == 0);
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    log_content_path(log, segment->base_offset, LOG_FILE_TXN_INDEX, path);
    enum status status =
        segment->has_aborted_file ? file_read_whole(path, INT32_MAX, &bytes) : STATUS_OK;
    size_t file_bytes = bytes.length;
    bytes.length = valid_prefix(&bytes, segment->base_offset, replayed_from);
    if (status == STATUS_OK && (bytes.length != file_bytes || index->pending.length > 0)) {
        buffer_append(&bytes, index->pending.data, index->pending.length);
        status = file_replace(path, buffer_view(&bytes), true);
    }
    log_index_free(log->shard, index);
    index->written_bytes = bytes.length;
    segment->has_aborted_file = true;
    segment->aborted_below = INT64_MAX;
    buffer_free(&bytes);
    return status;
}
