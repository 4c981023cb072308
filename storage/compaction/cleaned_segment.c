/* Every step of the swap can be repeated, because a missing file counts as already handled. */
#include "storage/compaction/cleaned_segment.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/flush/paced_removal.h"
#include "storage/verify/gap_entries.h"

/* Syncing along the way keeps the last sync, and the journal's writes behind it, short. */
enum { SYNC_AFTER_BYTES = 16 * 1024 * 1024 };
enum { RESERVED_BYTES = 16 * 1024 * 1024, OFFSET_DIGITS = 20 };

static void path_with(const char *directory, int64_t base_offset, int kind, const char *suffix,
                      char path[FILE_PATH_MAX])
{
    log_file_path(directory, base_offset, (enum log_file_kind)kind, path);
    size_t length = strlen(path);
    assert(length + 1 + strlen(suffix) < FILE_PATH_MAX);
    snprintf(path + length, FILE_PATH_MAX - length, ".%s", suffix);
}

static void temporary_path(const struct cleaned_segment *cleaned, int kind,
                           char path[FILE_PATH_MAX])
{
    char suffix[32];
    snprintf(suffix, sizeof suffix, "%016" PRIx64 ".tmp", cleaned->id);
    path_with(cleaned->directory, cleaned->base_offset, kind, suffix, path);
}

static void committed_path(const char *directory, int64_t base_offset, int64_t end_offset,
                           char path[FILE_PATH_MAX])
{
    assert(base_offset < end_offset);
    snprintf(path, FILE_PATH_MAX, "%.4000s/%020" PRId64 ".%020" PRId64 ".swap", directory,
             base_offset, end_offset);
}

/* Writing ----------------------------------------------------------------------------------- */

enum status cleaned_segment_begin(struct cleaned_segment *cleaned, int64_t base_offset,
                                  int64_t now_ms)
{
    assert(cleaned->segment == NULL && !cleaned->has_files);
    cleaned->segment = log_segment_new(base_offset, now_ms);
    cleaned->base_offset = base_offset;
    cleaned->has_files = true;
    enum status status = STATUS_OK;
    for (int kind = 0; kind < LOG_SEGMENT_FILES && status == STATUS_OK; kind++) {
        char path[FILE_PATH_MAX];
        temporary_path(cleaned, kind, path);
        status = file_open(path, FILE_WRITE | FILE_CREATE | FILE_EMPTY, &cleaned->files[kind]);
    }
    return status;
}

void cleaned_segment_note(struct cleaned_segment *cleaned, const struct batch_header *header)
{
    struct log_segment *segment = cleaned->segment;
    assert(header->base_offset >= cleaned->base_offset && !segment->finished);
    assert(batch_last_offset(header) - cleaned->base_offset <= INT32_MAX);
    gap_entries_index(segment, cleaned->index_interval_bytes, segment->size_bytes, header);
    segment->size_bytes += batch_size_bytes(header);
    assert(segment->size_bytes == segment->written_bytes + cleaned->batches.length);
}

static enum status append(const struct cleaned_segment *cleaned, int kind, uint64_t *size_bytes,
                          struct buffer *bytes)
{
    struct iovec part = {bytes->data, bytes->length};
    enum status status =
        bytes->length == 0
            ? STATUS_OK
            : write_pacer_write(cleaned->pacer, cleaned->files[kind], *size_bytes, &part, 1);
    *size_bytes += bytes->length;
    bytes->length = 0;
    return status;
}

/* A full disk would take the log writer offline, so the cleaner gives up first. */
static enum status check_space(const struct cleaned_segment *cleaned)
{
    uint64_t free_bytes = 0;
    uint64_t total_bytes = 0;
    if (cleaned->batches.length == 0) {
        return STATUS_OK;
    }
    enum status status = file_space(cleaned->directory, &free_bytes, &total_bytes);
    bool is_short = free_bytes < cleaned->batches.length + RESERVED_BYTES;
    return status == STATUS_OK && is_short ? STATUS_NO_SPACE : status;
}

enum status cleaned_segment_write(struct cleaned_segment *cleaned)
{
    struct log_segment *segment = cleaned->segment;
    struct file *log = cleaned->files[LOG_FILE_LOG];
    enum status status = check_space(cleaned);
    if (status == STATUS_OK) {
        status = append(cleaned, LOG_FILE_LOG, &segment->written_bytes, &cleaned->batches);
    }
    for (int kind = LOG_FILE_INDEX; kind < LOG_SEGMENT_FILES && status == STATUS_OK; kind++) {
        struct log_index *index = log_segment_index(segment, (enum log_file_kind)kind);
        status = append(cleaned, kind, &index->written_bytes, &index->pending);
        buffer_free(&index->pending);
    }
    if (status == STATUS_OK && segment->written_bytes - segment->synced_bytes >= SYNC_AFTER_BYTES) {
        segment->synced_bytes = segment->written_bytes;
        status = file_sync(log);
    }
    return status;
}

enum status cleaned_segment_end(struct cleaned_segment *cleaned, int64_t end_offset)
{
    struct log_segment *segment = cleaned->segment;
    assert(end_offset > cleaned->base_offset);
    cleaned->end_offset = end_offset;
    gap_entries_end(segment, end_offset);
    log_segment_end_times(segment);
    enum status status = cleaned_segment_write(cleaned);
    for (int kind = 0; kind < LOG_SEGMENT_FILES && status == STATUS_OK; kind++) {
        bool is_unused = kind == LOG_FILE_TXN_INDEX && segment->aborted.written_bytes == 0;
        status = is_unused ? STATUS_OK : file_sync(cleaned->files[kind]);
    }
    segment->synced_bytes = segment->written_bytes;
    segment->has_aborted_file = segment->aborted.written_bytes > 0;
    segment->on_disk = true;
    segment->finished = true;
    return status;
}

void cleaned_segment_discard(struct cleaned_segment *cleaned)
{
    for (int kind = 0; kind < LOG_SEGMENT_FILES && cleaned->has_files; kind++) {
        char path[FILE_PATH_MAX];
        temporary_path(cleaned, kind, path);
        enum status status = file_remove(path);
        (void)status; /* logged; the next open removes it */
    }
    cleaned->has_files = false;
}

void cleaned_segment_release(struct cleaned_segment *cleaned)
{
    for (int kind = 0; kind < LOG_SEGMENT_FILES; kind++) {
        file_unref(cleaned->files[kind]);
        cleaned->files[kind] = NULL;
    }
    if (cleaned->segment != NULL) {
        log_segment_free(NULL, cleaned->segment);
    }
    cleaned->segment = NULL;
    buffer_free(&cleaned->batches);
}

/* Swapping ---------------------------------------------------------------------------------- */

struct swap {
    const char *directory;
    int64_t base_offset; /* -1: none is committed */
    int64_t end_offset;
    enum status status;
    struct write_pacer *pacer;
};

static enum status unless_missing(enum status status)
{
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static bool remove_replaced(void *context, const char *name, bool is_directory)
{
    struct swap *swap = context;
    for (int kind = 0; kind < LOG_SEGMENT_FILES && !is_directory; kind++) {
        char path[FILE_PATH_MAX];
        int64_t offset;
        if (log_file_offset(name, log_file_suffix((enum log_file_kind)kind), &offset) &&
            offset > swap->base_offset && offset < swap->end_offset) {
            log_file_path(swap->directory, offset, (enum log_file_kind)kind, path);
            swap->status = unless_missing(paced_removal_remove(swap->pacer, swap->directory, path));
        }
    }
    return swap->status == STATUS_OK;
}

/* An empty .txnindex has served its purpose once it has replaced the old one. */
static enum status remove_if_empty(const char *path)
{
    struct file *file;
    uint64_t size = 0;
    enum status status = file_open(path, FILE_READ, &file);
    if (status == STATUS_OK) {
        status = file_size(file, &size);
        file_unref(file);
    }
    return unless_missing(status == STATUS_OK && size == 0 ? file_remove(path) : status);
}

enum status cleaned_segment_create_successor(const char *directory, int64_t end_offset)
{
    char path[FILE_PATH_MAX];
    struct file *file = NULL;
    log_file_path(directory, end_offset, LOG_FILE_LOG, path);
    enum status status = file_open(path, FILE_WRITE | FILE_CREATE, &file);
    file_unref(file);
    return status;
}

static enum status complete(struct swap *swap)
{
    char from[FILE_PATH_MAX];
    char to[FILE_PATH_MAX];
    enum status status = cleaned_segment_create_successor(swap->directory, swap->end_offset);
    status = status == STATUS_OK ? file_list(swap->directory, remove_replaced, swap) : status;
    status = status == STATUS_OK ? swap->status : status;
    for (int kind = LOG_FILE_INDEX; kind < LOG_SEGMENT_FILES && status == STATUS_OK; kind++) {
        path_with(swap->directory, swap->base_offset, kind, "swap", from);
        log_file_path(swap->directory, swap->base_offset, (enum log_file_kind)kind, to);
        status = unless_missing(file_rename(from, to));
    }
    log_file_path(swap->directory, swap->base_offset, LOG_FILE_TXN_INDEX, to);
    status = status == STATUS_OK ? remove_if_empty(to) : status;
    status = status == STATUS_OK ? file_sync_directory(swap->directory) : status;
    committed_path(swap->directory, swap->base_offset, swap->end_offset, from);
    log_file_path(swap->directory, swap->base_offset, LOG_FILE_LOG, to);
    struct file *replaced = paced_removal_hold(swap->pacer, to);
    status = status == STATUS_OK ? file_rename(from, to) : status;
    status = status == STATUS_OK ? file_sync_directory(swap->directory) : status;
    paced_removal_release(status == STATUS_OK ? swap->pacer : NULL, replaced);
    return status;
}

enum status cleaned_segment_swap(struct cleaned_segment *cleaned)
{
    char from[FILE_PATH_MAX];
    char to[FILE_PATH_MAX];
    assert(cleaned->has_files);
    enum status status = log_note_gaps(cleaned->directory);
    for (int kind = LOG_FILE_INDEX; kind < LOG_SEGMENT_FILES && status == STATUS_OK; kind++) {
        temporary_path(cleaned, kind, from);
        path_with(cleaned->directory, cleaned->base_offset, kind, "swap", to);
        status = file_rename(from, to);
    }
    status = status == STATUS_OK ? file_sync_directory(cleaned->directory) : status;
    temporary_path(cleaned, LOG_FILE_LOG, from);
    committed_path(cleaned->directory, cleaned->base_offset, cleaned->end_offset, to);
    status = status == STATUS_OK ? file_rename(from, to) : status;
    status = status == STATUS_OK ? file_sync_directory(cleaned->directory) : status;
    cleaned->has_files = status != STATUS_OK;
    struct swap swap = {cleaned->directory, cleaned->base_offset, cleaned->end_offset, STATUS_OK,
                        cleaned->pacer};
    return status == STATUS_OK ? complete(&swap) : status;
}

static bool find_committed(void *context, const char *name, bool is_directory)
{
    struct swap *swap = context;
    int64_t base_offset;
    int64_t end_offset;
    if (!is_directory && strlen(name) > OFFSET_DIGITS &&
        log_file_offset(name + OFFSET_DIGITS + 1, "swap", &end_offset) &&
        log_file_offset(name, name + OFFSET_DIGITS + 1, &base_offset) && base_offset < end_offset) {
        swap->base_offset = base_offset;
        swap->end_offset = end_offset;
    }
    return swap->base_offset < 0;
}

static bool remove_uncommitted(void *context, const char *name, bool is_directory)
{
    struct swap *swap = context;
    const char *suffix = strrchr(name, '.');
    if (!is_directory && suffix != NULL && strcmp(suffix, ".swap") == 0) {
        char path[FILE_PATH_MAX];
        snprintf(path, sizeof path, "%.3800s/%.255s", swap->directory, name);
        swap->status = unless_missing(file_remove(path));
    }
    return swap->status == STATUS_OK;
}

enum status cleaned_segment_recover(const char *directory)
{
    struct swap swap = {directory, -1, -1, STATUS_OK, NULL};
    enum status status = file_list(directory, find_committed, &swap);
    if (status == STATUS_OK && swap.base_offset >= 0) {
        status = file_sync_directory(directory); /* a killed process may not have got that far */
        status = status == STATUS_OK ? complete(&swap) : status;
    }
    status = status == STATUS_OK ? file_list(directory, remove_uncommitted, &swap) : status;
    return status == STATUS_OK ? swap.status : status;
}
