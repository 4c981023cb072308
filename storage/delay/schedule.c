/* A step delivers, then merges, then sorts new records. In that order no phase reads a page that
 * the same step writes. */
#include "storage/delay/schedule.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "protocol/record_delay.h"
#include "protocol/records.h"
#include "storage/delay/intake_reader.h"
#include "storage/delay/run_reader.h"

enum {
    PAGE_BYTES = 16 * 1024,
    MERGE_FAN_IN = 8,
    FIRST_LEVEL_BYTES = 4096,
    LEVELS = 12,
    /* The remaining runs are for the outputs of merges. */
    INTAKE_RUNS_MAX = SCHEDULE_RUNS_MAX - 16,
    /* A run's reader has to skip the batches between its pages. */
    EXTENSION_GAP_MAX = 64,
    /* Each step writes the state. Smaller steps would make more garbage than they collect. */
    STEP_BYTES_PER_RUN = 512,
    READ_CREDIT_MIN_BYTES = 256 * 1024,
    RECORD_PREFIX_BYTES = 12,
};

_Static_assert(INTAKE_RUNS_MAX > LEVELS * (MERGE_FAN_IN - 1), "a full list has runs to merge");

struct stepper {
    struct schedule_state *state;
    const struct schedule_input *input;
    struct schedule_step *step;
    struct run_reader reader;
    int64_t next_offset; /* of the schedule log */
    size_t step_bytes;
    size_t step_max_bytes;
    size_t phase_bytes;
    size_t phase_max_bytes;
    bool has_changed;
};

/* Adjacent pages of one run. */
struct extent {
    struct buffer content;
    struct buffer page_ends; /* a size_t for each full page */
    size_t page_start;
    int64_t records;
    struct delay_key first;
    int64_t last_due_ms;
};

/* Records of the intake log, before they are sorted. */
struct unsorted {
    struct stepper *stepper;
    struct buffer records; /* struct unsorted_record */
    struct buffer content;
};

struct unsorted_record {
    struct delay_key key;
    size_t position;
};

static void begin_phase(struct stepper *stepper, size_t max_bytes)
{
    assert(stepper->step->status == STATUS_OK);
    run_reader_clear(&stepper->reader);
    stepper->reader.credit_bytes = (int64_t)(READ_CREDIT_MIN_BYTES + 2 * stepper->step_max_bytes);
    stepper->phase_bytes = 0;
    stepper->phase_max_bytes = max_bytes;
}

/* Counts the record if the step has room for it. */
static bool admit(struct stepper *stepper, const struct waiting_record *record)
{
    size_t bytes = record->body.length + RECORD_PREFIX_BYTES;
    if ((stepper->phase_bytes > 0 && stepper->phase_bytes + bytes > stepper->phase_max_bytes) ||
        (stepper->step_bytes > 0 && stepper->step_bytes + bytes > stepper->step_max_bytes)) {
        return false;
    }
    stepper->phase_bytes += bytes;
    stepper->step_bytes += bytes;
    stepper->has_changed = true;
    return true;
}

/* STATUS_OK and STATUS_LIMIT mean that the phase stopped before the end of its work. */
static void end_phase(struct stepper *stepper, enum status status)
{
    if (status == STATUS_OK || status == STATUS_LIMIT) {
        stepper->step->has_more = true;
    } else if (status != STATUS_NOT_FOUND) {
        stepper->step->status = status;
    }
}

static void extent_add(struct extent *extent, const struct waiting_record *record)
{
    assert(extent->page_start <= extent->content.length);
    size_t length = extent->content.length;
    if (length > extent->page_start &&
        length - extent->page_start + record->body.length > PAGE_BYTES) {
        buffer_append(&extent->page_ends, &length, sizeof length);
        extent->page_start = length;
    }
    waiting_record_write(record, &extent->content);
    extent->first = extent->records++ == 0 ? record->key : extent->first;
    extent->last_due_ms = record->key.due_ms;
}

/* Writes the pages as the continuation of the run, and releases the extent. */
static void extent_finish(struct stepper *stepper, struct extent *extent, struct schedule_run *run)
{
    assert(run->is_merge_output || run->is_open);
    if (extent->records == 0) {
        return;
    }
    buffer_append(&extent->page_ends, &extent->content.length, sizeof(size_t));
    const size_t *ends = (const void *)extent->page_ends.data;
    size_t count = extent->page_ends.length / sizeof *ends;
    if (run->records == 0) {
        run->offset = stepper->next_offset;
        run->position = 0;
        run->first = extent->first;
    }
    run->end_offset = stepper->next_offset + (int64_t)count;
    run->last_due_ms = extent->last_due_ms;
    run->records += extent->records;
    run->bytes += (int64_t)extent->content.length;
    for (size_t i = 0, start = 0; i < count; start = ends[i++]) {
        struct schedule_item page = {
            .offset = stepper->next_offset++,
            .run_id = run->id,
            .next_offset = run->end_offset,
            .content = view_slice(buffer_view(&extent->content), start, ends[i] - start)};
        schedule_item_write(&page, stepper->input->now_ms, &stepper->step->batches);
    }
    buffer_free(&extent->content);
    buffer_free(&extent->page_ends);
}

/* Invalidates pointers to other runs. */
static struct schedule_run *add_run(struct schedule_state *state)
{
    assert(state->run_count < SCHEDULE_RUNS_MAX);
    state->runs = memory_resize(state->runs, state->run_count + 1, sizeof *state->runs);
    state->runs[state->run_count] = (struct schedule_run){.id = ++state->last_run_id};
    return &state->runs[state->run_count++];
}

static bool has_inputs(const struct schedule_state *state, int64_t output_id)
{
    assert(output_id > 0);
    for (size_t i = 0; i < state->run_count; i++) {
        if (state->runs[i].merges_into == output_id && state->runs[i].records > 0) {
            return true;
        }
    }
    return false;
}

/* Ends the merges that are complete, and removes empty runs. */
static void prune(struct schedule_state *state)
{
    size_t kept = 0;
    for (size_t i = 0; i < state->run_count; i++) {
        struct schedule_run *run = &state->runs[i];
        run->is_merge_output = run->is_merge_output && has_inputs(state, run->id);
    }
    for (size_t i = 0; i < state->run_count; i++) {
        if (state->runs[i].records > 0 || state->runs[i].is_merge_output) {
            state->runs[kept++] = state->runs[i];
        }
    }
    state->run_count = kept;
}

static void deliver(struct stepper *stepper)
{
    const struct schedule_input *input = stepper->input;
    struct schedule_state *state = stepper->state;
    size_t room =
        input->batch_bytes > BATCH_HEADER_BYTES ? input->batch_bytes - BATCH_HEADER_BYTES : 0;
    begin_phase(stepper, room < stepper->step_max_bytes / 4 ? room : stepper->step_max_bytes / 4);
    for (size_t i = 0; i < state->run_count; i++) {
        if (state->runs[i].records > 0) {
            run_reader_add(&stepper->reader, &state->runs[i]);
        }
    }
    struct batch_builder builder;
    const struct waiting_record *record;
    enum status status;
    batch_builder_start(&builder);
    while ((status = run_reader_peek(&stepper->reader, input->now_ms, &record)) == STATUS_OK &&
           admit(stepper, record)) {
        if (builder.header.record_count == 0) {
            bool keeps = input->compression == SCHEDULE_KEEPS_COMPRESSION;
            builder.header.attributes =
                (int16_t)((keeps ? record->compression : input->compression) |
                          (input->uses_append_time ? BATCH_LOG_APPEND_TIME : 0));
        }
        record_delay_deliver(&builder, record->body, record->key.due_ms, input->now_ms);
        buffer_append(&stepper->step->due_times, &record->key.due_ms, sizeof(int64_t));
        run_reader_pop(&stepper->reader);
    }
    if (builder.header.record_count > 0) {
        batch_builder_finish(&builder, input->compression_level, &stepper->step->delivered);
    }
    end_phase(stepper, status);
    prune(state);
}

static bool is_merging(const struct schedule_run *run)
{
    return run->is_merge_output || run->merges_into != 0;
}

static int level_of(const struct schedule_run *run)
{
    assert(run->bytes >= 0);
    int level = 0;
    for (int64_t bytes = run->bytes; bytes >= FIRST_LEVEL_BYTES && level < LEVELS - 1;
         bytes /= MERGE_FAN_IN) {
        level++;
    }
    return level;
}

static int64_t add_merge_output(struct stepper *stepper)
{
    struct schedule_run *output = add_run(stepper->state);
    output->is_merge_output = true;
    stepper->has_changed = true;
    return output->id;
}

/* Merges the runs of the lowest level that has enough of them. */
static void plan_merge(struct stepper *stepper)
{
    struct schedule_state *state = stepper->state;
    int counts[LEVELS] = {0};
    int level = 0;
    for (size_t i = 0; i < state->run_count; i++) {
        counts[level_of(&state->runs[i])] += is_merging(&state->runs[i]) ? 0 : 1;
    }
    while (level < LEVELS && counts[level] < MERGE_FAN_IN) {
        level++;
    }
    if (level == LEVELS || state->run_count == SCHEDULE_RUNS_MAX) {
        return;
    }
    int64_t output_id = add_merge_output(stepper);
    for (size_t i = 0; i < state->run_count; i++) {
        struct schedule_run *run = &state->runs[i];
        if (!is_merging(run) && level_of(run) == level) {
            run->merges_into = output_id;
        }
    }
}

/* The run that keeps the log's start from advancing; null if no run has records. */
static struct schedule_run *oldest_run(const struct schedule_state *state)
{
    struct schedule_run *oldest = NULL;
    for (size_t i = 0; i < state->run_count; i++) {
        struct schedule_run *run = &state->runs[i];
        if (run->records > 0 && (oldest == NULL || run->offset < oldest->offset)) {
            oldest = run;
        }
    }
    return oldest;
}

/* If the log is mostly garbage, copies the oldest run to its end: a merge with one input. */
static void plan_relocation(struct stepper *stepper)
{
    struct schedule_state *state = stepper->state;
    const struct schedule_run *oldest = oldest_run(state);
    if (oldest == NULL || is_merging(oldest) || state->run_count >= INTAKE_RUNS_MAX) {
        return;
    }
    uint64_t allowed_bytes = stepper->input->garbage_bytes;
    for (size_t i = 0; i < state->run_count; i++) {
        allowed_bytes += 2 * (uint64_t)state->runs[i].bytes;
    }
    if (partition_log_bytes_above(stepper->input->log, oldest->offset) > allowed_bytes) {
        size_t index = (size_t)(oldest - state->runs);
        int64_t output_id = add_merge_output(stepper);
        state->runs[index].merges_into = output_id;
    }
}

/* Merges take turns, which keeps the gaps between an output's pages short. */
static struct schedule_run *next_merge_output(const struct schedule_state *state)
{
    struct schedule_run *next = NULL;
    for (size_t i = 0; i < state->run_count; i++) {
        struct schedule_run *run = &state->runs[i];
        if (run->is_merge_output && (next == NULL || run->end_offset < next->end_offset)) {
            next = run;
        }
    }
    return next;
}

static void merge(struct stepper *stepper)
{
    struct schedule_state *state = stepper->state;
    begin_phase(stepper, stepper->step_max_bytes / 2);
    plan_merge(stepper);
    plan_relocation(stepper);
    struct schedule_run *output = next_merge_output(state);
    if (output == NULL) {
        return;
    }
    for (size_t i = 0; i < state->run_count; i++) {
        if (state->runs[i].merges_into == output->id) {
            run_reader_add(&stepper->reader, &state->runs[i]);
        }
    }
    struct extent extent = {0};
    const struct waiting_record *record;
    enum status status;
    while ((status = run_reader_peek(&stepper->reader, INT64_MAX, &record)) == STATUS_OK &&
           admit(stepper, record)) {
        extent_add(&extent, record);
        run_reader_pop(&stepper->reader);
    }
    extent_finish(stepper, &extent, output);
    end_phase(stepper, status == STATUS_NOT_FOUND ? STATUS_OK : status); /* another may follow */
    prune(state);
}

static bool take_unsorted(void *context, const struct waiting_record *record)
{
    struct unsorted *unsorted = context;
    if (!admit(unsorted->stepper, record)) {
        return false;
    }
    struct unsorted_record entry = {record->key, unsorted->content.length};
    buffer_append(&unsorted->records, &entry, sizeof entry);
    waiting_record_write(record, &unsorted->content);
    return true;
}

static int compare_unsorted(const void *a, const void *b)
{
    return delay_key_compare(((const struct unsorted_record *)a)->key,
                             ((const struct unsorted_record *)b)->key);
}

/* Records with a constant delay arrive in order and form a single run. */
static struct schedule_run *run_to_extend(struct stepper *stepper, int64_t first_due_ms)
{
    assert(stepper->state->run_count < INTAKE_RUNS_MAX);
    struct schedule_state *state = stepper->state;
    for (size_t i = 0; i < state->run_count; i++) {
        struct schedule_run *run = &state->runs[i];
        if (run->is_open && !is_merging(run) && run->last_due_ms <= first_due_ms &&
            stepper->next_offset - run->end_offset <= EXTENSION_GAP_MAX) {
            return run;
        }
    }
    struct schedule_run *run = add_run(state);
    run->is_open = true;
    return run;
}

static void write_sorted(struct stepper *stepper, struct unsorted *unsorted)
{
    assert(unsorted->records.length > 0);
    struct unsorted_record *entries = (void *)unsorted->records.data;
    size_t count = unsorted->records.length / sizeof *entries;
    struct view content = buffer_view(&unsorted->content);
    struct extent extent = {0};
    qsort(entries, count, sizeof *entries, compare_unsorted);
    for (size_t i = 0; i < count; i++) {
        size_t position = entries[i].position;
        struct view bytes = view_slice(content, position, content.length - position);
        struct waiting_record record;
        enum status status = waiting_record_take(&bytes, &record);
        assert(status == STATUS_OK);
        (void)status;
        extent_add(&extent, &record);
    }
    extent_finish(stepper, &extent, run_to_extend(stepper, extent.first.due_ms));
}

static void sort_intake(struct stepper *stepper)
{
    assert(stepper->state->intake_offset <= partition_log_end(stepper->input->intake));
    struct schedule_state *state = stepper->state;
    const struct schedule_input *input = stepper->input;
    if (state->run_count >= INTAKE_RUNS_MAX) {
        end_phase(stepper, STATUS_LIMIT); /* until a merge completes */
        return;
    }
    struct unsorted unsorted = {.stepper = stepper};
    int64_t before = state->intake_offset;
    begin_phase(stepper, stepper->step_max_bytes / 4);
    end_phase(stepper, intake_read(input->intake, &state->intake_offset, stepper->step_max_bytes,
                                   take_unsorted, &unsorted));
    stepper->has_changed = stepper->has_changed || state->intake_offset != before;
    if (unsorted.records.length > 0) {
        write_sorted(stepper, &unsorted);
    }
    buffer_free(&unsorted.records);
    buffer_free(&unsorted.content);
}

static void save_state(struct stepper *stepper)
{
    assert(stepper->has_changed);
    struct buffer content = {0};
    schedule_state_write(stepper->state, &content);
    struct schedule_item item = {.offset = stepper->next_offset,
                                 .next_offset = stepper->next_offset + 1,
                                 .content = buffer_view(&content)};
    schedule_item_write(&item, stepper->input->now_ms, &stepper->step->batches);
    buffer_free(&content);
    const struct schedule_run *oldest = oldest_run(stepper->state);
    bool is_older = oldest != NULL && oldest->offset < item.offset;
    stepper->step->start_offset = is_older ? oldest->offset : item.offset;
}

void schedule_step(struct schedule_state *state, const struct schedule_input *input,
                   struct schedule_step *step)
{
    assert(input->compression < COMPRESSION_COUNT);
    size_t min_bytes = STEP_BYTES_PER_RUN * (state->run_count + 1);
    *step = (struct schedule_step){.status = STATUS_OK};
    struct stepper stepper = {.state = state,
                              .input = input,
                              .step = step,
                              .reader = {.log = input->log},
                              .next_offset = partition_log_end(input->log),
                              .step_max_bytes =
                                  input->step_bytes > min_bytes ? input->step_bytes : min_bytes,
                              .has_changed = input->saves_state};
    deliver(&stepper);
    if (step->status == STATUS_OK) {
        merge(&stepper);
    }
    if (step->status == STATUS_OK) {
        sort_intake(&stepper);
    }
    run_reader_clear(&stepper.reader);
    if (stepper.has_changed) {
        save_state(&stepper);
    }
}

void schedule_step_free(struct schedule_step *step)
{
    buffer_free(&step->delivered);
    buffer_free(&step->due_times);
    buffer_free(&step->batches);
}

/* Pages after the last state are the remains of a step, after a power failure with
 * flush.policy=interval of release 0.3.0 or earlier. No run may continue across them. */
static void close_runs(struct schedule_state *state, int64_t orphan_count)
{
    assert(orphan_count > 0);
    for (size_t i = 0; i < state->run_count; i++) {
        state->runs[i].is_open = false;
        state->runs[i].is_merge_output = false;
        state->runs[i].merges_into = 0;
    }
    state->last_run_id += orphan_count;
    prune(state);
}

enum status schedule_load(struct schedule_state *state, struct partition_log *intake,
                          struct partition_log *log)
{
    assert(state->runs == NULL);
    struct buffer chunk = {0};
    struct schedule_item item = {.run_id = -1};
    int64_t offset = partition_log_end(log);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && item.run_id != 0 && offset > partition_log_start(log)) {
        status = log_read_chunk(log, --offset, 1, &chunk);
        status = status == STATUS_OK ? schedule_item_read(buffer_view(&chunk), &item) : status;
    }
    if (status == STATUS_OK && item.run_id == 0) {
        status = item.offset == offset ? schedule_state_read(&item, state) : STATUS_CORRUPT;
    }
    buffer_free(&chunk);
    if (status != STATUS_OK) {
        return status;
    }
    if (offset + 1 < partition_log_end(log)) {
        close_runs(state, partition_log_end(log) - offset);
    }
    if (state->intake_offset < partition_log_start(intake)) {
        state->intake_offset = partition_log_start(intake);
    } else if (state->intake_offset > partition_log_end(intake)) {
        state->intake_offset = partition_log_end(intake);
    }
    return STATUS_OK;
}

int64_t schedule_next_due_ms(const struct schedule_state *state)
{
    int64_t due_ms = INT64_MAX;
    for (size_t i = 0; i < state->run_count; i++) {
        const struct schedule_run *run = &state->runs[i];
        due_ms = run->records > 0 && run->first.due_ms < due_ms ? run->first.due_ms : due_ms;
    }
    return due_ms;
}

int64_t schedule_record_count(const struct schedule_state *state)
{
    int64_t count = 0;
    for (size_t i = 0; i < state->run_count; i++) {
        count += state->runs[i].records;
    }
    return count;
}
