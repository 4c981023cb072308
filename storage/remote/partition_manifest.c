/* In its envelope, for each log: start offset, end offset, last epoch, count, and the segments.
 * The gaps of all logs follow. A manifest that release 0.3.0 has written has none. */
#include "storage/remote/partition_manifest.h"

#include <assert.h>

#include "base/bytes.h"

enum { LOG_HEAD_BYTES = 24, GAP_BYTES = 20, MANIFEST_MAX_BYTES = 256 * 1024 * 1024 };

size_t manifest_log_count(const struct manifest_log *log)
{
    assert(log->segments.length % sizeof(struct remote_segment) == 0);
    return log->segments.length / sizeof(struct remote_segment);
}

const struct remote_segment *manifest_log_at(const struct manifest_log *log, size_t number)
{
    assert(number < manifest_log_count(log));
    return (const struct remote_segment *)(const void *)log->segments.data + number;
}

uint64_t manifest_log_bytes(const struct manifest_log *log, int64_t offset)
{
    uint64_t bytes = 0;
    for (size_t i = manifest_log_count(log);
         i > 0 && manifest_log_at(log, i - 1)->end_offset > offset; i--) {
        bytes += manifest_log_at(log, i - 1)->size_bytes;
    }
    return bytes;
}

static struct manifest_gap *last_gap(const struct manifest_log *log)
{
    return log->gaps.length > 0
               ? (struct manifest_gap *)(void *)(log->gaps.data + log->gaps.length) - 1
               : NULL;
}

void manifest_log_add_gap(struct manifest_log *log, int64_t from, int64_t to)
{
    struct manifest_gap *last = last_gap(log);
    assert(from < to && (last == NULL || last->to <= from));
    if (last != NULL && last->to == from) {
        last->to = to;
    } else {
        buffer_append(&log->gaps, &(struct manifest_gap){from, to}, sizeof *last);
    }
}

bool manifest_log_find_gap(const struct manifest_log *log, int64_t offset, struct manifest_gap *gap)
{
    const struct manifest_gap *gaps = (const void *)log->gaps.data;
    for (size_t i = 0; i < log->gaps.length / sizeof *gaps; i++) {
        if (gaps[i].to > offset) {
            *gap = gaps[i];
            return true;
        }
    }
    return false;
}

struct manifest_gap manifest_log_range(const struct manifest_log *log, size_t number)
{
    const struct remote_segment *segment = manifest_log_at(log, number);
    int64_t from = number > 0 ? manifest_log_at(log, number - 1)->end_offset : log->start_offset;
    return (struct manifest_gap){from > segment->base_offset ? from : segment->base_offset,
                                 segment->end_offset < log->end_offset ? segment->end_offset
                                                                       : log->end_offset};
}

void partition_manifest_encode(const struct partition_manifest *manifest, struct buffer *out)
{
    envelope_begin(out);
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        const struct manifest_log *log = &manifest->logs[role];
        assert(log->start_offset >= 0 && log->start_offset <= log->end_offset);
        buffer_append_be64(out, (uint64_t)log->start_offset);
        buffer_append_be64(out, (uint64_t)log->end_offset);
        buffer_append_be32(out, (uint32_t)log->last_epoch);
        buffer_append_be32(out, (uint32_t)manifest_log_count(log));
        for (size_t i = 0; i < manifest_log_count(log); i++) {
            assert(i == 0 ||
                   manifest_log_at(log, i)->end_offset > manifest_log_at(log, i - 1)->end_offset);
            remote_segment_encode(manifest_log_at(log, i), out);
        }
    }
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        for (struct manifest_gap gap = {0};
             manifest_log_find_gap(&manifest->logs[role], gap.to, &gap);) {
            buffer_append_be32(out, (uint32_t)role);
            buffer_append_be64(out, (uint64_t)gap.from);
            buffer_append_be64(out, (uint64_t)gap.to);
        }
    }
    envelope_end(out);
}

static bool decode_log(struct view *bytes, struct manifest_log *log)
{
    assert(log->segments.length == 0);
    if (bytes->length < LOG_HEAD_BYTES) {
        return false;
    }
    log->start_offset = (int64_t)load_be64(bytes->data);
    log->end_offset = (int64_t)load_be64(bytes->data + 8);
    log->last_epoch = (int32_t)load_be32(bytes->data + 16);
    uint64_t length = LOG_HEAD_BYTES + (uint64_t)load_be32(bytes->data + 20) * REMOTE_SEGMENT_BYTES;
    if (length > bytes->length) {
        return false;
    }
    int64_t offset = 0;
    for (size_t at = LOG_HEAD_BYTES; at < length; at += REMOTE_SEGMENT_BYTES) {
        struct remote_segment segment;
        if (!remote_segment_decode(bytes->data + at, &segment) || segment.end_offset <= offset) {
            return false;
        }
        offset = segment.end_offset;
        buffer_append(&log->segments, &segment, sizeof segment);
    }
    *bytes = view_slice(*bytes, length, bytes->length - length);
    return log->start_offset >= 0 && log->start_offset <= log->end_offset &&
           log->end_offset < INT64_MAX / 2;
}

/* Stops at bytes that are not a valid gap of this log. */
static void decode_gaps(struct view *bytes, uint32_t role, struct manifest_log *log)
{
    int64_t min_offset = log->start_offset;
    while (bytes->length >= GAP_BYTES && load_be32(bytes->data) == role) {
        int64_t from = (int64_t)load_be64(bytes->data + 4);
        int64_t to = (int64_t)load_be64(bytes->data + 12);
        if (from < min_offset || from >= to || to > log->end_offset) {
            return;
        }
        manifest_log_add_gap(log, from, to);
        min_offset = to + 1;
        *bytes = view_slice(*bytes, GAP_BYTES, bytes->length - GAP_BYTES);
    }
}

enum status partition_manifest_decode(struct view bytes, struct partition_manifest *manifest)
{
    enum status status = envelope_open(&bytes);
    for (int role = 0; role < MANIFEST_LOGS && status == STATUS_OK; role++) {
        status = decode_log(&bytes, &manifest->logs[role]) ? STATUS_OK : STATUS_CORRUPT;
    }
    for (uint32_t role = 0; role < MANIFEST_LOGS && status == STATUS_OK; role++) {
        decode_gaps(&bytes, role, &manifest->logs[role]);
    }
    return status == STATUS_OK && bytes.length > 0 ? STATUS_CORRUPT : status;
}

enum status partition_manifest_read(struct object_store *store, const char *folder,
                                    const char *backup, struct partition_manifest *manifest,
                                    struct store_error *error)
{
    const struct object_name name = object_name("%s" LAYOUT_BACKUPS "%s", folder, backup);
    const struct object_range all = {.length = MANIFEST_MAX_BYTES, .is_whole = true};
    struct buffer bytes = {0};
    enum status status = object_get(store, name.text, all, &bytes, error);
    if (status == STATUS_OK) {
        status = partition_manifest_decode(buffer_view(&bytes), manifest);
        if (status != STATUS_OK) {
            store_fail(error, status, "%s: %s", name.text, status_text(status));
        }
    }
    buffer_free(&bytes);
    return status;
}

enum status partition_manifest_write(struct object_store *store, const char *folder,
                                     const char *backup, const struct partition_manifest *manifest,
                                     struct store_error *error)
{
    struct buffer bytes = {0};
    assert(backup[0] != '\0');
    partition_manifest_encode(manifest, &bytes);
    enum status status =
        object_put(store, object_name("%s" LAYOUT_BACKUPS "%s", folder, backup).text,
                   buffer_view(&bytes), error);
    buffer_free(&bytes);
    return status;
}

void manifest_log_free(struct manifest_log *log)
{
    buffer_free(&log->segments);
    buffer_free(&log->gaps);
    *log = (struct manifest_log){0};
}

void partition_manifest_free(struct partition_manifest *manifest)
{
    for (int role = 0; role < MANIFEST_LOGS; role++) {
        manifest_log_free(&manifest->logs[role]);
    }
}
