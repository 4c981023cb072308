/* The layout is flags:1 epochs_crc:4, and for each segment with aborted transactions base_offset:8
 * length:8 crc:4. The last batch's crc:4 follows if it is known. Each checksum covers only what is
 * below the checkpoint, and so is durable. */
#include "storage/verify/log_checksums.h"

#include <assert.h>

#include "base/bytes.h"
#include "base/log.h"
#include "io/problems.h"
#include "protocol/crc32c.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/log_aborted.h"
#include "storage/log_content.h"

enum { HEADER_BYTES = 5, SEGMENT_BYTES = 20, FLAG_UNORDERED_EPOCHS = 1, READ_BYTES = 16 * 1024 };

/* Retention moves the start of the first epoch, so that is left out. */
static uint32_t epochs_crc(const struct log_epochs *epochs, int64_t log_start, int64_t next_offset)
{
    uint32_t crc = 0;
    bool is_first = true;
    for (size_t i = 0; i < epochs->count && log_start < next_offset; i++) {
        const struct log_epoch *epoch = &epochs->entries[i];
        if (epoch->start_offset < next_offset &&
            (i + 1 == epochs->count || epoch[1].start_offset > log_start)) {
            uint8_t bytes[12];
            store_be32(bytes, (uint32_t)epoch->epoch);
            store_be64(bytes + 4, is_first ? 0 : (uint64_t)epoch->start_offset);
            crc = crc32c_extend(crc, (struct view){bytes, sizeof bytes});
            is_first = false;
        }
    }
    return crc;
}

static void cover_below(struct aborted_checksum *checksum, int64_t next_offset)
{
    assert(checksum->length_bytes % LOG_ABORTED_ENTRY_BYTES == 0);
    assert(checksum->uncovered.length % LOG_ABORTED_ENTRY_BYTES == 0);
    struct view entries = buffer_view(&checksum->uncovered);
    struct aborted_txn txn;
    size_t length = 0;
    while (length + LOG_ABORTED_ENTRY_BYTES <= entries.length &&
           (!aborted_txn_decode(entries.data + length, &txn) || txn.last_offset < next_offset)) {
        length += LOG_ABORTED_ENTRY_BYTES;
    }
    if (length > 0) {
        struct buffer rest = {0};
        checksum->crc = crc32c_extend(checksum->crc, view_slice(entries, 0, length));
        checksum->length_bytes += length;
        if (length < entries.length) {
            buffer_append(&rest, entries.data + length, entries.length - length);
        }
        buffer_free(&checksum->uncovered);
        checksum->uncovered = rest;
    }
}

void log_checksums_save(struct partition_log *log, int64_t log_start, int64_t next_offset,
                        struct buffer *out)
{
    const struct log_content *content = log->content;
    assert(content != NULL && next_offset <= content->synced_offset);
    *buffer_extend(out, 1) = content->has_unordered_epochs ? FLAG_UNORDERED_EPOCHS : 0;
    buffer_append_be32(out, epochs_crc(&content->epochs, log_start, next_offset));
    for (size_t i = 0; i < content->segment_count; i++) {
        struct aborted_checksum *checksum = &content->segments[i]->aborted_checksum;
        cover_below(checksum, next_offset);
        if (checksum->length_bytes > 0) {
            buffer_append_be64(out, (uint64_t)content->segments[i]->base_offset);
            buffer_append_be64(out, checksum->length_bytes);
            buffer_append_be32(out, checksum->crc);
        }
    }
    if (content->last_synced.end_offset == next_offset && log_start < next_offset) {
        buffer_append_be32(out, content->last_synced.crc);
    }
}

/* The cleaner rewrites the batches of all segments but the active one. */
bool log_checksums_match_last(const struct partition_log *log, const struct log_recovery *given,
                              const struct log_segment *segment, const struct batch_header *header)
{
    struct view saved = given->checksums;
    bool is_saved = saved.length % SEGMENT_BYTES == HEADER_BYTES + sizeof header->crc;
    bool may_be_cleaned = log_may_have_gaps(log) && segment != log_active(log->content);
    return !is_saved || may_be_cleaned || batch_last_offset(header) + 1 != given->next_offset ||
           load_be32(saved.data + saved.length - sizeof header->crc) == header->crc;
}

/* A copy of a compacted log may have rewritten batches, and knows an epoch only from its first
 * remaining batch on. After a truncation, the log may end in a gap. */
bool log_checksums_have_batch(const struct partition_log *log, const struct batch_header *header)
{
    int64_t last = batch_last_offset(header);
    if (last < log->start_offset || last >= log->next_offset) {
        return last < log->start_offset;
    }
    const struct log_content *content = log->content;
    int32_t epoch = partition_log_epoch_at(log, last);
    if (log_may_have_gaps(log)) {
        bool is_in_last_gap = content->last_batch.end_offset <= header->base_offset;
        return content->has_unordered_epochs ||
               (epoch <= header->leader_epoch &&
                (is_in_last_gap || header->leader_epoch <= partition_log_latest_epoch(log)));
    }
    /* The epochs may begin at a later log start, whose entry has yet to be applied again. */
    bool is_below_epochs =
        content->epochs.count > 0 && last < content->epochs.entries[0].start_offset;
    return (content->has_unordered_epochs || is_below_epochs || epoch == header->leader_epoch) &&
           (content->last_batch.end_offset != last + 1 || content->last_batch.crc == header->crc);
}

bool log_checksums_match_epochs(struct partition_log *log, const struct log_recovery *given)
{
    if (given->checksums.length < HEADER_BYTES) {
        return true;
    }
    log->content->has_unordered_epochs = (given->checksums.data[0] & FLAG_UNORDERED_EPOCHS) != 0;
    return load_be32(given->checksums.data + 1) ==
           epochs_crc(&log->content->epochs, given->log_start, given->next_offset);
}

/* STATUS_CORRUPT unless the file starts with `length` bytes of that CRC. */
static enum status compare_file(struct file *file, uint64_t length, uint32_t expected)
{
    uint32_t crc = 0;
    for (uint64_t at = 0; at < length; at += READ_BYTES) {
        uint8_t bytes[READ_BYTES];
        size_t wanted = length - at < READ_BYTES ? (size_t)(length - at) : READ_BYTES;
        size_t got = 0;
        enum status status = file_read(file, at, bytes, wanted, &got);
        if (status != STATUS_OK || got != wanted) {
            return status == STATUS_OK ? STATUS_CORRUPT : status;
        }
        crc = crc32c_extend(crc, (struct view){bytes, got});
    }
    return crc == expected ? STATUS_OK : STATUS_CORRUPT;
}

enum status log_checksums_match_aborted(struct partition_log *log, const struct log_recovery *given,
                                        bool *has_mismatch)
{
    assert(log->content->segment_count > 0);
    const struct log_content *content = log->content;
    for (size_t at = HEADER_BYTES; at + SEGMENT_BYTES <= given->checksums.length && !*has_mismatch;
         at += SEGMENT_BYTES) {
        const uint8_t *entry = given->checksums.data + at;
        int64_t base_offset = (int64_t)load_be64(entry);
        size_t number = log_segment_at(content, base_offset);
        bool is_cleaned =
            number + 1 < content->segment_count &&
            content->segments[number + 1]->base_offset <= log_cleaner_clean_offset(log);
        if (content->segments[number]->base_offset != base_offset || is_cleaned) {
            continue; /* deleted or compacted since the checkpoint */
        }
        char path[FILE_PATH_MAX];
        struct file *file = NULL;
        log_content_path(log, base_offset, LOG_FILE_TXN_INDEX, path);
        enum status status = file_open(path, FILE_READ, &file);
        if (status == STATUS_OK) {
            status = compare_file(file, load_be64(entry + 8), load_be32(entry + 16));
            file_unref(file);
        }
        if (status != STATUS_OK && status != STATUS_CORRUPT && status != STATUS_NOT_FOUND) {
            return status;
        }
        if (status != STATUS_OK) {
            log_warn("log", "%s is missing or does not match its checksum; rebuilding it.", path);
            log->shard->stats.index_rebuilds++;
            *has_mismatch = true;
        }
    }
    return STATUS_OK;
}

enum status log_checksums_load(struct partition_log *log)
{
    assert(log->content->flying == NULL);
    enum status status = STATUS_OK;
    for (size_t i = 0; i < log->content->segment_count && status == STATUS_OK; i++) {
        struct log_segment *segment = log->content->segments[i];
        struct aborted_checksum *checksum = &segment->aborted_checksum;
        buffer_free(&checksum->uncovered);
        if (segment->aborted.written_bytes > 0) {
            char path[FILE_PATH_MAX];
            log_content_path(log, segment->base_offset, LOG_FILE_TXN_INDEX, path);
            status = file_read_whole(path, INT32_MAX, &checksum->uncovered);
            checksum->uncovered.length -= checksum->uncovered.length % LOG_ABORTED_ENTRY_BYTES;
            cover_below(checksum, log->content->synced_offset);
        }
    }
    return status;
}

enum status log_checksums_check_aborted(struct partition_log *log, struct log_segment *segment)
{
    assert(segment->aborted_checksum.length_bytes <= segment->aborted.written_bytes);
    struct aborted_checksum *checksum = &segment->aborted_checksum;
    char path[FILE_PATH_MAX];
    struct file *file;
    if (checksum->is_corrupt || checksum->length_bytes == 0) {
        return checksum->is_corrupt ? STATUS_CORRUPT : STATUS_OK;
    }
    log_content_path(log, segment->base_offset, LOG_FILE_TXN_INDEX, path);
    enum status status =
        log_handle_open(log->shard, &segment->aborted.handle, path, FILE_WRITE, &file);
    if (status == STATUS_OK) {
        checksum->is_unverified |= !file_is_cached(file, 0, checksum->length_bytes);
    }
    if (status == STATUS_OK && checksum->is_unverified) {
        status = log_prefetch_require(log->shard->prefetch, file, 0, checksum->length_bytes);
        status = status == STATUS_OK ? compare_file(file, checksum->length_bytes, checksum->crc)
                                     : status;
        checksum->is_unverified = status != STATUS_OK;
    }
    if (status == STATUS_CORRUPT || status == STATUS_NOT_FOUND) {
        checksum->is_corrupt = true;
        log->shard->stats.corruptions++;
        problem_hold(
            PROBLEM_CORRUPT_INDEX,
            ABOUT(log, view_text(path), .topic = view_text(log->identity.topic)),
            "%s is missing or corrupt. Fetches with read_committed that need it fail on this "
            "broker; a restart rebuilds it.",
            path);
        return STATUS_CORRUPT;
    }
    return status;
}
