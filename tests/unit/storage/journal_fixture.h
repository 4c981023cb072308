/* A small journal on the simulated disk, with a handler that notes what it is told. */
#ifndef OTTLA_TESTS_UNIT_STORAGE_JOURNAL_FIXTURE_H
#define OTTLA_TESTS_UNIT_STORAGE_JOURNAL_FIXTURE_H

#include "storage/journal/journal.h"

enum { FILE_BYTES = 64 * 1024, FILES = 4, GROUPS = 3, PAYLOAD_BYTES = 3000 };

struct fixture {
    struct journal *journal;
    uint64_t file_bytes;
    uint64_t now_ms;
    uint64_t erase_interval_ms;
    unsigned done;
    unsigned failed;
    enum status last_status;
    unsigned failures; /* calls of the handler */
    unsigned pressures;
    unsigned stalls;
    bool wants_copies; /* at the last pressure */
    bool mark_under_pressure;
    uint64_t next_index[GROUPS + 1];
    uint64_t first_replayed[GROUPS + 1];
    uint64_t last_replayed[GROUPS + 1];
    uint64_t vote[GROUPS + 1];
    uint32_t tag[GROUPS + 1]; /* of the vote */
    uint64_t index[GROUPS + 1];
    uint8_t vote_kind[GROUPS + 1];
    uint64_t mark[GROUPS + 1];
    unsigned damages;
    struct slice large; /* the last large payload that was replayed, with a reference */
};

struct operation {
    struct journal_op op;
    struct journal_record record;
    struct fixture *fixture;
};

/* Counts the outcome of an operation, and frees it. */
void done(struct journal_op *op, enum status status);

/* Opens the journal that is on the disk. */
enum status try_open(struct fixture *f);

/* Reset the disk and the clock, and open a new journal. */
void start_with(struct fixture *f, uint64_t file_bytes);
void start(struct fixture *f);

/* Abandons the journal, and resets the disk. */
void stop(struct fixture *f);

/* The fixture counts the outcome. `block` is the payload, or null. */
void submit(struct fixture *f, struct journal_record record, struct block *block);

/* The group's next entry, of PAYLOAD_BYTES times 'x'. */
void submit_entry(struct fixture *f, uint64_t group);

/* Runs the journal until it is idle. */
void work(struct fixture *f);

#endif
