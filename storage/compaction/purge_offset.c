/* The offset below which a log may lack tombstones and markers, and holds no record that needs one.
 * The file `purge-offset` has it in decimal. It is written before the first such record is removed,
 * so that a log never passes for more complete than it is. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/memory.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/log_content.h"

enum { OFFSET_TEXT_BYTES = 24 };

struct save {
    struct log_job job;
    int64_t offset;
    char path[FILE_PATH_MAX];
};

static void path_of(const struct partition_log *log, char path[FILE_PATH_MAX])
{
    char directory[FILE_PATH_MAX];
    log_directory_path(&log->identity, directory);
    snprintf(path, FILE_PATH_MAX, "%.4000s/" PURGE_OFFSET_NAME, directory);
}

void log_cleaner_allow_purge(struct partition_log *log, int64_t offset)
{
    int64_t clean_offset = log_cleaner_clean_offset(log);
    offset = partition_log_size_bytes(log) > 0 && clean_offset < offset ? clean_offset : offset;
    if (offset > log_cleaner_allowed_offset(log)) {
        log_content_of(log);
        cleaner_state_of(log)->allowed_offset = offset;
    }
}

bool log_cleaner_can_copy_from(const struct partition_log *log, int64_t source_allowed_offset)
{
    return partition_log_size_bytes(log) == 0 || partition_log_end(log) >= source_allowed_offset ||
           log_cleaner_allowed_offset(log) >= source_allowed_offset;
}

static enum status run_save(struct log_job *job)
{
    const struct save *save = container_of(job, struct save, job);
    char text[OFFSET_TEXT_BYTES];
    snprintf(text, sizeof text, "%" PRId64 "\n", save->offset);
    return file_replace(save->path, view_text(text), true);
}

static void saved(struct log_job *job, enum status status)
{
    (void)status; /* a failure takes the writer offline */
    free(container_of(job, struct save, job));
}

void log_cleaner_save_allowed(struct partition_log *log)
{
    struct cleaner_state *state = log->content == NULL ? NULL : log->content->cleaner;
    if (state == NULL || state->allowed_offset == state->saved_allowed_offset ||
        !log->content->directory_made) {
        return;
    }
    assert(state->allowed_offset > state->saved_allowed_offset);
    struct save *save = memory_new(sizeof *save);
    save->job = (struct log_job){.run = run_save, .done = saved, .fatal = true};
    save->offset = state->allowed_offset;
    path_of(log, save->path);
    state->saved_allowed_offset = state->allowed_offset;
    log_writer_submit(log->shard->writer, log->shard, &save->job);
}

enum status cleaner_state_load_allowed(struct partition_log *log)
{
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    path_of(log, path);
    enum status status = file_read_whole(path, OFFSET_TEXT_BYTES, &bytes);
    char *text = view_copy_text(buffer_view(&bytes));
    char *end;
    int64_t offset = strtoll(text, &end, 10);
    bool is_valid = end != text && *end == '\n' && offset >= 0;
    free(text);
    buffer_free(&bytes);
    if (status != STATUS_OK && status != STATUS_LIMIT) {
        return status;
    }
    if (is_valid) {
        cleaner_state_of(log)->allowed_offset = offset;
        cleaner_state_of(log)->saved_allowed_offset = offset;
    } else {
        log_warn("cleaner", "%s is corrupt; ignoring it.", path);
    }
    return STATUS_OK;
}
