/* What the journal had of a group that cannot be opened for now, in a file beside the group's
 * checkpoint: so the journal's ring goes on without it.
 *
 * The records are kept as they were, in their order, until the group begins again and the journal
 * has them back. Whether they count or what the journal has is the caller's business: that is what
 * the turn is for. */
#ifndef OTTLA_STORAGE_KEPT_RECORDS_H
#define OTTLA_STORAGE_KEPT_RECORDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/status.h"
#include "storage/journal/journal.h"

struct kept_records {
    uint64_t group;
    uint64_t mark;                  /* a checkpoint covers the entries up to here */
    uint32_t turn;                  /* opaque */
    bool damaged;                   /* others were lost */
    struct journal_record *records; /* entries and truncations; a reference on each payload's
                                     * block */
    size_t count;
};

/* Replaces <groups_directory>/<group>/records, making the directory when needed, synced with its
 * directory before it returns. Blocks: run it as a job of the log writer. */
MUST_USE enum status kept_records_write(const char *groups_directory,
    const struct kept_records *kept);

/* Reads them; kept_records_free them afterwards. STATUS_NOT_FOUND when there are none,
 * STATUS_CORRUPT when the file is broken, others when it cannot be read. */
MUST_USE enum status kept_records_read(const char *groups_directory, uint64_t group,
    struct kept_records *kept);

/* Removes the file for good: synced before it returns. STATUS_OK when there is none. Blocks. */
MUST_USE enum status kept_records_remove(const char *groups_directory, uint64_t group);

/* Lets go of the records, and zeroes the structure. */
void kept_records_free(struct kept_records *kept);

#endif
