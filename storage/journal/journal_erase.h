/* Erases old records from a journal that later writes do not overwrite soon enough. A value that
 * retention, compaction or a deletion has removed from its log would otherwise stay there. */
#ifndef OTTLA_STORAGE_JOURNAL_JOURNAL_ERASE_H
#define OTTLA_STORAGE_JOURNAL_JOURNAL_ERASE_H

#include <stdint.h>

struct journal;
struct journal_file;

/* All but the time are generations. */
struct journal_erasure {
    uint64_t next_ms; /* the end of the interval */
    uint64_t written; /* of the last operation */
    uint64_t seen;    /* the current one at the start of the interval */
    uint64_t due;     /* the files up to this one are to be erased; 0: none */
};

/* Starts the first interval, after the replay. */
void journal_erase_start(struct journal *journal);

/* Releases the files that are due. Call it in each turn; a failed write stops the journal. */
void journal_erase_advance(struct journal *journal);

/* A free file that is due and has records; null if there is none. */
const struct journal_file *journal_erase_next(struct journal *journal);

/* When journal_erase_advance has work; 0 for never. */
uint64_t journal_erase_deadline_ms(const struct journal *journal);

#endif
