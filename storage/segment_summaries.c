/* The file is an array of entries, of which a segment's last counts. An entry is a CRC-32C of the
 * rest, and FIELDS numbers of 8 bytes. */
#include "storage/segment_summaries.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/memory.h"
#include "io/work_watch.h"
#include "protocol/crc32c.h"
#include "storage/space/disk_space.h"
#include "storage/verify/segment_check.h"

enum { SUMMED_FILES = LOG_FILE_TIME_INDEX + 1 };

enum field {
    FIELD_BASE_OFFSET,
    FIELD_END_OFFSET,
    FIELD_FIRST_TIMESTAMP,
    FIELD_MAX_TIMESTAMP,
    FIELD_MAX_TIMESTAMP_OFFSET,
    FIELD_SIZES,
    FIELD_VERSIONS = FIELD_SIZES + SUMMED_FILES,
    FIELDS = FIELD_VERSIONS + SUMMED_FILES
};

enum { CRC_BYTES = 4, ENTRY_BYTES = CRC_BYTES + 8 * FIELDS, MAX_FILE_BYTES = 256 * 1024 * 1024 };
enum { MIN_SEGMENTS = 3, ENTRIES_PER_JOB = 256, SPARE_ENTRIES = 64 };

struct summary {
    int64_t fields[FIELDS];
};

struct saving {
    struct log_job job;
    char *directory;
    size_t first_entry; /* in the file */
    size_t count;
    struct summary summaries[];
};

static void path_in(const char *directory, char path[FILE_PATH_MAX])
{
    snprintf(path, FILE_PATH_MAX, "%.4000s/" SEGMENT_SUMMARIES_NAME, directory);
}

/* Whether the segment's files have the summary's sizes. Sets their versions. */
static bool read_versions(const char *directory, const struct summary *summary,
                          int64_t versions[SUMMED_FILES])
{
    for (int kind = 0; kind < SUMMED_FILES; kind++) {
        char path[FILE_PATH_MAX];
        struct file_facts facts;
        log_file_path(directory, summary->fields[FIELD_BASE_OFFSET], kind, path);
        if (file_stat(path, &facts) != STATUS_OK ||
            facts.size_bytes != (uint64_t)summary->fields[FIELD_SIZES + kind]) {
            return false;
        }
        versions[kind] = (int64_t)facts.version;
    }
    return true;
}

/* A segment that has changed meanwhile gets an entry of zeros, which is not valid. */
static enum status run_save(struct log_job *job)
{
    struct saving *saving = container_of(job, struct saving, job);
    uint8_t *bytes = memory_new_zero(saving->count, ENTRY_BYTES);
    bool has_any = false;
    work_watch_name("summarizing segments");
    for (size_t i = 0; i < saving->count; i++) {
        struct summary *summary = &saving->summaries[i];
        uint8_t *entry = bytes + i * ENTRY_BYTES;
        if (read_versions(saving->directory, summary, summary->fields + FIELD_VERSIONS)) {
            for (size_t field = 0; field < FIELDS; field++) {
                store_be64(entry + CRC_BYTES + 8 * field, (uint64_t)summary->fields[field]);
            }
            store_be32(entry, crc32c((struct view){entry + CRC_BYTES, ENTRY_BYTES - CRC_BYTES}));
            has_any = true;
        }
    }
    char path[FILE_PATH_MAX];
    struct file *file = NULL;
    const struct iovec part = {bytes, saving->count * ENTRY_BYTES};
    unsigned flags = FILE_WRITE | FILE_CREATE | (saving->first_entry == 0 ? FILE_EMPTY : 0);
    path_in(saving->directory, path);
    enum status status = has_any ? file_open(path, flags, &file) : STATUS_NOT_FOUND;
    if (status == STATUS_OK) {
        status = file_write(file, saving->first_entry * ENTRY_BYTES, &part, 1);
        file_unref(file);
    }
    free(bytes);
    return status;
}

static void saved(struct log_job *job, enum status status)
{
    (void)status; /* the next start reads these segments */
    struct saving *saving = container_of(job, struct saving, job);
    free(saving->directory);
    free(saving);
}

static void submit(struct partition_log *log, const struct summary *summaries, size_t count)
{
    char directory[FILE_PATH_MAX];
    struct saving *saving = memory_new_zero(1, sizeof *saving + count * sizeof *summaries);
    log_directory_path(&log->identity, directory);
    saving->job = (struct log_job){
        .run = run_save, .done = saved, .is_background = true, .is_replayable = true};
    saving->directory = memory_copy_text(directory);
    saving->first_entry = log->content->summary_entries;
    saving->count = count;
    memcpy(saving->summaries, summaries, count * sizeof *summaries);
    log->content->summary_entries += count;
    log_writer_submit(log->shard->writer, log->shard, &saving->job);
}

static bool is_sound(const struct log_segment *segment)
{
    const struct segment_check *check = segment->check;
    return segment->finished &&
           (check == NULL ||
            (check->corrupt_count == 0 && !check->has_bad_index && !check->lacks_timestamps));
}

void segment_summaries_save(struct partition_log *log)
{
    struct log_content *content = log->content;
    struct summary summaries[ENTRIES_PER_JOB];
    size_t count = 0;
    if (content->segment_count < MIN_SEGMENTS ||
        disk_space_is_full(log_writer_disk_space(log->shard->writer))) {
        return;
    }
    bool starts_anew = content->summary_entries > 2 * content->segment_count + SPARE_ENTRIES;
    content->summary_entries = starts_anew ? 0 : content->summary_entries;
    for (size_t i = 0; i + 1 < content->segment_count; i++) {
        struct log_segment *segment = content->segments[i];
        segment->is_summarized = segment->is_summarized && !starts_anew;
        if (segment->is_summarized || !is_sound(segment)) {
            continue;
        }
        segment->is_summarized = true;
        summaries[count++] = (struct summary){
            {segment->base_offset, content->segments[i + 1]->base_offset, segment->first_timestamp,
             segment->max_timestamp, segment->max_timestamp_offset, (int64_t)segment->size_bytes,
             (int64_t)segment->offsets.written_bytes, (int64_t)segment->times.written_bytes}};
        if (count == ENTRIES_PER_JOB) {
            submit(log, summaries, count);
            count = 0;
        }
    }
    if (count > 0) {
        submit(log, summaries, count);
    }
}

static void take(struct partition_log *log, const char *directory, const struct summary *summary,
                 size_t end)
{
    const int64_t *fields = summary->fields;
    size_t number = log_segment_at(log->content, fields[FIELD_BASE_OFFSET]);
    struct log_segment *segment = log->content->segments[number];
    int64_t versions[SUMMED_FILES];
    if (number >= end || segment->is_summarized ||
        segment->base_offset != fields[FIELD_BASE_OFFSET] ||
        log->content->segments[number + 1]->base_offset != fields[FIELD_END_OFFSET] ||
        (log->settings->compact && fields[FIELD_FIRST_TIMESTAMP] < 0) ||
        !read_versions(directory, summary, versions) ||
        memcmp(versions, fields + FIELD_VERSIONS, sizeof versions) != 0) {
        return;
    }
    segment->is_summarized = true;
    segment->first_timestamp = fields[FIELD_FIRST_TIMESTAMP];
    segment->max_timestamp = fields[FIELD_MAX_TIMESTAMP];
    segment->last_time_entry = fields[FIELD_MAX_TIMESTAMP];
    segment->max_timestamp_offset = fields[FIELD_MAX_TIMESTAMP_OFFSET];
    segment->offsets.written_bytes = (uint64_t)fields[FIELD_SIZES + LOG_FILE_INDEX];
    segment->times.written_bytes = (uint64_t)fields[FIELD_SIZES + LOG_FILE_TIME_INDEX];
}

void segment_summaries_load(struct partition_log *log, size_t end)
{
    char directory[FILE_PATH_MAX];
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    log_directory_path(&log->identity, directory);
    path_in(directory, path);
    if (file_read_whole(path, MAX_FILE_BYTES, &bytes) == STATUS_OK) {
        log->content->summary_entries = bytes.length / ENTRY_BYTES;
    }
    for (size_t i = log->content->summary_entries; i > 0; i--) {
        const uint8_t *entry = bytes.data + (i - 1) * ENTRY_BYTES;
        struct summary summary;
        for (size_t field = 0; field < FIELDS; field++) {
            summary.fields[field] = (int64_t)load_be64(entry + CRC_BYTES + 8 * field);
        }
        if (load_be32(entry) == crc32c((struct view){entry + CRC_BYTES, ENTRY_BYTES - CRC_BYTES})) {
            take(log, directory, &summary, end);
        }
    }
    buffer_free(&bytes);
}
