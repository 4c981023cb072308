/* Creates the journal's files and fills them with zeros ahead of the frames, one step at a time and
 * on another thread. A write to unfilled space is correct, but costs a file system commit. */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_PREALLOCATE_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_PREALLOCATE_H

#include "storage/journal/journal_jobs.h"
#include "storage/journal/journal_ring.h"

struct journal_preallocation {
    struct journal_job job;
    bool is_running;
    bool creates;
    bool erases;              /* the zeros replace old records (journal_erase.h) */
    struct journal_file file; /* a copy; of a new file, the number and then the handle */
    uint64_t from;
    uint64_t to;
};

/* Ends a finished step, and starts the next one: a new file if `wants_file`, or else zeros. Returns
 * whether it did anything. A failed write stops the journal. */
bool journal_preallocate(struct journal *journal, bool wants_file);

/* Waits for the running step. Call it before the ring's files change. */
MUST_USE enum status journal_preallocation_end(struct journal *journal);

/* The same, but only if the step writes zeros below this position of the current file. */
MUST_USE enum status journal_preallocation_clear(struct journal *journal, uint64_t position);

#endif
