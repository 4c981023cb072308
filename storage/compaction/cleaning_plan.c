/* When a log is cleaned, and up to where: Kafka's rules for the dirty ratio and the lags, plus the
 * offsets that the replicas agree on before tombstones are purged. */
#include <assert.h>
#include <stdio.h>

#include "base/log.h"
#include "base/memory.h"
#include "io/clock.h"
#include "io/problems.h"
#include "storage/cache/log_cache.h"
#include "storage/compaction/cleaner_state.h"
#include "storage/compaction/log_cleaner.h"
#include "storage/log_content.h"
#include "storage/bypass/log_place.h"
#include "storage/verify/segment_check.h"

enum { CHECKPOINT_MAX_BYTES = 64 * 1024 };

static const struct cleaner_state never_cleaned;

static const struct cleaner_state *state_of(const struct partition_log *log)
{
    return log->content == NULL || log->content->cleaner == NULL ? &never_cleaned
                                                                 : log->content->cleaner;
}

struct cleaner_state *cleaner_state_of(struct partition_log *log)
{
    assert(log->content != NULL);
    if (log->content->cleaner == NULL) {
        log->content->cleaner = memory_new_zero(1, sizeof *log->content->cleaner);
    }
    return log->content->cleaner;
}

enum status cleaner_state_load(struct partition_log *log)
{
    char directory[FILE_PATH_MAX];
    char path[FILE_PATH_MAX];
    struct buffer bytes = {0};
    log_directory_path(&log->identity, directory);
    snprintf(path, sizeof path, "%.4000s/" CLEANER_CHECKPOINT_NAME, directory);
    enum status status = file_read_whole(path, CHECKPOINT_MAX_BYTES, &bytes);
    if (status == STATUS_OK) {
        status = cleaner_checkpoint_decode(buffer_view(&bytes), &cleaner_state_of(log)->checkpoint);
    }
    buffer_free(&bytes);
    if (status != STATUS_CORRUPT && status != STATUS_UNSUPPORTED && status != STATUS_LIMIT) {
        return status;
    }
    log_warn("cleaner", "%s %s; the log will be cleaned from its start.", path,
             status == STATUS_UNSUPPORTED ? "has a newer version than 1" : "is corrupt");
    return STATUS_CORRUPT;
}

int64_t log_cleaner_clean_offset(const struct partition_log *log)
{
    return state_of(log)->checkpoint.clean_offset;
}

/* The newest record of a log is never purged. Clients advance their position only past records and
 * markers, and would wait forever before an empty last batch. Kafka gets this from never cleaning
 * the newest segment of an idle log. */
static int64_t purgeable_below(const struct partition_log *log, int64_t offset)
{
    int64_t purged = state_of(log)->checkpoint.purged_offset;
    int64_t end = log_cache_stable_end(log);
    offset = offset < end ? offset : end - 1;
    return offset > purged ? offset : purged;
}

int64_t log_cleaner_expired_offset(const struct partition_log *log, int64_t now_ms)
{
    const struct cleaner_checkpoint *checkpoint = &state_of(log)->checkpoint;
    int64_t offset = cleaner_checkpoint_expired(checkpoint, INT64_MAX,
                                                log->settings->delete_retention_ms, now_ms);
    return purgeable_below(log, offset) > checkpoint->purged_offset ? offset : 0;
}

void log_cleaner_want(struct partition_log *log, int64_t offset)
{
    if (log->content != NULL && offset > state_of(log)->wanted_offset &&
        offset <= log->next_offset) {
        cleaner_state_of(log)->wanted_offset = offset;
    }
}

int64_t log_cleaner_wanted_offset(const struct partition_log *log)
{
    return state_of(log)->wanted_offset;
}

int64_t log_cleaner_allowed_offset(const struct partition_log *log)
{
    return state_of(log)->allowed_offset;
}

enum status log_cleaner_failure(const struct partition_log *log)
{
    return state_of(log)->failure;
}

/* Since the first batch arrived. No file has that time, so after a restart its timestamp counts: a
 * restart must not postpone max.compaction.lag.ms. */
static int64_t age_ms(const struct log_segment *segment, int64_t now_ms)
{
    if (segment->first_append_ms != 0) {
        return now_ms - segment->first_append_ms;
    }
    return now_ms - (segment->first_timestamp < 0 ? segment->created_ms : segment->first_timestamp);
}

/* Records with old timestamps alone do not roll a segment for segment.ms, as they would roll each
 * new one at once. */
static bool must_roll(const struct partition_log *log, int64_t now_ms)
{
    const struct log_settings *settings = log->settings;
    const struct log_segment *active = log_active(log->content);
    int64_t wanted = state_of(log)->wanted_offset;
    int64_t opened_ms =
        active->created_ms < active->touched_ms ? active->created_ms : active->touched_ms;
    bool is_old =
        age_ms(active, now_ms) > settings->segment_ms && now_ms - opened_ms > settings->segment_ms;
    return active->size_bytes > 0 &&
           (is_old || age_ms(active, now_ms) > settings->max_compaction_lag_ms ||
            wanted > active->base_offset);
}

static bool is_too_new(const struct log_settings *settings, const struct log_segment *segment,
                       int64_t now_ms)
{
    return settings->min_compaction_lag_ms > 0 &&
           now_ms - segment->touched_ms < settings->min_compaction_lag_ms;
}

/* The cleanable part of a log. */
struct extent {
    int64_t end_offset;
    uint64_t total_bytes;
    uint64_t dirty_bytes;
    int64_t dirty_age_ms; /* of its oldest dirty segment */
};

static struct extent measure(const struct partition_log *log, int64_t now_ms)
{
    const struct log_content *content = log->content;
    const struct cleaner_checkpoint *checkpoint = &state_of(log)->checkpoint;
    struct extent extent = {.end_offset = content->segments[0]->base_offset};
    for (size_t i = 0; i + 1 < content->segment_count; i++) {
        const struct log_segment *segment = content->segments[i];
        int64_t next = content->segments[i + 1]->base_offset;
        bool is_dirty = next > checkpoint->clean_offset;
        if (!segment->finished || (is_dirty && is_too_new(log->settings, segment, now_ms))) {
            break;
        }
        uint64_t clean =
            segment->base_offset < checkpoint->clean_offset ? checkpoint->clean_position : 0;
        if (is_dirty && clean < segment->size_bytes) {
            int64_t age = age_ms(segment, now_ms);
            extent.dirty_bytes += segment->size_bytes - clean;
            extent.dirty_age_ms = age > extent.dirty_age_ms ? age : extent.dirty_age_ms;
        }
        extent.total_bytes += segment->size_bytes;
        extent.end_offset = next;
        if (next > log_first_unstable(log)) {
            extent.end_offset = log_first_unstable(log);
            break;
        }
    }
    assert(extent.dirty_bytes <= extent.total_bytes);
    assert(extent.end_offset <= log_active(content)->base_offset);
    return extent;
}

struct batch_place cleaner_state_first_place(const struct partition_log *log)
{
    const struct log_segment *segment = log->content->segments[0];
    struct batch_place place = {0, segment->base_offset};
    for (size_t i = 0; segment->check != NULL && i < segment->check->corrupt_count; i++) {
        const struct log_corruption *range = &segment->check->corrupt[i];
        if (range->next_offset <= log->start_offset) {
            place = (struct batch_place){range->position + range->length_bytes, range->next_offset};
        }
    }
    return place;
}

struct cleaning_plan log_cleaner_plan(struct partition_log *log, int64_t now_ms)
{
    struct cleaning_plan plan = {0};
    struct log_content *content = log->content;
    const struct cleaner_state *state = state_of(log);
    if (state->failure == STATUS_CORRUPT && partition_log_segment_count(log) > 0 &&
        cleaner_state_first_place(log).offset > state->first_offset) {
        cleaner_state_of(log)->failure = STATUS_OK; /* the corrupt batch may be deleted now */
        problem_clear(PROBLEM_COMPACTION_FAILED, log);
    }
    if (content == NULL || content->segment_count == 0 || !log->settings->compact ||
        log->status != STATUS_OK || state->cleaning != NULL || log_place_exists(log, 0) ||
        (state->failure != STATUS_OK && clock_monotonic_ms() < state->retry_ms)) {
        return plan;
    }
    if (must_roll(log, now_ms)) {
        log_roll(log, log->next_offset, now_ms);
    }
    size_t count = content->segment_count;
    if (count > 1 && !content->segments[count - 2]->finished) {
        log_write_submit(log);
    }
    struct extent extent = measure(log, now_ms);
    int64_t clean = state->checkpoint.clean_offset;
    if (extent.end_offset < clean &&
        !content->segments[log_segment_at(content, clean - 1)]->finished) {
        return plan; /* just opened: the writer has yet to finish the segments that were replayed */
    }
    if (extent.end_offset > clean && extent.dirty_bytes > 0) {
        plan.dirty_ratio = (double)extent.dirty_bytes / (double)extent.total_bytes;
        int64_t overdue_ms = extent.dirty_age_ms - log->settings->max_compaction_lag_ms;
        plan.overdue_ms = overdue_ms > 0 ? overdue_ms : 0;
    }
    bool is_dirty = plan.dirty_ratio > log->settings->min_cleanable_ratio || plan.overdue_ms > 0;
    bool is_wanted = state->wanted_offset > clean && state->wanted_offset <= extent.end_offset;
    plan.end_offset = is_dirty ? extent.end_offset : is_wanted ? state->wanted_offset : clean;
    int64_t expired = cleaner_checkpoint_expired(&state->checkpoint, state->allowed_offset,
                                                 log->settings->delete_retention_ms, now_ms);
    plan.purge_below = purgeable_below(log, expired);
    plan.is_due = content->directory_made &&
                  (plan.end_offset > clean || plan.purge_below > state->checkpoint.purged_offset);
    plan.is_for_purge = plan.is_due && !is_dirty;
    assert(plan.purge_below <= clean && plan.end_offset >= clean);
    return plan;
}
