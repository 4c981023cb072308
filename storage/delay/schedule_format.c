/* Every number is a zig-zag varint from 0 to NUMBER_MAX. */
#include "storage/delay/schedule_format.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "protocol/records.h"
#include "protocol/varint.h"

/* The sum over all runs cannot overflow. */
#define COUNT_MAX ((int64_t)1 << 52)
#define NUMBER_MAX ((int64_t)1 << 60)

enum { RUN_MERGE_OUTPUT = 1, RUN_OPEN = 2, RUN_FIELDS = 11 };

static void put_numbers(struct buffer *out, const int64_t *numbers, size_t count)
{
    uint8_t *at = buffer_extend(out, count * VARINT64_LIMIT_BYTES);
    for (size_t i = 0; i < count; i++) {
        assert(numbers[i] >= 0);
        at += varint_store(at, numbers[i]);
    }
    out->length = (size_t)(at - out->data);
}

static bool take_numbers(struct view *from, int64_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (varint_take_64(from, &numbers[i]) != STATUS_OK || numbers[i] < 0 ||
            numbers[i] > NUMBER_MAX) {
            return false;
        }
    }
    return true;
}

void waiting_record_write(const struct waiting_record *record, struct buffer *page)
{
    assert(record->compression < COMPRESSION_COUNT);
    const int64_t head[] = {record->key.due_ms, record->key.intake_offset, record->compression,
                            (int64_t)record->body.length};
    put_numbers(page, head, 4);
    buffer_append(page, record->body.data, record->body.length);
}

enum status waiting_record_take(struct view *page, struct waiting_record *record)
{
    int64_t head[4];
    if (!take_numbers(page, head, 4) || head[2] >= COMPRESSION_COUNT ||
        (uint64_t)head[3] > page->length) {
        return STATUS_CORRUPT;
    }
    size_t length = (size_t)head[3];
    *record = (struct waiting_record){{head[0], head[1]}, (uint8_t)head[2], {page->data, length}};
    *page = (struct view){page->data + length, page->length - length};
    return STATUS_OK;
}

void schedule_item_write(const struct schedule_item *item, int64_t now_ms, struct buffer *batches)
{
    assert(item->content.length > 0);
    assert(item->next_offset > item->offset);
    struct buffer key = {0};
    struct batch_builder builder;
    const int64_t head[] = {SCHEDULE_VERSION, item->run_id, item->next_offset};
    put_numbers(&key, head, 3);
    batch_builder_start(&builder);
    builder.header.base_offset = item->offset;
    batch_builder_add(&builder, now_ms, buffer_view(&key), item->content, NULL, 0);
    batch_builder_finish(&builder, 0, batches);
    buffer_free(&key);
}

enum status schedule_item_read(struct view batch, struct schedule_item *item)
{
    struct batch_header header;
    struct record record;
    int64_t version;
    int64_t head[2];
    if (batch_validate(batch, &header) != STATUS_OK || header.base_offset < 0 ||
        header.base_offset > NUMBER_MAX || header.last_offset_delta != 0 ||
        batch_compression(&header) != COMPRESSION_NONE) {
        return STATUS_CORRUPT;
    }
    struct record_iterator records = record_iterator_start(
        &header, view_slice(batch, BATCH_HEADER_BYTES, batch.length - BATCH_HEADER_BYTES));
    if (record_next(&records, &record) != STATUS_OK || !take_numbers(&record.key, &version, 1)) {
        return STATUS_CORRUPT;
    }
    if (version != SCHEDULE_VERSION) {
        return STATUS_UNSUPPORTED;
    }
    if (!take_numbers(&record.key, head, 2) || head[1] <= header.base_offset ||
        record.value.length == 0) {
        return STATUS_CORRUPT;
    }
    *item = (struct schedule_item){header.base_offset, head[0], head[1], record.value};
    return STATUS_OK;
}

void schedule_state_write(const struct schedule_state *state, struct buffer *content)
{
    assert(state->run_count <= SCHEDULE_RUNS_MAX);
    const int64_t head[] = {state->intake_offset, state->last_run_id, (int64_t)state->run_count};
    put_numbers(content, head, 3);
    for (size_t i = 0; i < state->run_count; i++) {
        const struct schedule_run *run = &state->runs[i];
        int64_t flags =
            (run->is_merge_output ? RUN_MERGE_OUTPUT : 0) | (run->is_open ? RUN_OPEN : 0);
        const int64_t fields[RUN_FIELDS] = {run->id,
                                            run->merges_into,
                                            flags,
                                            run->offset,
                                            run->position,
                                            run->end_offset,
                                            run->first.due_ms,
                                            run->first.intake_offset,
                                            run->last_due_ms,
                                            run->records,
                                            run->bytes};
        put_numbers(content, fields, RUN_FIELDS);
    }
}

static bool take_run(struct view *from, int64_t state_offset, struct schedule_state *state)
{
    assert(state->run_count < SCHEDULE_RUNS_MAX);
    int64_t fields[RUN_FIELDS];
    if (!take_numbers(from, fields, RUN_FIELDS)) {
        return false;
    }
    struct schedule_run run = {.id = fields[0],
                               .merges_into = fields[1],
                               .is_merge_output = (fields[2] & RUN_MERGE_OUTPUT) != 0,
                               .is_open = (fields[2] & RUN_OPEN) != 0,
                               .offset = fields[3],
                               .position = fields[4],
                               .end_offset = fields[5],
                               .first = {fields[6], fields[7]},
                               .last_due_ms = fields[8],
                               .records = fields[9],
                               .bytes = fields[10]};
    if (run.id == 0 || run.id > state->last_run_id || schedule_state_find(state, run.id) != NULL ||
        run.end_offset > state_offset || run.records > run.bytes || run.bytes > COUNT_MAX ||
        (run.is_merge_output && run.merges_into != 0)) {
        return false;
    }
    state->runs[state->run_count++] = run;
    return true;
}

static bool has_merge_outputs(const struct schedule_state *state)
{
    for (size_t i = 0; i < state->run_count; i++) {
        int64_t id = state->runs[i].merges_into;
        const struct schedule_run *output = schedule_state_find(state, id);
        if (id != 0 && (output == NULL || !output->is_merge_output)) {
            return false;
        }
    }
    return true;
}

enum status schedule_state_read(const struct schedule_item *item, struct schedule_state *state)
{
    assert(item->run_id == 0 && state->runs == NULL);
    struct view content = item->content;
    int64_t head[3];
    if (!take_numbers(&content, head, 3) || head[2] > SCHEDULE_RUNS_MAX) {
        return STATUS_CORRUPT;
    }
    *state = (struct schedule_state){.intake_offset = head[0], .last_run_id = head[1]};
    state->runs = memory_new((size_t)head[2] * sizeof *state->runs);
    bool is_valid = true;
    for (int64_t i = 0; i < head[2] && is_valid; i++) {
        is_valid = take_run(&content, item->offset, state);
    }
    if (!is_valid || content.length > 0 || !has_merge_outputs(state)) {
        schedule_state_free(state);
        return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

struct schedule_run *schedule_state_find(const struct schedule_state *state, int64_t id)
{
    for (size_t i = 0; i < state->run_count; i++) {
        if (state->runs[i].id == id) {
            return &state->runs[i];
        }
    }
    return NULL;
}

void schedule_state_free(struct schedule_state *state)
{
    free(state->runs);
    *state = (struct schedule_state){0};
}
