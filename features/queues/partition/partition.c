/* An operation splits runs at its offsets, changes them, and ends with `settle`, which joins equal
 * neighbours, moves the start offset and recounts. */
#include "features/queues/partition/partition.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "base/min_max.h"

/* The end of the last run. Stored offsets are cut to half of it, which no log reaches. */
#define ENDLESS (INT64_MAX / 2)
#define MAX_OFFSET (ENDLESS / 2)

/* A response has all log batches between its ranges, so it does not reach across more offsets. */
enum { MAX_DISTANCE = 500 };

static int64_t length_of(const struct share_run *run)
{
    return run->last - run->first + 1;
}

static bool is_complete(const struct share_run *run)
{
    return run->state == SHARE_ACKNOWLEDGED || run->state == SHARE_ARCHIVED;
}

/* The run that has the offset, or the first one for an offset below the start offset. */
static size_t index_of(const struct share_partition *partition, int64_t offset)
{
    assert(partition->run_count > 0);
    size_t low = 0;
    size_t high = partition->run_count - 1;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (partition->runs[middle].last < offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void insert(struct share_partition *partition, size_t index, struct share_run run)
{
    assert(index <= partition->run_count && run.first <= run.last);
    if (partition->run_count == partition->run_capacity) {
        partition->run_capacity = partition->run_capacity * 2 + 8;
        partition->runs = memory_resize(partition->runs, partition->run_capacity, sizeof run);
    }
    memmove(partition->runs + index + 1, partition->runs + index,
            (partition->run_count++ - index) * sizeof run);
    partition->runs[index] = run;
}

/* Makes the offsets from `first` to `last`, or to the end of the run that has `first`, a run of
 * their own. It is valid until the next split. */
static struct share_run *isolate(struct share_partition *partition, int64_t first, int64_t last)
{
    size_t index = index_of(partition, first);
    struct share_run run = partition->runs[index];
    assert(run.first <= first && first <= last && last < ENDLESS);
    if (run.first < first) {
        partition->runs[index++].last = first - 1;
        run.first = first;
        insert(partition, index, run);
    }
    if (last < run.last) {
        partition->runs[index].last = last;
        run.first = last + 1;
        insert(partition, index + 1, run);
    }
    return &partition->runs[index];
}

static bool are_alike(const struct share_run *a, const struct share_run *b)
{
    return a->state == b->state && a->deliveries == b->deliveries && a->holder == b->holder &&
           a->due_ms == b->due_ms && a->width == b->width && a->is_rejected == b->is_rejected &&
           a->is_abandoned == b->is_abandoned && a->is_skipped == b->is_skipped;
}

/* As in Kafka, records that have used half of their deliveries come in ever smaller numbers, and
 * alone at last. So a record that crashes its consumer does not use up its neighbours' deliveries.
 * Returns that number; -1: no limit. */
static int64_t throttle_of(const struct share_settings *settings, const struct share_run *run)
{
    enum { MAX_HALVINGS = 30 };
    int64_t threshold = max_i64(2, (settings->delivery_limit + 1) / 2);
    if (run->deliveries < threshold) {
        return -1;
    }
    if (run->deliveries + 1 >= settings->delivery_limit) {
        return 1;
    }
    return max_i64(1, run->width >> min_i64(run->deliveries - threshold + 1, MAX_HALVINGS));
}

static bool is_suspect(const struct share_partition *partition, const struct share_run *run)
{
    return run->is_abandoned && run->due_ms == 0 && throttle_of(&partition->settings, run) >= 0;
}

static void recount(struct share_partition *partition)
{
    partition->counters->locked -= (uint64_t)partition->locked_count;
    partition->open_count = 0;
    partition->locked_count = 0;
    partition->archiving_count = 0;
    partition->suspect_count = 0;
    partition->complete_count = 0;
    partition->deadline_ms = INT64_MAX;
    for (size_t i = 0; i < partition->run_count; i++) {
        const struct share_run *run = &partition->runs[i];
        assert(i == 0 || run->first == run[-1].last + 1);
        assert((run->state == SHARE_ACQUIRED) == (run->holder != 0));
        partition->open_count += !is_complete(run) && run->deliveries > 0 ? length_of(run) : 0;
        partition->locked_count += run->state == SHARE_ACQUIRED ? length_of(run) : 0;
        partition->archiving_count += run->state == SHARE_ARCHIVING ? length_of(run) : 0;
        partition->suspect_count += is_suspect(partition, run) ? length_of(run) : 0;
        partition->complete_count += is_complete(run) ? length_of(run) : 0;
        if (run->due_ms != 0) {
            partition->deadline_ms = min_i64(partition->deadline_ms, run->due_ms);
        }
    }
    partition->counters->locked += (uint64_t)partition->locked_count;
}

static void settle(struct share_partition *partition)
{
    size_t kept = 0;
    for (size_t i = 0; i < partition->run_count; i++) {
        const struct share_run *run = &partition->runs[i];
        struct share_run *before = kept > 0 ? &partition->runs[kept - 1] : NULL;
        if (before != NULL && are_alike(before, run)) {
            before->last = run->last;
            before->version = before->version > run->version ? before->version : run->version;
        } else if (before != NULL || !is_complete(run)) {
            partition->runs[kept++] = *run;
        }
    }
    partition->run_count = kept;
    assert(kept > 0 && partition->runs[kept - 1].last == ENDLESS);
    recount(partition);
}

static void set_state(struct share_partition *partition, struct share_run *run,
                      enum share_record_state state)
{
    assert(!is_complete(run) && state != SHARE_ACQUIRED && run->last < ENDLESS);
    *run = (struct share_run){.first = run->first,
                              .last = run->last,
                              .version = ++partition->version,
                              .width = state == SHARE_AVAILABLE ? run->width : 0,
                              .deliveries = run->deliveries,
                              .state = (int8_t)state};
    if (partition->window != NULL && is_complete(run)) {
        share_window_complete(partition->window, (struct share_span){run->first, run->last},
                              run->version);
    }
}

static void add_gap(struct share_partition *partition, const struct share_run *run,
                    enum gap_cause cause)
{
    const struct share_gap gap = {run->first, run->last + 1, run->version, cause};
    buffer_append(&partition->gaps, &gap, sizeof gap);
}

/* Every record ends here, once. Offsets without a record do not. */
static void finish(struct share_partition *partition, struct share_run *run,
                   enum share_outcome outcome)
{
    int64_t *count = &partition->outcomes.counts[outcome];
    *count = min_i64(*count, MAX_OFFSET) + length_of(run);
    bool has_failed = outcome == SHARE_OUTCOME_REJECTED || outcome == SHARE_OUTCOME_GIVEN_UP;
    if (has_failed && partition->settings.has_dead_letters) {
        set_state(partition, run, SHARE_ARCHIVING);
        run->is_rejected = outcome == SHARE_OUTCOME_REJECTED;
    } else if (outcome == SHARE_OUTCOME_ACCEPTED || outcome == SHARE_OUTCOME_FILTERED) {
        set_state(partition, run, SHARE_ACKNOWLEDGED);
    } else {
        set_state(partition, run, SHARE_ARCHIVED);
        run->is_skipped = outcome == SHARE_OUTCOME_SKIPPED;
        if (outcome != SHARE_OUTCOME_REJECTED) {
            add_gap(partition, run,
                    has_failed        ? GAP_GIVEN_UP
                    : run->is_skipped ? GAP_SKIPPED
                                      : GAP_DELETED);
        }
    }
}

/* The time at which a record with so many deliveries is available again; 0: at once. */
static int64_t backoff_end_ms(const struct share_settings *settings, int deliveries, int64_t now_ms)
{
    enum { MAX_DOUBLINGS = 30 };
    if (settings->backoff_ms == 0 || deliveries == 0) {
        return 0;
    }
    int64_t wait_ms = settings->backoff_ms << min_i64(deliveries - 1, MAX_DOUBLINGS);
    return now_ms + min_i64(wait_ms, max_i64(settings->max_backoff_ms, settings->backoff_ms));
}

static void unlock(struct share_partition *partition, struct share_run *run, int64_t due_ms)
{
    assert(run->state == SHARE_ACQUIRED);
    if (run->deliveries >= partition->settings.delivery_limit) {
        finish(partition, run, SHARE_OUTCOME_GIVEN_UP);
    } else {
        set_state(partition, run, SHARE_AVAILABLE);
        run->due_ms = due_ms;
    }
}

static void abandon(struct share_partition *partition, struct share_run *run)
{
    unlock(partition, run, 0);
    run->is_abandoned = run->state == SHARE_AVAILABLE;
}

void share_partition_load(struct share_partition *partition, int64_t start_offset,
                          const struct SHARE_STATE_BATCH *batches, int32_t count, int64_t now_ms)
{
    assert(partition->run_count == 0 && start_offset >= 0);
    int64_t next = min_i64(start_offset, MAX_OFFSET);
    insert(partition, 0, (struct share_run){.first = next, .last = ENDLESS});
    for (int32_t i = 0; i < count; i++) {
        int64_t first = max_i64(batches[i].first_offset, next);
        int64_t last = min_i64(batches[i].last_offset, MAX_OFFSET);
        if (first > last) {
            continue;
        }
        struct share_run *run = isolate(partition, first, last);
        run->deliveries = (int16_t)min_i64(batches[i].delivery_count, INT16_MAX - 1);
        if (batches[i].delivery_state > SHARE_ACQUIRED) {
            run->state = batches[i].delivery_state;
            run->is_rejected = run->state == SHARE_ARCHIVING &&
                               run->deliveries < partition->settings.delivery_limit;
        } else if (run->deliveries > 0) {
            run->width = (int32_t)min_i64(length_of(run), INT32_MAX);
            run->due_ms = backoff_end_ms(&partition->settings, run->deliveries, now_ms);
        }
        if (batches[i].is_locked && run->state == SHARE_AVAILABLE &&
            share_partition_is_ordered(partition)) {
            run->due_ms = now_ms + partition->settings.lock_ms;
        }
        next = last + 1;
    }
    settle(partition);
}

void share_partition_start(struct share_partition *partition, int64_t start_offset)
{
    share_partition_load(partition, start_offset, NULL, 0, 0);
    partition->version++;
}

void share_partition_free(struct share_partition *partition)
{
    assert(partition->counters->locked >= (uint64_t)partition->locked_count);
    partition->counters->locked -= (uint64_t)partition->locked_count;
    share_partition_configure(partition, SHARE_ORDER_NONE, false);
    free(partition->runs);
    buffer_free(&partition->gaps);
    *partition = (struct share_partition){.counters = partition->counters};
}

/* Complete records behind an open one take no lock, so one slow record holds back no others. Their
 * runs are bounded instead, because the coordinator stores them. */
static bool is_fragmented(const struct share_partition *partition)
{
    return partition->run_count > 2 * (size_t)partition->settings.max_locks;
}

static bool can_acquire(const struct share_run *run, int64_t room, bool is_end_closed)
{
    return run->state == SHARE_AVAILABLE && run->due_ms == 0 &&
           (run->deliveries > 0 || (room > 0 && (run->last < ENDLESS || !is_end_closed)));
}

void share_partition_configure(struct share_partition *partition, enum share_order order,
                               bool has_filter)
{
    struct share_window *window = partition->window;
    bool needs_window = order != SHARE_ORDER_NONE || has_filter;
    if (needs_window && window == NULL) {
        partition->window = memory_new(sizeof *window);
        *partition->window = (struct share_window){order, .fence = partition->version};
    } else if (needs_window && window->order != order) {
        window->order = order;
        share_window_refresh(window, partition->durable_version);
    } else if (!needs_window && window != NULL) {
        buffer_free(&window->entries);
        buffer_free(&window->free);
        free(window);
        partition->window = NULL;
    }
}

const struct share_run *share_partition_run(const struct share_partition *partition, int64_t offset)
{
    return &partition->runs[index_of(partition, offset)];
}

int64_t share_partition_unexamined(const struct share_partition *partition)
{
    if (partition->window == NULL) {
        return INT64_MAX;
    }
    const struct share_run *run = share_partition_run(partition, partition->window->end);
    while (is_complete(run)) {
        run++;
    }
    return max_i64(run->first, partition->window->end);
}

/* Completes the first offsets of the span, which begins with an available one. */
static void pass_available(struct share_partition *partition, const struct buffer *filtered,
                           struct share_span span)
{
    const struct share_span records = share_spans_first_in(filtered, span);
    bool is_filtered = records.first == span.first;
    int64_t last = is_filtered ? records.last : min_i64(span.last, records.first - 1);
    struct share_run *run = isolate(partition, span.first, last);
    run->deliveries = (int16_t)max_i64(run->deliveries, 1);
    if (is_filtered) {
        finish(partition, run, SHARE_OUTCOME_FILTERED);
    } else {
        set_state(partition, run, SHARE_ACKNOWLEDGED);
    }
    partition->window->end = run->last + 1;
}

/* Moves the window's end over offsets that have nothing to deliver. They are stored as accepted at
 * the first delivery, so that they join their neighbours' runs. One that is out already stays. */
static void pass_over(struct share_partition *partition, const struct buffer *filtered,
                      int64_t below)
{
    struct share_window *window = partition->window;
    for (int64_t offset;
         window->end < below && (offset = share_partition_unexamined(partition)) < below;) {
        if (share_partition_run(partition, offset)->state == SHARE_AVAILABLE) {
            pass_available(partition, filtered, (struct share_span){offset, below - 1});
        } else {
            const struct share_entry entry = {offset, SHARE_UNKNOWN_KEY, window->fence};
            buffer_append(&window->entries, &entry, sizeof entry);
            window->end = offset + 1;
        }
    }
}

void share_partition_examine(struct share_partition *partition,
                             const struct share_examined *examined)
{
    struct share_window *window = partition->window;
    const struct share_entry *entries = (void *)examined->entries.data;
    size_t count = examined->entries.length / sizeof *entries;
    for (size_t i = 0; i < count && entries[i].offset < MAX_OFFSET; i++) {
        struct share_entry entry = entries[i];
        pass_over(partition, &examined->filtered, entry.offset);
        window->end = share_partition_unexamined(partition);
        if (window->end == entry.offset) {
            entry.version = window->fence;
            buffer_append(&window->entries, &entry, sizeof entry);
            window->end++;
        }
    }
    pass_over(partition, &examined->filtered, min_i64(examined->below, MAX_OFFSET));
    settle(partition);
    share_window_refresh(window, partition->durable_version);
}

bool share_partition_is_full(const struct share_partition *partition)
{
    return share_window_count(partition->window) >= partition->settings.look_ahead ||
           is_fragmented(partition) || partition->open_count >= partition->settings.max_locks;
}

/* The first consecutive offsets in [first, last] that are free, or else may be examined. */
static struct share_span candidates_in(const struct share_partition *partition, int64_t first,
                                       int64_t last)
{
    const struct share_window *window = partition->window;
    struct share_span span = {first, last};
    if (window == NULL) {
        return span;
    }
    span = share_spans_first_in(&window->free, span);
    if (span.first > span.last && !window->is_fenced &&
        share_window_count(window) < partition->settings.look_ahead) {
        return (struct share_span){max_i64(first, window->end), last};
    }
    return span;
}

/* For first deliveries. The oldest record of a window always has room, because all the records that
 * count towards the limit may be waiting for it. */
static int64_t room_of(const struct share_partition *partition)
{
    int64_t room = partition->settings.max_locks - partition->open_count;
    const struct share_run *oldest = partition->runs;
    if (room > 0 || partition->window == NULL || oldest->deliveries > 0) {
        return room;
    }
    return candidates_in(partition, oldest->first, oldest->first).first == oldest->first;
}

bool share_partition_is_at_limit(const struct share_partition *partition,
                                 const struct share_run *run)
{
    return run->state == SHARE_AVAILABLE && run->due_ms == 0 &&
           !can_acquire(run, room_of(partition), is_fragmented(partition));
}

int64_t share_partition_next(const struct share_partition *partition, int32_t max_records,
                             int64_t *below)
{
    assert(max_records > 0);
    int64_t room = room_of(partition);
    int64_t wanted = max_records;
    int64_t first = -1;
    for (size_t i = 0; i < partition->run_count && wanted > 0; i++) {
        const struct share_run *run = &partition->runs[i];
        for (int64_t offset = run->first;
             wanted > 0 && can_acquire(run, room, is_fragmented(partition)); offset = *below) {
            struct share_span span = candidates_in(partition, offset, run->last);
            if (span.first > span.last) {
                break;
            }
            if (first >= 0 && span.first - *below > MAX_DISTANCE) {
                return first;
            }
            int64_t count = min_i64(min_i64(span.last - span.first + 1, wanted),
                                    run->deliveries ? wanted : room);
            first = first >= 0 ? first : span.first;
            *below = span.first + count;
            wanted -= count;
            room -= run->deliveries == 0 ? count : 0;
        }
    }
    return first;
}

/* Archives the offsets in [first, last] that have this state. */
static void archive(struct share_partition *partition, int64_t first, int64_t last,
                    enum share_record_state state)
{
    int64_t offset = max_i64(first, share_partition_start_offset(partition));
    last = min_i64(last, MAX_OFFSET);
    while (offset <= last) {
        struct share_run *run = &partition->runs[index_of(partition, offset)];
        if (run->state == (int8_t)state) {
            run = isolate(partition, offset, last);
            set_state(partition, run, SHARE_ARCHIVED);
        }
        offset = run->last + 1;
    }
}

void share_partition_postpone_suspects(struct share_partition *partition, int64_t due_ms)
{
    for (size_t i = 0; i < partition->run_count; i++) {
        if (is_suspect(partition, &partition->runs[i])) {
            partition->runs[i].due_ms = due_ms;
        }
    }
    settle(partition);
}

void share_partition_skip(struct share_partition *partition, int64_t from, int64_t below)
{
    archive(partition, from, below - 1, SHARE_AVAILABLE);
    settle(partition);
}

void share_partition_truncate(struct share_partition *partition, int64_t log_start)
{
    int64_t last = min_i64(log_start - 1, MAX_OFFSET);
    for (size_t i = 0; partition->runs[i].first <= last; i++) {
        if (partition->runs[i].state == SHARE_AVAILABLE) {
            finish(partition, isolate(partition, partition->runs[i].first, last),
                   SHARE_OUTCOME_DELETED);
        }
    }
    settle(partition);
}

const char *share_partition_skip_record(struct share_partition *partition, int64_t offset)
{
    const struct share_run *run = share_partition_run(partition, offset);
    if (offset < run->first || offset > MAX_OFFSET || is_complete(run)) {
        return "The record is complete already.";
    }
    if (run->state == SHARE_ARCHIVING) {
        return "The record has failed, and waits for its dead letter. Repair the dead-letter "
               "topic.";
    }
    if (offset > partition->runs[0].first && partition->run_count > SHARE_STATE_MAX_BATCHES / 2) {
        return "Too many records are complete out of order. Skip the oldest one first.";
    }
    finish(partition, isolate(partition, offset, offset), SHARE_OUTCOME_SKIPPED);
    settle(partition);
    return NULL;
}

int64_t share_partition_complete_from(const struct share_partition *partition, int64_t offset)
{
    int64_t count = max_i64(0, share_partition_start_offset(partition) - offset);
    for (size_t i = index_of(partition, offset); i < partition->run_count; i++) {
        const struct share_run *run = &partition->runs[i];
        count += is_complete(run) ? run->last + 1 - max_i64(run->first, offset) : 0;
    }
    return count;
}

void share_partition_archive(struct share_partition *partition, int64_t first, int64_t last)
{
    archive(partition, first, last, SHARE_ARCHIVING);
    settle(partition);
}

void share_partition_drop_letters(struct share_partition *partition)
{
    for (struct share_run *run = partition->runs; run->last < ENDLESS; run++) {
        bool is_given_up = run->state == SHARE_ARCHIVING && !run->is_rejected;
        if (run->state == SHARE_ARCHIVING) {
            set_state(partition, run, SHARE_ARCHIVED);
        }
        if (is_given_up) {
            add_gap(partition, run, GAP_GIVEN_UP);
        }
    }
    settle(partition);
}

/* The state of one acquisition. */
struct taking {
    struct share_acquisition *acquisition;
    int64_t room;  /* for first deliveries */
    int64_t quota; /* of a throttled redelivery; -1: it is none */
    int64_t due_ms;
    bool is_end_closed;
    bool is_done;
};

static void add_range(struct share_acquisition *acquisition, const struct share_run *run)
{
    struct SHARE_ACQUIRED_RANGE *ranges = (void *)acquisition->ranges.data;
    size_t count = acquisition->ranges.length / sizeof *ranges;
    struct SHARE_ACQUIRED_RANGE *tail = count > 0 ? &ranges[count - 1] : NULL;
    acquisition->record_count += length_of(run);
    if (tail != NULL && tail->last_offset + 1 == run->first &&
        tail->delivery_count == run->deliveries &&
        (acquisition->is_record_limit || acquisition->batch_size <= 0 ||
         run->first - tail->first_offset < acquisition->batch_size)) {
        tail->last_offset = run->last;
    } else {
        const struct SHARE_ACQUIRED_RANGE range = {run->first, run->last, run->deliveries};
        buffer_append(&acquisition->ranges, &range, sizeof range);
    }
}

/* How many records of an available run may be taken. */
static int64_t allowance(const struct share_partition *partition, struct taking *taking,
                         const struct share_run *run)
{
    const struct share_acquisition *acquisition = taking->acquisition;
    int64_t throttle = throttle_of(&partition->settings, run);
    if (acquisition->record_count == 0 && !acquisition->has_others) {
        taking->quota = throttle;
    } else if ((throttle < 0) != (taking->quota < 0) || throttle == 1) {
        return 0;
    }
    int64_t extra = acquisition->is_record_limit ? 0 : SHARE_MAX_OVERSHOOT;
    int64_t count = acquisition->max_records + extra - acquisition->record_count;
    if (taking->quota >= 0) {
        count = min_i64(count, taking->quota - acquisition->record_count);
    }
    return run->deliveries == 0 ? min_i64(count, taking->room + extra) : count;
}

static void take_batch(struct share_partition *partition, struct taking *taking, int64_t offset,
                       int64_t last)
{
    while (offset <= last) {
        struct share_run *run = &partition->runs[index_of(partition, offset)];
        struct share_span span = {offset, min_i64(last, run->last)};
        if (partition->window != NULL) {
            span = share_spans_first_in(&partition->window->free, span);
        }
        if (span.first <= span.last && can_acquire(run, taking->room, taking->is_end_closed)) {
            int64_t count = allowance(partition, taking, run);
            if (count <= 0) {
                taking->is_done = true;
                return;
            }
            run = isolate(partition, span.first, min_i64(span.last, span.first + count - 1));
            taking->room -= run->deliveries == 0 ? length_of(run) : 0;
            run->state = SHARE_ACQUIRED;
            run->holder = taking->acquisition->holder;
            run->due_ms = taking->due_ms;
            run->is_abandoned = false;
            run->deliveries++;
            add_range(taking->acquisition, run);
        }
        offset = run->last + 1;
    }
    taking->is_done = taking->acquisition->record_count >= taking->acquisition->max_records;
}

void share_partition_acquire(struct share_partition *partition,
                             struct share_acquisition *acquisition, int64_t from,
                             const struct share_log_batch *batches, size_t count, int64_t now_ms)
{
    assert(acquisition->holder != 0 && acquisition->record_count == 0);
    struct taking taking = {.acquisition = acquisition,
                            .room = room_of(partition),
                            .quota = -1,
                            .due_ms = now_ms + partition->settings.lock_ms,
                            .is_end_closed = is_fragmented(partition)};
    int64_t offset = max_i64(from, share_partition_start_offset(partition));
    for (size_t i = 0; i < count && !taking.is_done && batches[i].last <= MAX_OFFSET; i++) {
        const struct share_log_batch *batch = &batches[i];
        archive(partition, offset, batch->is_skipped ? batch->last : batch->first - 1,
                SHARE_AVAILABLE);
        if (!batch->is_skipped) {
            take_batch(partition, &taking, max_i64(offset, batch->first), batch->last);
        }
        offset = max_i64(offset, batch->last + 1);
    }
    for (size_t i = 0; i < partition->run_count; i++) {
        struct share_run *run = &partition->runs[i];
        if (run->state == SHARE_ACQUIRED && run->width == 0) {
            run->width = (int32_t)min_i64(acquisition->record_count, INT32_MAX);
        }
    }
    partition->stores_locks = false;
    acquisition->is_throttled = acquisition->record_count > 0 && taking.quota >= 0;
    partition->counters->acquired += (uint64_t)acquisition->record_count;
    settle(partition);
}

static void apply(struct share_partition *partition, struct share_run *run,
                  enum share_acknowledge_type type, int64_t now_ms)
{
    assert(run->state == SHARE_ACQUIRED);
    uint64_t count = (uint64_t)length_of(run);
    switch (type) {
    case SHARE_GAP:
        set_state(partition, run, SHARE_ARCHIVED);
        break;
    case SHARE_ACCEPT:
        partition->counters->accepted += count;
        finish(partition, run, SHARE_OUTCOME_ACCEPTED);
        break;
    case SHARE_RELEASE:
        partition->counters->released += count;
        unlock(partition, run, backoff_end_ms(&partition->settings, run->deliveries, now_ms));
        break;
    case SHARE_REJECT:
        partition->counters->rejected += count;
        finish(partition, run, SHARE_OUTCOME_REJECTED);
        break;
    case SHARE_RENEW:
        run->due_ms = now_ms + partition->settings.lock_ms;
        break;
    }
}

static void apply_batch(struct share_partition *partition,
                        const struct SHARE_ACKNOWLEDGEMENT *batch, int64_t now_ms)
{
    const int8_t *types = batch->acknowledge_types;
    bool has_one_type = batch->acknowledge_types_count == 1;
    int64_t offset = max_i64(batch->first_offset, share_partition_start_offset(partition));
    while (offset <= batch->last_offset) {
        int8_t type = types[has_one_type ? 0 : offset - batch->first_offset];
        int64_t last = has_one_type ? batch->last_offset : offset;
        while (last < batch->last_offset && types[last + 1 - batch->first_offset] == type) {
            last++;
        }
        while (offset <= last) {
            struct share_run *run = isolate(partition, offset, last);
            if (!run->is_skipped) {
                apply(partition, run, (enum share_acknowledge_type)type, now_ms);
            }
            offset = run->last + 1;
        }
    }
}

enum kafka_error share_partition_acknowledge(struct share_partition *partition, uint64_t holder,
                                             const struct SHARE_ACKNOWLEDGEMENT *batches,
                                             int32_t count, int64_t now_ms, const char **message)
{
    assert(holder != 0);
    enum kafka_error error =
        share_acknowledgements_check(partition, holder, batches, count, message);
    if (error != KAFKA_NONE) {
        return error;
    }
    for (int32_t i = 0; i < count; i++) {
        apply_batch(partition, &batches[i], now_ms);
    }
    settle(partition);
    return KAFKA_NONE;
}

void share_partition_release(struct share_partition *partition, uint64_t holder)
{
    assert(holder != 0);
    for (size_t i = 0; i < partition->run_count; i++) {
        struct share_run *run = &partition->runs[i];
        if (run->holder == holder) {
            partition->counters->released += (uint64_t)length_of(run);
            abandon(partition, run);
        }
    }
    settle(partition);
}

void share_partition_store_locks(struct share_partition *partition)
{
    partition->stores_locks = true;
    for (size_t i = 0; i < partition->run_count; i++) {
        if (partition->runs[i].state == SHARE_ACQUIRED) {
            partition->runs[i].version = ++partition->version;
        }
    }
}

void share_partition_expire(struct share_partition *partition, int64_t now_ms)
{
    for (size_t i = 0; i < partition->run_count; i++) {
        struct share_run *run = &partition->runs[i];
        if (run->due_ms == 0 || run->due_ms > now_ms) {
            continue;
        }
        run->due_ms = 0;
        if (run->state == SHARE_ACQUIRED) {
            partition->counters->lock_timeouts += (uint64_t)length_of(run);
            abandon(partition, run);
        }
    }
    settle(partition);
    assert(partition->deadline_ms > now_ms);
}

const struct share_run *share_partition_dead_letters(const struct share_partition *partition,
                                                     int64_t from)
{
    for (size_t i = index_of(partition, from); i < partition->run_count; i++) {
        const struct share_run *run = &partition->runs[i];
        if (run->state == SHARE_ARCHIVING && run->version <= partition->durable_version) {
            return run;
        }
    }
    return NULL;
}

/* A run that was released and acquired again before a write is stored as released. */
void share_partition_changes(const struct share_partition *partition, struct buffer *batches)
{
    for (size_t i = 0; i < partition->run_count; i++) {
        const struct share_run *run = &partition->runs[i];
        bool is_locked = run->state == SHARE_ACQUIRED;
        if (run->version > partition->durable_version) {
            assert(run->last < ENDLESS);
            const struct SHARE_STATE_BATCH batch = {
                run->first, run->last, (int8_t)(is_locked ? SHARE_AVAILABLE : run->state),
                (int16_t)(run->deliveries - is_locked), is_locked && partition->stores_locks};
            buffer_append(batches, &batch, sizeof batch);
        }
    }
}

void share_partition_written(struct share_partition *partition, uint64_t version)
{
    assert(version > partition->durable_version && version <= partition->version);
    partition->durable_version = version;
    struct share_gap *gaps = (void *)partition->gaps.data;
    size_t kept = 0;
    for (size_t i = 0; i < partition->gaps.length / sizeof *gaps; i++) {
        gaps[kept] = gaps[i];
        kept += gaps[i].version > version;
    }
    partition->gaps.length = kept * sizeof *gaps;
    if (partition->window != NULL) {
        share_window_refresh(partition->window, version);
    }
}
