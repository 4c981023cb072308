/* Moves the closed journal of a data directory to a device, to another one, or back. After a crash
 * at any point, the location names a complete journal. All functions block. */
#ifndef OTTLA_STORAGE_DIRS_JOURNAL_MOVE_H
#define OTTLA_STORAGE_DIRS_JOURNAL_MOVE_H

#include "storage/dirs/journal_link.h"
#include "storage/journal/journal.h"
#include "storage/log_dir.h"

struct journal_move {
    const struct log_dir *dir;
    const char *target;  /* a journal_link_folder, or log_dir_journal_home */
    uint64_t size_bytes; /* that a device must have free */
    uint64_t sequence;   /* of the journal's last frame */
    bool is_lost;        /* the directory is marked so, and gets an empty journal */
};

/* Reads the whole journal, and returns its last sequence. Fails like journal_open. */
MUST_USE enum status journal_move_verify(const struct journal_settings *settings,
                                         uint64_t *sequence);

/* Replaces the link, which is null for a journal in the data directory. A failure is logged. Call
 * journal_move_finish next. */
MUST_USE enum status journal_move_run(const struct journal_move *move, struct journal_link **link);

/* Before each use of a linked journal: syncs what a crashed process may have left unsynced, and
 * ends a move. If that was a move back, the link becomes null. */
MUST_USE enum status journal_move_finish(struct journal_link **link);

#endif
