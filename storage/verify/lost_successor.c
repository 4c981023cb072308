/* A corrupt base offset also looks like a gap, so a gap needs a witness: a further batch, or
 * another file that has the same offsets. */
#include "storage/verify/lost_successor.h"

#include "base/log.h"
#include "io/clock.h"
#include "storage/compaction/cleaned_segment.h"
#include "storage/compaction/log_cleaner.h"

struct survivors {
    size_t count;
    struct batch_header first;
};

static void note_survivor(void *context, uint64_t position, const struct batch_header *header)
{
    (void)position;
    struct survivors *survivors = context;
    if (survivors->count++ == 0) {
        survivors->first = *header;
    }
}

/* For the last batch of the segment. STATUS_CORRUPT if no file confirms its offsets. */
static enum status find_witness(const struct partition_log *log, int64_t segment,
                                const struct batch_header *last)
{
    char path[FILE_PATH_MAX];
    bool is_confirmed = false;
    log_content_path(log, batch_last_offset(last) + 1, LOG_FILE_SNAPSHOT, path);
    enum status status = file_exists(path, &is_confirmed);
    if (status != STATUS_OK || is_confirmed || log_cleaner_clean_offset(log) > last->base_offset) {
        return status;
    }
    struct buffer times = {0};
    log_content_path(log, segment, LOG_FILE_TIME_INDEX, path);
    status = file_read_whole(path, INT32_MAX, &times);
    if (status == STATUS_OK && times.length >= LOG_TIME_ENTRY_BYTES) {
        struct log_time_entry entry =
            log_index_load_time(times.data + times.length - LOG_TIME_ENTRY_BYTES);
        is_confirmed = entry.timestamp_ms == last->max_timestamp &&
                       entry.offset == batch_last_offset(last) - segment;
    }
    buffer_free(&times);
    if (status == STATUS_IO || status == STATUS_NO_FILES) {
        return status;
    }
    return is_confirmed ? STATUS_OK : STATUS_CORRUPT;
}

/* A second batch after the gap confirms it. A single one needs cleaner-checkpoint, a producer
 * snapshot or the time index. */
enum status lost_successor_restore(struct partition_log *log, const struct batch_check *check)
{
    char directory[FILE_PATH_MAX];
    struct log_corruption found;
    struct survivors survivors = {0};
    struct batch_check rest = {.file = check->file,
                               .position = check->position,
                               .offset = check->end_offset,
                               .end = check->end,
                               .end_offset = check->segment + INT32_MAX,
                               .has_gaps = true,
                               .each = note_survivor,
                               .context = &survivors};
    if (!log->content->has_gaps || rest.position == rest.end) {
        return STATUS_CORRUPT;
    }
    enum status status = batch_check_run(&rest, rest.end, &found);
    if (status == STATUS_OK && survivors.count == 1) {
        status = find_witness(log, check->segment, &survivors.first);
    }
    log_directory_path(&log->identity, directory);
    status =
        status == STATUS_OK ? cleaned_segment_create_successor(directory, rest.offset) : status;
    status = status == STATUS_OK ? file_sync_directory(directory) : status;
    if (status == STATUS_OK) {
        log_content_add(log->content, rest.offset, clock_wall_ms());
        log_info("log", "The log in %s ended with a cleaned segment; added an empty one.",
                 directory);
    }
    return status;
}
