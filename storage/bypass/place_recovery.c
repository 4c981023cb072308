/* Placed batches at startup: reading them, and giving a log its places back. */
#include <assert.h>

#include "io/file_whole.h"
#include "protocol/crc32c.h"
#include "storage/bypass/log_places.h"
#include "storage/log_content.h"

static bool note_first_segment(void *context, const char *name, bool is_directory)
{
    int64_t *first = context;
    int64_t offset;
    if (!is_directory && log_file_offset(name, log_file_suffix(LOG_FILE_LOG), &offset) &&
        (*first < 0 || offset < *first)) {
        *first = offset;
    }
    return true;
}

enum status log_first_segment(const struct log_identity *identity, int64_t *first)
{
    char directory[FILE_PATH_MAX];
    *first = -1;
    log_directory_path(identity, directory);
    return file_list_if_present(directory, note_first_segment, first);
}

enum status log_place_read(const struct log_identity *identity, struct log_location location,
                           size_t known_bytes, uint8_t *batch, size_t length)
{
    char directory[FILE_PATH_MAX];
    char path[FILE_PATH_MAX];
    struct batch_header header;
    struct file *file;
    size_t got = 0;
    assert(length >= known_bytes && location.segment >= 0);
    log_directory_path(identity, directory);
    log_file_path(directory, location.segment, LOG_FILE_LOG, path);
    enum status status = file_open(path, FILE_READ, &file);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_CORRUPT : status;
    }
    status = file_read(file, location.position + known_bytes, batch + known_bytes,
                       length - known_bytes, &got);
    file_unref(file);
    if (status == STATUS_OK &&
        (got != length - known_bytes ||
         batch_validate((struct view){batch, length}, &header) != STATUS_OK ||
         batch_size_bytes(&header) != length)) {
        return STATUS_CORRUPT;
    }
    return status;
}

/* Raft takes restored entries for durable, so this cannot be left to the log writer. */
static enum status sync_restored(struct partition_log *log)
{
    char path[FILE_PATH_MAX];
    struct file *file = NULL;
    struct resync *range = &log->content->places->unsynced;
    if (range->to == 0) {
        return STATUS_OK;
    }
    assert(log->content->flying == NULL);
    log_content_path(log, log_active(log->content)->base_offset, LOG_FILE_LOG, path);
    enum status status = file_open(path, FILE_WRITE, &file);
    status = status == STATUS_OK ? resync_run(path, range) : status;
    status = status == STATUS_OK ? file_sync(file) : status;
    file_unref(file);
    *range = (struct resync){0};
    if (status != STATUS_OK) {
        log_writer_fail(log->shard->writer, status);
    }
    return status;
}

enum status log_place_restore(struct partition_log *log, const struct log_place_request *request,
                              enum log_place_state state)
{
    const struct batch_header header = log_places_header(request);
    const struct log_segment *active = log->content != NULL ? log_active(log->content) : NULL;
    bool is_in_active = active != NULL && active->base_offset == request->location.segment;
    if (active == NULL || (header.base_offset >= log->next_offset && !is_in_active)) {
        return STATUS_CORRUPT;
    }
    log_places_add(log, request, &header)->is_headerless = state == LOG_PLACE_HEADERLESS;
    if (state != LOG_PLACE_UNSYNCED || !is_in_active) {
        return STATUS_OK; /* a segment is synced before its successor is created */
    }
    struct resync *range = &log->content->places->unsynced;
    enum status status = range->to != request->location.position ? sync_restored(log) : STATUS_OK;
    range->from = range->to == 0 ? request->location.position : range->from;
    range->to = request->location.position + request->batch.length;
    range->checked_end = range->to;
    range->crc = crc32c_extend(range->crc, slice_view(request->batch));
    return status;
}

enum status log_place_restored(struct partition_log *log)
{
    struct log_places *places = log->content != NULL ? log->content->places : NULL;
    enum status status = places != NULL ? sync_restored(log) : STATUS_OK;
    if (status == STATUS_OK && places != NULL && places->has_kept_tail) {
        assert(places->job == NULL);
        places->has_kept_tail = false;
        places->untrimmed = log_active(log->content)->base_offset;
        log_write_submit(log);
    }
    return status;
}
