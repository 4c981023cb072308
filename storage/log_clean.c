/* What leaves a log: segments that are too old or too many, records deleted on request, the whole
 * log. Files are renamed by the writer at once (so that nothing finds them any more) and removed
 * after file.delete.delay.ms; who still reads one holds it open. A crash in between leaves names
 * that the next open or start removes. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/file_whole.h"
#include "io/random.h"
#include "io/work_watch.h"
#include "storage/arrivals.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/dirs/partition_dir.h"
#include "storage/flush/paced_removal.h"
#include "storage/log_content.h"
#include "storage/bypass/log_places.h"
#include "storage/segment_summaries.h"

/* Segments ---------------------------------------------------------------------------------- */

struct removal {
    struct log_job job;
    struct log_writer *writer;
    char *directory;
    int64_t base_offset;
    int64_t delay_ms;
    int64_t now_ms;
};

static const enum log_file_kind removed_kinds[] = {LOG_FILE_LOG, LOG_FILE_INDEX,
    LOG_FILE_TIME_INDEX, LOG_FILE_TXN_INDEX};
enum { REMOVED_KINDS = sizeof removed_kinds / sizeof removed_kinds[0] };

static enum status rename_segment(const char *directory, int64_t base_offset)
{
    for (size_t i = 0; i < REMOVED_KINDS; i++) {
        char path[FILE_PATH_MAX];
        char deleted[FILE_PATH_MAX];
        log_file_path(directory, base_offset, removed_kinds[i], path);
        file_path_format(deleted, "%s.deleted", path);
        enum status status = file_rename(path, deleted);
        status = status == STATUS_NO_SPACE ? file_remove(path) : status;
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) {
            return status;
        }
    }
    return STATUS_OK;
}

static enum status run_rename(struct log_job *job)
{
    struct removal *removal = container_of(job, struct removal, job);
    return rename_segment(removal->directory, removal->base_offset);
}

static enum status run_remove(struct log_job *job)
{
    work_watch_name("removing a segment");
    struct removal *removal = container_of(job, struct removal, job);
    enum status result = STATUS_OK;
    for (size_t i = 0; i < REMOVED_KINDS; i++) {
        char path[FILE_PATH_MAX];
        char deleted[FILE_PATH_MAX];
        log_file_path(removal->directory, removal->base_offset, removed_kinds[i], path);
        file_path_format(deleted, "%s.deleted", path);
        enum status status =
            paced_removal_remove(log_writer_pacer(removal->writer), removal->directory, deleted);
        result = status == STATUS_OK || status == STATUS_NOT_FOUND ? result : status;
    }
    return result;
}

static void free_removal(struct log_job *job, enum status status)
{
    (void)status; /* a file that could not be removed was logged, and is found at the next open */
    struct removal *removal = container_of(job, struct removal, job);
    free(removal->directory);
    free(removal);
}

/* When something may be removed, as a time of the writer: never 0, which means at once. */
static int64_t removal_time(int64_t now_ms, int64_t delay_ms)
{
    int64_t time_ms = delay_ms > INT64_MAX - (now_ms > 0 ? now_ms : 0) ? INT64_MAX
                                                                       : now_ms + delay_ms;
    return time_ms > 0 ? time_ms : 1;
}

/* Log writes queue behind renames, so few of them are queued at a time. */
enum { MAX_RENAMES = 32 };

static void drop_more(struct log_shard *shard)
{
    struct list_link *link;
    while (shard->renames < MAX_RENAMES && (link = list_pop_front(&shard->dropping)) != NULL) {
        log_drop_below_start(container_of(link, struct log_content, dropping)->log, shard->now_ms);
    }
}

static void renamed(struct log_job *job, enum status status)
{
    struct removal *removal = container_of(job, struct removal, job);
    job->shard->renames--;
    drop_more(job->shard);
    if (status != STATUS_OK) {
        free_removal(job, status);
        return;
    }
    removal->job.run = run_remove;
    removal->job.fatal = false;
    removal->job.even_offline = true;
    removal->job.is_background = true;
    removal->job.done = free_removal;
    removal->job.not_before_ms = removal_time(removal->now_ms, removal->delay_ms);
    log_writer_submit(removal->writer, job->shard, job);
}

void log_remove_files(struct partition_log *log, int64_t base_offset, int64_t now_ms)
{
    char directory[FILE_PATH_MAX];
    struct removal *removal = memory_new_zero(1, sizeof *removal);
    log_directory_path(&log->identity, directory);
    removal->directory = memory_copy_text(directory);
    removal->writer = log->shard->writer;
    removal->base_offset = base_offset;
    removal->delay_ms = log->shard->space.is_limited ? 0 : log->settings->file_delete_delay_ms;
    removal->now_ms = now_ms;
    removal->job.run = run_rename;
    removal->job.fatal = true; /* the next segment must not go before it: that is a gap */
    removal->job.done = renamed;
    log->shard->renames++;
    log_writer_submit(log->shard->writer, log->shard, &removal->job);
}

/* Whether the first segment may go: it is not the active one, the writer is through with it, and
 * the names of those behind it are on the disk. Else a power cut could take all segments. */
static bool can_drop_first(struct partition_log *log)
{
    struct log_content *content = log->content;
    if (content->segment_count < 2 || !content->segments[0]->finished
        || log_places_hold(content->places, content->segments[0]->base_offset)
        || (content->cleaner != NULL && content->cleaner->cleaning != NULL)) {
        return false;
    }
    if (content->segments[1]->finished
        || (content->segments[1]->on_disk && !content->names_unsynced)) {
        return true;
    }
    content->sync_wanted = true; /* and then it is looked at again */
    log_write_submit(log);
    return false;
}

/* Batches in memory that belong to the first segment are in its file; they go with it. */
static void drop_first(struct partition_log *log, int64_t now_ms)
{
    struct log_content *content = log->content;
    assert(content->segment_count > 1 && content->segments[0]->finished);
    int64_t base = content->segments[0]->base_offset;
    while (content->tail.written > 0 && log_tail_at(&content->tail, 0)->segment == base) {
        log_drop_tail(log, 1);
    }
    log_remove_files(log, base, now_ms);
    log_content_drop_segments(log, 1);
}

static void raise_start(struct partition_log *log, int64_t offset)
{
    if (offset <= log->start_offset) {
        return;
    }
    assert(offset <= log->next_offset);
    log->start_offset = offset;
    if (log_epochs_cut_front(&log->content->epochs, offset)) {
        log->content->epochs_changed = true;
    }
}

/* Whether the first segment lies wholly below the start offset. */
static bool is_below_start(const struct partition_log *log)
{
    const struct log_content *content = log->content;
    return content->segment_count > 1 && content->segments[1]->base_offset <= log->start_offset;
}

void log_drop_below_start(struct partition_log *log, int64_t now_ms)
{
    while (is_below_start(log) && can_drop_first(log)) {
        if (log->shard->renames >= MAX_RENAMES) {
            list_push_back_once(&log->shard->dropping, &log->content->dropping);
            return;
        }
        drop_first(log, now_ms);
    }
}

enum status partition_log_delete_records(struct partition_log *log, int64_t offset)
{
    if (offset > log->next_offset) {
        return STATUS_OUT_OF_RANGE;
    }
    if (log->content != NULL) {
        raise_start(log, offset);
        log_drop_below_start(log, log->shard->now_ms);
    }
    return STATUS_OK;
}

int64_t log_segment_newest_ms(const struct log_segment *segment)
{
    return segment->max_timestamp >= 0 ? segment->max_timestamp : segment->touched_ms;
}

static bool is_expired(const struct partition_log *log, size_t number, int64_t now_ms)
{
    const struct log_content *content = log->content;
    const struct log_segment *segment = content->segments[number];
    int64_t keep = log->settings->retention_ms;
    int64_t end = number + 1 < content->segment_count ? content->segments[number + 1]->base_offset
                                                      : log->next_offset;
    int64_t newest_ms = arrivals_newest_ms(arrivals_of(log), end, log_segment_newest_ms(segment));
    return keep >= 0 && (segment->size_bytes == 0 || now_ms - newest_ms > keep);
}

/* Whether a log of `size_bytes` is still as large as retention.bytes without its first segment. */
static bool is_surplus(const struct partition_log *log, const struct log_segment *segment,
    uint64_t size_bytes)
{
    int64_t keep = log->settings->retention_bytes;
    return keep >= 0 && size_bytes >= (uint64_t)keep
        && size_bytes - (uint64_t)keep >= segment->size_bytes;
}

/* The number of oldest segments that breach retention.ms or retention.bytes. The active segment
 * counts too, unless it is empty or must not roll. Held batches stay. */
static size_t count_deletable(const struct partition_log *log, int64_t now_ms)
{
    const struct log_content *content = log->content;
    bool keeps_active =
        log_active(content)->size_bytes == 0 || log_places_are_planned(content->places);
    size_t candidates = content->segment_count - (keeps_active ? 1 : 0);
    if (content->is_held) {
        candidates = log_segment_at(content, content->held_from);
    }
    uint64_t size = content->size_bytes;
    size_t gone = 0;
    while (gone < candidates
        && (is_expired(log, gone, now_ms)
            || is_surplus(log, content->segments[gone], size))) {
        size -= content->segments[gone]->size_bytes;
        gone++;
    }
    return gone;
}

/* Ends the active segment, so that it can go when its time comes. */
static void roll(struct partition_log *log, int64_t now_ms)
{
    log_roll(log, log->next_offset, now_ms);
    log_write_submit(log);
}

int64_t partition_log_retention_offset(const struct partition_log *log, int64_t now_ms)
{
    const struct log_content *content = log->content;
    if (content == NULL || content->segment_count == 0) {
        return log->start_offset;
    }
    size_t deletable = count_deletable(log, now_ms);
    return deletable == content->segment_count ? log->next_offset
                                               : content->segments[deletable]->base_offset;
}

/* The lowest offset that may have been appended within producer.id.expiration.ms. */
static int64_t recent_offset(const struct partition_log *log, int64_t now_ms)
{
    int64_t offset = INT64_MAX;
    for (size_t i = log->content != NULL ? log->content->segment_count : 0; i > 0; i--) {
        const struct log_segment *segment = log->content->segments[i - 1];
        if (now_ms - segment->touched_ms >= log->settings->producer_expire_ms) {
            break;
        }
        offset = segment->base_offset;
    }
    return offset;
}

static int64_t clean_up(struct partition_log *log, int64_t now_ms, bool raises_start)
{
    struct log_content *content = log->content;
    if (log->producers != NULL) {
        size_t gone = producer_state_expire(log->producers, log->settings->producer_expire_ms,
            recent_offset(log, now_ms));
        if (gone > 0 && content != NULL) {
            content->producers_changed = true;
        }
    }
    if (content == NULL || content->segment_count == 0 || log->status != STATUS_OK) {
        return log->start_offset;
    }
    arrivals_expire(log, now_ms);
    if (raises_start) {
        size_t deletable = count_deletable(log, now_ms);
        if (deletable == content->segment_count) {
            roll(log, now_ms);
        }
        raise_start(log, content->segments[deletable]->base_offset);
    }
    if ((log->settings->delete_old || log->identity.subdirectory != NULL)
        && log->start_offset == log->next_offset && log_active(content)->size_bytes > 0
        && !log_places_are_planned(content->places)) {
        roll(log, now_ms); /* every record is deleted */
    }
    log_drop_below_start(log, now_ms);
    segment_summaries_save(log);
    return log->start_offset;
}

int64_t partition_log_retention(struct partition_log *log, int64_t now_ms)
{
    return clean_up(log, now_ms, log->settings->delete_old);
}

void partition_log_clean_up(struct partition_log *log, int64_t now_ms)
{
    clean_up(log, now_ms, false);
}

/* Starting anew ----------------------------------------------------------------------------- */

struct restart {
    struct log_job job;
    char *directory;
    int64_t start_offset;
    size_t old_count;
    int64_t *old; /* base offsets of the segments that go */
    int64_t snapshots[LOG_SNAPSHOTS_KEPT]; /* which go with them; -1: none */
};

/* What is torn at the end of a log may be cut, what is torn before a segment may not. */
static enum status sync_last(const struct restart *restart)
{
    char path[FILE_PATH_MAX];
    struct file *file;
    log_file_path(restart->directory, restart->old[restart->old_count - 1], LOG_FILE_LOG, path);
    enum status status = file_open(path, FILE_WRITE, &file);
    if (status != STATUS_OK) {
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    status = file_sync(file);
    file_unref(file);
    return status;
}

/* An open looks for what stays. */
static enum status remove_snapshots(const struct restart *restart)
{
    enum status status = STATUS_OK;
    for (size_t i = 0; i < LOG_SNAPSHOTS_KEPT && status == STATUS_OK; i++) {
        char path[FILE_PATH_MAX];
        if (restart->snapshots[i] >= 0) {
            log_file_path(restart->directory, restart->snapshots[i], LOG_FILE_SNAPSHOT, path);
            status = file_remove(path);
            status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
        }
    }
    return status;
}

/* The new segment is on the disk before the first old one goes: after a power cut the log has what
 * its checkpoint vouches for, or it starts anew. It syncs by itself, not with what waits behind. */
static enum status run_restart(struct log_job *job)
{
    struct restart *restart = container_of(job, struct restart, job);
    char path[FILE_PATH_MAX];
    struct file *file;
    bool is_written;
    enum status status = file_exists(restart->directory, &is_written);
    if (status != STATUS_OK || !is_written) {
        return status;
    }
    status = sync_last(restart);
    if (status == STATUS_OK) {
        log_file_path(restart->directory, restart->start_offset, LOG_FILE_LOG, path);
        status = file_open(path, FILE_WRITE | FILE_CREATE, &file);
    }
    if (status == STATUS_OK) {
        file_unref(file);
        status = file_sync_directory(restart->directory);
    }
    for (size_t i = 0; i < restart->old_count && status == STATUS_OK; i++) {
        status = rename_segment(restart->directory, restart->old[i]);
    }
    if (status == STATUS_OK) {
        status = remove_snapshots(restart);
    }
    return status == STATUS_OK ? file_sync_directory(restart->directory) : status;
}

static void free_restart(struct log_job *job, enum status status)
{
    (void)status; /* a failure is the writer's */
    struct restart *restart = container_of(job, struct restart, job);
    free(restart->directory);
    free(restart->old);
    free(restart);
}

static void submit_restart(struct partition_log *log, int64_t start_offset)
{
    const struct log_content *content = log->content;
    char directory[FILE_PATH_MAX];
    struct restart *restart = memory_new_zero(1, sizeof *restart);
    log_directory_path(&log->identity, directory);
    restart->directory = memory_copy_text(directory);
    restart->start_offset = start_offset;
    restart->old = memory_new(content->segment_count * sizeof *restart->old);
    for (; restart->old_count < content->segment_count; restart->old_count++) {
        restart->old[restart->old_count] = content->segments[restart->old_count]->base_offset;
    }
    memcpy(restart->snapshots, content->snapshots, sizeof restart->snapshots);
    restart->job =
        (struct log_job){.run = run_restart, .done = free_restart, .fatal = true};
    log_writer_submit(log->shard->writer, log->shard, &restart->job);
}

/* Who waits for a flush gets it: of the log as it is then. */
static void move_waiters(struct list *from, struct list *to, int64_t target_offset)
{
    struct list_link *link;
    assert(from != to && list_is_empty(to));
    while ((link = list_pop_front(from)) != NULL) {
        container_of(link, struct log_waiter, link)->target_offset = target_offset;
        list_push_back(to, link);
    }
}

enum status partition_log_reset(struct partition_log *log, int64_t start_offset)
{
    assert(start_offset >= 0);
    enum status status = log_writer_status(log->shard->writer);
    if (status != STATUS_OK) {
        return status;
    }
    struct log_content *content = log->content;
    bool made = content != NULL && content->directory_made;
    bool durable = content != NULL && content->metadata_durable;
    bool gaps = content != NULL && content->has_gaps;
    if (content != NULL && content->segment_count > 0) {
        submit_restart(log, start_offset);
    }
    for (size_t i = 0; content != NULL && i < content->segment_count; i++) {
        log_remove_files(log, content->segments[i]->base_offset, log->shard->now_ms);
    }
    struct list waiters;
    list_init(&waiters);
    if (content != NULL) {
        move_waiters(&content->waiters, &waiters, start_offset);
    }
    log_content_free(log);
    producer_state_free(log->producers);
    log->producers = NULL;
    log->status = STATUS_OK;
    log->start_offset = start_offset;
    log->next_offset = start_offset;
    content = log_content_of(log);
    content->directory_made = made;
    content->metadata_durable = durable;
    content->has_gaps = gaps;
    content->epochs_changed = true;
    move_waiters(&waiters, &content->waiters, start_offset);
    log_content_add(content, start_offset, log->shard->now_ms);
    log_write_submit(log);
    return STATUS_OK;
}

/* The whole partition ----------------------------------------------------------------------- */

struct log_deletion {
    struct log_job job;
    struct log_writer *writer;
    struct log_shard *shard;
    char *directory;
    struct uuid topic_id;
    char *doomed;     /* its new name */
    char *data_path;
    int64_t delay_ms;
    enum status status; /* of the rename */
    void (*done)(void *context, enum status status);
    void *context;
};

/* Deletions that share one directory sync. */
struct deletion_batch {
    struct log_job job;
    size_t count;
    struct log_deletion *deletions[];
};

static enum status run_renames(struct log_job *job)
{
    work_watch_name("renaming deleted partitions");
    struct deletion_batch *batch = container_of(job, struct deletion_batch, job);
    bool has_renamed = false;
    for (size_t i = 0; i < batch->count; i++) {
        struct log_deletion *deletion = batch->deletions[i];
        enum partition_dir_owner owner;
        deletion->status = partition_dir_owner(deletion->directory, deletion->topic_id, &owner);
        if (deletion->status == STATUS_OK && owner == PARTITION_DIR_FOREIGN) {
            log_warn("log", "Not deleting %s: it belongs to another topic.", deletion->directory);
        }
        if (deletion->status != STATUS_OK) {
            log_warn("log", "Cannot delete %s: %s. Retrying at the next start.",
                     deletion->directory, status_text(deletion->status));
        }
        if (deletion->status != STATUS_OK || owner != PARTITION_DIR_OWN) {
            continue;
        }
        enum status status = file_rename(deletion->directory, deletion->doomed);
        status = status == STATUS_NO_SPACE ? file_remove_tree(deletion->directory) : status;
        has_renamed = has_renamed || status == STATUS_OK;
        deletion->status = status == STATUS_NOT_FOUND ? STATUS_OK : status;
    }
    return has_renamed ? file_sync_directory(batch->deletions[0]->data_path) : STATUS_OK;
}

static enum status run_remove_doomed(struct log_job *job)
{
    work_watch_name("removing a deleted partition");
    struct log_deletion *deletion = container_of(job, struct log_deletion, job);
    struct write_pacer *pacer = log_writer_pacer(deletion->writer);
    return paced_removal_step(pacer, deletion->doomed, &job->has_more);
}

static void free_deletion(struct log_job *job, enum status status)
{
    (void)status; /* what could not be removed was logged, and goes at the next start */
    struct log_deletion *deletion = container_of(job, struct log_deletion, job);
    free(deletion->directory);
    free(deletion->doomed);
    free(deletion->data_path);
    free(deletion);
}

static void doomed(struct log_deletion *deletion, enum status status)
{
    if (deletion->done != NULL) {
        deletion->done(deletion->context, status);
    }
    if (status != STATUS_OK) {
        free_deletion(&deletion->job, status);
        return;
    }
    deletion->job.run = run_remove_doomed;
    deletion->job.even_offline = true;
    deletion->job.is_background = true;
    deletion->job.done = free_deletion;
    deletion->job.not_before_ms = removal_time(deletion->shard->now_ms, deletion->delay_ms);
    log_writer_submit(deletion->writer, deletion->shard, &deletion->job);
}

static void renames_done(struct log_job *job, enum status status)
{
    struct deletion_batch *batch = container_of(job, struct deletion_batch, job);
    for (size_t i = 0; i < batch->count; i++) {
        doomed(batch->deletions[i], status == STATUS_OK ? batch->deletions[i]->status : status);
    }
    free(batch);
}

/* <topic>-<partition>.<32 digits>-delete, the topic shortened where the name gets too long. */
static char *doomed_path(const struct log_identity *identity)
{
    enum { NAME_MAX_BYTES = 255, REST_BYTES = 1 + 32 + 7 };
    char path[FILE_PATH_MAX];
    char partition[16];
    struct uuid unique = random_uuid();
    char digits[2 * UUID_BYTES + 1];
    for (size_t i = 0; i < UUID_BYTES; i++) {
        snprintf(digits + 2 * i, 3, "%02x", unique.bytes[i]);
    }
    int partition_length = snprintf(partition, sizeof partition, "-%d", (int)identity->partition);
    int topic_length = NAME_MAX_BYTES - REST_BYTES - partition_length;
    file_path_format(path, "%s/%.*s%s.%s-delete", identity->data_path, topic_length,
                     identity->topic, partition, digits);
    return memory_copy_text(path);
}

struct log_deletion *log_deletion_new(struct log_shard *shard,
    const struct log_identity *identity, int64_t file_delete_delay_ms,
    void (*done)(void *context, enum status status), void *context)
{
    char directory[FILE_PATH_MAX];
    struct log_deletion *deletion = memory_new_zero(1, sizeof *deletion);
    log_directory_path(identity, directory);
    deletion->directory = memory_copy_text(directory);
    deletion->topic_id = identity->topic_id;
    deletion->doomed = doomed_path(identity);
    deletion->data_path = memory_copy_text(identity->data_path);
    deletion->writer = shard->writer;
    deletion->shard = shard;
    deletion->delay_ms = file_delete_delay_ms;
    deletion->done = done;
    deletion->context = context;
    return deletion;
}

enum status log_subdirectory_remove(const struct log_identity *identity)
{
    char directory[FILE_PATH_MAX];
    assert(identity->subdirectory != NULL);
    log_directory_path(identity, directory);
    enum status status = file_remove_tree(directory);
    return status == STATUS_OK ? file_sync_parent(directory) : status;
}

void log_deletion_begin_batch(struct log_deletion *const *deletions, size_t count)
{
    assert(count > 0);
    struct deletion_batch *batch =
        memory_new_zero(1, sizeof *batch + count * sizeof batch->deletions[0]);
    batch->job = (struct log_job){.run = run_renames, .done = renames_done};
    batch->count = count;
    for (size_t i = 0; i < count; i++) {
        assert(deletions[i]->shard == deletions[0]->shard);
        batch->deletions[i] = deletions[i];
    }
    log_writer_submit(deletions[0]->writer, deletions[0]->shard, &batch->job);
}

void log_deletion_begin(struct log_deletion *deletion, enum status status)
{
    assert(!list_contains(&deletion->job.link));
    if (status == STATUS_OK) {
        log_deletion_begin_batch(&deletion, 1);
    } else {
        doomed(deletion, status);
    }
}
