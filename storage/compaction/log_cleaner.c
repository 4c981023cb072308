/* One cleaning, driven from the shard:
 *
 *   flush -> step ... step -> swap -> step ... -> save the checkpoint -> clean up
 *
 * The flush makes the markers that decide the range's transactions, and their index entries,
 * durable. A swap changes the log in memory first and the files afterwards; meanwhile readers use
 * the cleaned segment's open files, because its names still belong to the old one. Retention does
 * not remove segments during a cleaning. */
#include "storage/compaction/log_cleaner.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "io/random.h"
#include "io/work_watch.h"
#include "storage/cache/log_cache.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/compaction/log_rewrite.h"
#include "storage/log_content.h"
#include "storage/verify/log_repair.h"
#include "storage/verify/segment_check.h"

enum { FIRST_RETRY_MS = 1000, MAX_RETRY_MS = 60000, THROTTLE_BURST_MS = 250 };

struct cleaning {
    struct log_job job;
    struct list_link paused; /* in the shard's paused_cleanings */
    struct log_shard *shard;
    struct partition_log *log; /* null after the log was closed; only the shard reads it */
    char *directory;
    struct source_segment *segments;
    struct log_rewrite rewrite;
    struct cleaner_checkpoint checkpoint; /* the next one */
    int64_t min_horizon_ms;
    uint64_t repairs; /* the shard's count at the start */
    struct cleaner_limits limits;
    struct cleaning_result result;
    double next_step_ms; /* by the throttle, on the monotonic clock */
    void (*done)(void *context, const struct cleaning_result *result);
    void *context;
};

static void advance(struct cleaning *cleaning);

static struct cleaning *cleaning_of(struct log_job *job)
{
    return container_of(job, struct cleaning, job);
}

static void submit_to_writer(struct cleaning *cleaning, struct log_job job)
{
    assert(!list_contains(&cleaning->paused) && !list_contains(&cleaning->job.link));
    struct log_shard *shard = cleaning->shard;
    cleaning->job = job;
    log_writer_submit(shard->writer, shard, &cleaning->job);
}

/* Ending ------------------------------------------------------------------------------------ */

static enum status run_cleanup(struct log_job *job)
{
    struct log_rewrite *rewrite = &cleaning_of(job)->rewrite;
    cleaned_segment_discard(&rewrite->output);
    log_rewrite_free(rewrite);
    return STATUS_OK;
}

static void note_failure(struct partition_log *log, enum status status)
{
    struct cleaner_state *state = log->content->cleaner;
    bool is_permanent = status == STATUS_CORRUPT || status == STATUS_LIMIT;
    state->failure = status;
    state->backoff_ms = state->backoff_ms == 0 ? FIRST_RETRY_MS : state->backoff_ms * 2;
    state->backoff_ms = state->backoff_ms < MAX_RETRY_MS ? state->backoff_ms : MAX_RETRY_MS;
    state->retry_ms = is_permanent ? UINT64_MAX : clock_monotonic_ms() + state->backoff_ms;
    const struct view topic = view_text(log->identity.topic);
    const struct problem_about about = {log, topic, .topic = topic};
    if (is_permanent) {
        problem_hold(PROBLEM_COMPACTION_FAILED, about,
                     "Cannot compact the log of %s-%d: %s. It stays readable, but is not compacted "
                     "until it is repaired or the broker restarts.",
                     log->identity.topic, (int)log->identity.partition, status_text(status));
    } else {
        problem_note(PROBLEM_COMPACTION_FAILED, about,
                     "Cannot compact the log of %s-%d: %s. Retrying within a minute.",
                     log->identity.topic, (int)log->identity.partition, status_text(status));
    }
}

static void cleaned_up(struct log_job *job, enum status status)
{
    (void)status; /* the next open removes the temporary files */
    struct cleaning *cleaning = cleaning_of(job);
    struct partition_log *log = cleaning->log;
    if (log != NULL) {
        assert(log->content->cleaner->cleaning == cleaning);
        log->content->cleaner->cleaning = NULL;
        bool may_be_repaired = cleaning->result.status == STATUS_CORRUPT &&
                               cleaning->repairs != log->shard->stats.repairs;
        if (cleaning->result.status == STATUS_OK) {
            log->content->cleaner->failure = STATUS_OK;
            log->content->cleaner->backoff_ms = 0;
            problem_clear(PROBLEM_COMPACTION_FAILED, log);
        } else if (cleaning->result.status != STATUS_CLOSED && !may_be_repaired) {
            note_failure(log, cleaning->result.status);
        }
        if (cleaning->result.status == STATUS_CORRUPT && cleaning->segments != NULL) {
            log_verify_segment(log, cleaning->segments[cleaning->rewrite.number].base_offset);
        }
        log_drop_below_start(log, log->shard->now_ms);
    } else {
        cleaning->result.status = STATUS_CLOSED;
    }
    log_rewrite_free(&cleaning->rewrite);
    cleaning->done(cleaning->context, &cleaning->result);
    free(cleaning->segments);
    free(cleaning->directory);
    free(cleaning);
}

static void end(struct cleaning *cleaning, enum status status)
{
    const struct offset_map *map = cleaning->rewrite.filter.map;
    cleaning->result.status = status;
    cleaning->result.map_bytes = map == NULL ? 0 : offset_map_bytes(map);
    submit_to_writer(
        cleaning, (struct log_job){.run = run_cleanup, .done = cleaned_up, .even_offline = true});
}

static enum status run_save(struct log_job *job)
{
    struct cleaning *cleaning = cleaning_of(job);
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    snprintf(path, sizeof path, "%.4000s/" CLEANER_CHECKPOINT_NAME, cleaning->directory);
    cleaner_checkpoint_encode(&cleaning->checkpoint, &bytes);
    enum status status = file_replace(path, buffer_view(&bytes), true);
    buffer_free(&bytes);
    return status;
}

static void saved(struct log_job *job, enum status status)
{
    struct cleaning *cleaning = cleaning_of(job);
    if (status == STATUS_OK && cleaning->log != NULL) {
        cleaning->log->content->cleaner->checkpoint = cleaning->checkpoint;
    }
    end(cleaning, status);
}

static void save_checkpoint(struct cleaning *cleaning)
{
    const struct batch_filter *filter = &cleaning->rewrite.filter;
    struct cleaner_checkpoint *checkpoint = &cleaning->checkpoint;
    assert(filter->end_offset >= checkpoint->clean_offset);
    assert(filter->last_tombstone < filter->end_offset);
    cleaner_checkpoint_purge(checkpoint, filter->purge_below);
    if (filter->last_tombstone >= checkpoint->clean_offset) {
        int64_t time_ms = clock_wall_ms();
        time_ms = time_ms > cleaning->min_horizon_ms ? time_ms : cleaning->min_horizon_ms;
        cleaner_checkpoint_add_horizon(
            checkpoint, (struct cleaner_horizon){filter->last_tombstone + 1, time_ms});
    }
    checkpoint->clean_offset = filter->end_offset;
    checkpoint->clean_position = cleaning->rewrite.clean_position;
    submit_to_writer(cleaning, (struct log_job){.run = run_save, .done = saved});
}

/* Swapping ---------------------------------------------------------------------------------- */

static struct log_handle *handle_of(struct log_segment *segment, int kind)
{
    return kind == LOG_FILE_LOG ? &segment->log
                                : &log_segment_index(segment, (enum log_file_kind)kind)->handle;
}

static void replace_segments(struct partition_log *log, struct cleaned_segment *output)
{
    struct log_content *content = log->content;
    size_t first = log_segment_at(content, output->base_offset);
    size_t next = log_segment_at(content, output->end_offset);
    assert(content->segments[first]->base_offset == output->base_offset);
    assert(content->segments[next]->base_offset == output->end_offset);
    while (content->tail.count > 0 &&
           log_tail_at(&content->tail, 0)->segment < output->end_offset) {
        assert(content->tail.written > 0);
        log_drop_tail(log, 1);
    }
    assert(output->segment->finished && first < next && list_is_empty(&content->pins));
    output->segment->touched_ms = content->segments[next - 1]->touched_ms;
    for (size_t i = first; i < next; i++) {
        assert(content->segments[i]->finished);
        log_count_bytes(log, -(int64_t)content->segments[i]->size_bytes);
        log_segment_free(log->shard, content->segments[i]);
    }
    memmove(content->segments + first + 1, content->segments + next,
            (content->segment_count - next) * sizeof(struct log_segment *));
    content->segment_count -= next - first - 1;
    content->segments[first] = output->segment;
    log_count_bytes(log, (int64_t)output->segment->size_bytes);
    content->has_gaps = true;
    for (size_t i = 0; i < LOG_CURSORS; i++) {
        content->cursors[i].offset = -1;
    }
    for (int kind = 0; kind < LOG_SEGMENT_FILES; kind++) {
        log_handle_pin(handle_of(output->segment, kind), file_ref(output->files[kind]));
    }
    output->segment = NULL;
}

static enum status run_swap(struct log_job *job)
{
    work_watch_name("replacing compacted segments");
    return cleaned_segment_swap(&cleaning_of(job)->rewrite.output);
}

/* After a failure the writer is offline, and the files stay pinned. */
static void swapped(struct log_job *job, enum status status)
{
    struct cleaning *cleaning = cleaning_of(job);
    struct cleaned_segment *output = &cleaning->rewrite.output;
    if (status != STATUS_OK || cleaning->log == NULL) {
        end(cleaning, status);
        return;
    }
    struct log_content *content = cleaning->log->content;
    struct log_segment *segment = content->segments[log_segment_at(content, output->base_offset)];
    for (int kind = 0; kind < LOG_SEGMENT_FILES; kind++) {
        assert(handle_of(segment, kind)->file == output->files[kind]);
        log_handle_close(cleaning->shard, handle_of(segment, kind));
    }
    content->gaps_noted = true;
    cleaned_segment_release(output);
    cleaning->rewrite.phase = REWRITE_COPYING;
    advance(cleaning);
}

/* Steps ------------------------------------------------------------------------------------- */

static enum status run_step(struct log_job *job)
{
    work_watch_name("compaction");
    return log_rewrite_step(&cleaning_of(job)->rewrite);
}

static void stepped(struct log_job *job, enum status status)
{
    struct cleaning *cleaning = cleaning_of(job);
    struct cleaning_result *result = &cleaning->result;
    uint64_t read = cleaning->rewrite.read_bytes - result->read_bytes;
    uint64_t written = cleaning->rewrite.written_bytes - result->written_bytes;
    result->read_bytes += read;
    result->written_bytes += written;
    cleaning->shard->stats.cleaner_read_bytes += read;
    cleaning->shard->stats.cleaner_written_bytes += written;
    double earliest_ms = (double)clock_monotonic_ms() - THROTTLE_BURST_MS;
    cleaning->next_step_ms =
        (cleaning->next_step_ms > earliest_ms ? cleaning->next_step_ms : earliest_ms) +
        (double)(read + written) * 1000 / cleaning->limits.bytes_per_second;
    if (status == STATUS_OK) {
        advance(cleaning);
    } else {
        end(cleaning, status);
    }
}

static void advance(struct cleaning *cleaning)
{
    struct partition_log *log = cleaning->log;
    enum rewrite_phase phase = cleaning->rewrite.phase;
    if (log == NULL || partition_log_status(log) != STATUS_OK || !log->settings->compact) {
        end(cleaning, STATUS_CLOSED);
    } else if (phase == REWRITE_DONE) {
        save_checkpoint(cleaning);
    } else if (phase == REWRITE_SWAPPING && list_is_empty(&log->content->pins)) {
        replace_segments(log, &cleaning->rewrite.output);
        submit_to_writer(cleaning,
                         (struct log_job){.run = run_swap, .done = swapped, .fatal = true});
    } else if (phase == REWRITE_SWAPPING || (double)clock_monotonic_ms() < cleaning->next_step_ms) {
        list_push_back(&cleaning->shard->paused_cleanings, &cleaning->paused);
    } else {
        cleaning->job = (struct log_job){.run = run_step, .done = stepped};
        log_writer_submit_read(log->shard->writer, log->shard, &cleaning->job);
    }
}

void cleaner_state_resume(struct log_shard *shard)
{
    struct list_link *last = list_last(&shard->paused_cleanings);
    struct list_link *link = NULL;
    while (link != last) {
        link = list_pop_front(&shard->paused_cleanings);
        advance(container_of(link, struct cleaning, paused));
    }
}

/* Starting ---------------------------------------------------------------------------------- */

static void add_producer(void *context, const struct producer_info *info)
{
    buffer_append(context, info, sizeof *info);
}

/* Retention deletes a segment by its newest record. So merged segments must be of about one age. */
static int64_t period_of(const struct log_settings *settings, const struct log_segment *segment)
{
    enum { PERIODS_PER_RETENTION = 4 };
    if (!settings->delete_old || settings->retention_ms < 0) {
        return 0;
    }
    return log_segment_newest_ms(segment) / (settings->retention_ms / PERIODS_PER_RETENTION + 1);
}

static void flushed(void *context, enum status status, int64_t synced_offset)
{
    struct cleaning *cleaning = context;
    struct log_rewrite *rewrite = &cleaning->rewrite;
    if (status != STATUS_OK || cleaning->log == NULL) {
        end(cleaning, status);
        return;
    }
    assert(synced_offset >= rewrite->filter.end_offset);
    (void)synced_offset;
    const struct log_content *content = cleaning->log->content;
    cleaning->segments = memory_new(content->segment_count * sizeof *cleaning->segments);
    for (size_t i = 0; i < content->segment_count; i++) {
        const struct log_segment *segment = content->segments[i];
        cleaning->segments[i] = (struct source_segment){
            segment->base_offset, segment->size_bytes, segment->aborted.written_bytes,
            period_of(cleaning->log->settings, segment)};
    }
    struct batch_place first = cleaner_state_first_place(cleaning->log);
    content->cleaner->first_offset = first.offset;
    rewrite->first_position = first.position;
    rewrite->aborted = (struct aborted_window){.directory = cleaning->directory,
                                               .segments = cleaning->segments,
                                               .segment_count = content->segment_count};
    if (cleaning->log->producers != NULL) {
        producer_state_each(cleaning->log->producers, add_producer, &rewrite->producers);
    }
    advance(cleaning);
}

static void prepare_rewrite(struct cleaning *cleaning, const struct cleaning_plan *plan)
{
    const struct log_settings *settings = cleaning->log->settings;
    struct log_rewrite *rewrite = &cleaning->rewrite;
    int64_t first = cleaning->log->content->segments[0]->base_offset;
    int64_t dirty =
        cleaning->checkpoint.clean_offset > first ? cleaning->checkpoint.clean_offset : first;
    rewrite->filter = (struct batch_filter){
        .map = offset_map_new(dirty, cleaning->limits.map_bytes, cleaning->limits.load_factor,
                              random_below(UINT64_MAX)),
        .first_dirty_offset = dirty,
        .end_offset = plan->end_offset - dirty < OFFSET_MAP_MAX_SPAN ? plan->end_offset
                                                                     : dirty + OFFSET_MAP_MAX_SPAN,
        .purge_below = plan->purge_below,
        .newest_offset = log_cache_stable_end(cleaning->log) - 1,
        .last_tombstone = -1};
    rewrite->output =
        (struct cleaned_segment){.directory = cleaning->directory,
                                 .id = random_below(UINT64_MAX),
                                 .index_interval_bytes = settings->index_interval_bytes};
    rewrite->step_bytes = cleaning->limits.step_bytes;
    rewrite->max_segment_bytes =
        (uint64_t)(settings->merged_segment_bytes > 0 ? settings->merged_segment_bytes
                                                      : settings->segment_bytes);
    rewrite->max_index_bytes = (uint64_t)settings->segment_index_bytes;
    rewrite->now_ms = clock_wall_ms();
}

void log_cleaner_start(struct partition_log *log, const struct cleaning_plan *plan,
                       const struct cleaner_limits *limits,
                       void (*done)(void *context, const struct cleaning_result *result),
                       void *context)
{
    struct cleaner_state *state = cleaner_state_of(log);
    assert(plan->is_due && state->cleaning == NULL);
    assert(limits->step_bytes > 0 && limits->bytes_per_second > 0);
    char directory[FILE_PATH_MAX];
    log_directory_path(&log->identity, directory);
    struct cleaning *cleaning = memory_new_zero(1, sizeof *cleaning);
    cleaning->shard = log->shard;
    cleaning->log = log;
    cleaning->directory = memory_copy_text(directory);
    cleaning->checkpoint = state->checkpoint;
    cleaning->limits = *limits;
    cleaning->repairs = log->shard->stats.repairs;
    cleaning->done = done;
    cleaning->context = context;
    state->cleaning = cleaning;
    cleaning->min_horizon_ms = plan->min_horizon_ms;
    prepare_rewrite(cleaning, plan);
    cleaning->rewrite.output.pacer = log_writer_pacer(log->shard->writer);
    log_cleaner_save_allowed(log);
    partition_log_flush(log, flushed, cleaning);
}

void cleaner_state_free(struct partition_log *log)
{
    struct log_content *content = log->content;
    struct cleaning *cleaning = content->cleaner == NULL ? NULL : content->cleaner->cleaning;
    if (cleaning != NULL) {
        cleaning->log = NULL;
    }
    if (cleaning != NULL && list_contains(&cleaning->paused)) {
        list_remove(&cleaning->paused);
        end(cleaning, STATUS_CLOSED);
    }
    while (list_pop_front(&content->pins) != NULL) {
    }
    free(content->cleaner);
    content->cleaner = NULL;
}

void log_pin_take(struct log_pin *pin, struct partition_log *log)
{
    if (log->content != NULL && !list_contains(&pin->link)) {
        list_push_back(&log->content->pins, &pin->link);
    }
}

void log_pin_release(struct log_pin *pin)
{
    list_unlink(&pin->link);
}
