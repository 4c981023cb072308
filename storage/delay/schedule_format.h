/* The batches of a schedule log: pages of waiting records, and the state that lists their runs.
 * docs/internals/formats.md has the layout. */
#ifndef OTTLA_STORAGE_DELAY_SCHEDULE_FORMAT_H
#define OTTLA_STORAGE_DELAY_SCHEDULE_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/status.h"
#include "base/view.h"

enum { SCHEDULE_VERSION = 1, SCHEDULE_RUNS_MAX = 128 };

/* The order of delivery. */
struct delay_key {
    int64_t due_ms;
    int64_t intake_offset;
};

struct waiting_record {
    struct delay_key key;
    uint8_t compression; /* of the produced batch */
    struct view body;    /* key, value and headers, as in a record batch */
};

/* Waiting records in key order. Its pages need not be adjacent in the log. */
struct schedule_run {
    int64_t id;
    int64_t merges_into;    /* the id of the run that takes its records; 0: none */
    bool is_merge_output;   /* other runs merge into it */
    bool is_open;           /* later records from the intake log may be appended */
    int64_t offset;         /* its next page is the first one with its id from here on */
    int64_t position;       /* of the next record in that page */
    int64_t end_offset;     /* after its last page */
    struct delay_key first; /* at most the key of the next record */
    int64_t last_due_ms;
    int64_t records; /* that remain */
    int64_t bytes;
};

/* Zeroed: the state of an empty log. */
struct schedule_state {
    int64_t intake_offset; /* the records below it are in runs, delivered or aborted */
    int64_t last_run_id;
    size_t run_count;
    struct schedule_run *runs;
};

/* The content of one batch. */
struct schedule_item {
    int64_t offset;
    int64_t run_id;      /* 0: a state */
    int64_t next_offset; /* after the adjacent pages of this run */
    struct view content;
};

/* Orders two keys: below, equal to or above zero. */
static inline int delay_key_compare(struct delay_key a, struct delay_key b)
{
    if (a.due_ms != b.due_ms) {
        return a.due_ms < b.due_ms ? -1 : 1;
    }
    return (a.intake_offset > b.intake_offset) - (a.intake_offset < b.intake_offset);
}

/* Appends the record to the content of a page. */
void waiting_record_write(const struct waiting_record *record, struct buffer *page);

/* Takes the next record off a page's content. Errors: STATUS_CORRUPT. */
MUST_USE enum status waiting_record_take(struct view *page, struct waiting_record *record);

/* Appends the item as a record batch. */
void schedule_item_write(const struct schedule_item *item, int64_t now_ms, struct buffer *batches);

/* Reads one whole batch and verifies its checksum. Errors: STATUS_CORRUPT, and STATUS_UNSUPPORTED
 * for another version. */
MUST_USE enum status schedule_item_read(struct view batch, struct schedule_item *item);

/* Appends the content of a state item. */
void schedule_state_write(const struct schedule_state *state, struct buffer *content);

/* Reads a state item into a zeroed state. Errors: STATUS_CORRUPT; the state is then zeroed. */
MUST_USE enum status schedule_state_read(const struct schedule_item *item,
                                         struct schedule_state *state);

/* The run with this id, or null. */
struct schedule_run *schedule_state_find(const struct schedule_state *state, int64_t id);

/* Releases the runs and zeroes the state. */
void schedule_state_free(struct schedule_state *state);

#endif
