/* The fixture of the journal's tests. */
#include "tests/unit/storage/journal_fixture.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_file.h"

static void replay(void *context, const struct journal_record *record)
{
    struct fixture *f = context;
    if (record->kind == JOURNAL_VOTE || record->kind == JOURNAL_ANEW) {
        f->vote[record->group] = record->term;
        f->tag[record->group] = record->tag;
        f->index[record->group] = record->index;
        f->vote_kind[record->group] = record->entry_kind;
    }
    if (record->kind == JOURNAL_MARK) {
        f->mark[record->group] = record->index;
    }
    if (record->kind == JOURNAL_ENTRY) {
        if (f->first_replayed[record->group] == 0) {
            f->first_replayed[record->group] = record->index;
        } else {
            ck_assert(record->index == f->last_replayed[record->group] + 1 || f->damages > 0);
        }
        f->last_replayed[record->group] = record->index;
        if (record->payload.length > PAYLOAD_BYTES) {
            block_unref(f->large.block);
            f->large = record->payload;
            block_ref(f->large.block);
        }
    }
}

static void damage(void *context, const struct journal_damage *damage)
{
    (void)damage;
    ((struct fixture *)context)->damages++;
}

static void pressure(void *context, const struct journal_pressure *request)
{
    struct fixture *f = context;
    const uint64_t *groups = request->groups;
    f->pressures++;
    f->wants_copies = request->wants_copies;
    f->stalls += request->is_stalled ? 1 : 0;
    for (size_t i = 0; i < request->count && f->mark_under_pressure; i++) {
        ck_assert_uint_le(groups[i], GROUPS);
        journal_mark(f->journal, groups[i], f->next_index[groups[i]] - 1);
    }
}

static void failed(void *context, enum status status)
{
    struct fixture *f = context;
    f->failures++;
    ck_assert_int_ne(status, STATUS_OK);
}

enum status try_open(struct fixture *f)
{
    struct journal_settings settings = {.directory = "/journal",
                                        .file_bytes = f->file_bytes,
                                        .size_bytes = f->file_bytes * FILES,
                                        .erase_interval_ms = f->erase_interval_ms};
    struct journal_handler handler = {f, replay, damage, pressure, failed};
    memset(f->first_replayed, 0, sizeof f->first_replayed);
    memset(f->last_replayed, 0, sizeof f->last_replayed);
    memset(f->vote, 0, sizeof f->vote);
    memset(f->mark, 0, sizeof f->mark);
    f->damages = 0;
    return journal_open(&settings, &handler, &f->journal);
}

void start_with(struct fixture *f, uint64_t file_bytes)
{
    sim_disk_reset(7);
    sim_clock_reset(7);
    *f = (struct fixture){.now_ms = 1000, .file_bytes = file_bytes};
    for (unsigned g = 0; g <= GROUPS; g++) {
        f->next_index[g] = 1;
    }
    ck_assert_int_eq(try_open(f), STATUS_OK);
}

void start(struct fixture *f)
{
    start_with(f, FILE_BYTES);
}

void stop(struct fixture *f)
{
    journal_abandon(f->journal);
    sim_disk_reset(0);
}

void done(struct journal_op *op, enum status status)
{
    struct operation *operation = container_of(op, struct operation, op);
    operation->fixture->done += status == STATUS_OK ? 1 : 0;
    operation->fixture->failed += status != STATUS_OK ? 1 : 0;
    operation->fixture->last_status = status;
    free(operation);
}

void submit(struct fixture *f, struct journal_record record, struct block *block)
{
    struct operation *operation = calloc(1, sizeof *operation);
    if (block != NULL) {
        record.payload = slice_of(block, 0, block->capacity);
    }
    operation->record = record;
    operation->op.records = &operation->record;
    operation->op.record_count = 1;
    operation->op.done = done;
    operation->fixture = f;
    journal_submit(f->journal, &operation->op);
}

void submit_entry(struct fixture *f, uint64_t group)
{
    struct block *block = block_new(PAYLOAD_BYTES);
    memset(block->bytes, 'x', PAYLOAD_BYTES);
    submit(f,
           (struct journal_record){
               .kind = JOURNAL_ENTRY, .group = group, .index = f->next_index[group]++, .term = 1},
           block);
    block_unref(block);
}

void work(struct fixture *f)
{
    while (journal_run_once(f->journal, f->now_ms)) {
    }
}
