/* The link between a data directory and a journal on another device (ottla.journal.dirs).
 *
 *   DATA/journal/location               in place of the ring, or in replica-journal/
 *   ROOT/journal-DIRECTORY_ID/identity  beside the ring
 *
 * Both files have the ids of the directory and of the journal, and a stamp that rises while the
 * journal is in use. Equal ids with different stamps show that one side is an older copy. All
 * functions block. */
#ifndef OTTLA_STORAGE_DIRS_JOURNAL_LINK_H
#define OTTLA_STORAGE_DIRS_JOURNAL_LINK_H

#include "base/status.h"
#include "base/uuid.h"
#include "base/view.h"

#define JOURNAL_IDENTITY_NAME "identity"

/* The content of either file. */
struct journal_stamp {
    struct uuid directory_id;
    struct uuid journal_id; /* new with each move */
    int64_t time_ms;        /* 0 in an identity: the folder is being filled or given up */
    int64_t previous_ms;    /* of the identity, which is written second */
    uint64_t sequence;      /* of a frame that the journal has synced */
};

struct journal_link {
    struct journal_stamp stamp; /* as in the location */
    int64_t identity_ms;
    char *data_path;
    char *home;     /* the folder with the location */
    char *path;     /* of the ring; equal to `home` at the end of a move back */
    bool is_orphan; /* only the location's path led there, and the data directory has a new path */
    struct file *lock;
    uint64_t fastest_write_ns; /* of the location, which shows what a sync costs there; 0: none */
};

/* The folder of a data directory's journal below `root`. The caller frees it. */
char *journal_link_folder(struct view root, struct uuid directory_id);

/* Reads the identity in a folder. STATUS_NOT_FOUND: it has none. */
MUST_USE enum status journal_link_read_identity(const char *folder, struct journal_stamp *stamp);

/* Finds and locks the journal of a data directory: below `roots`, in their order, then below the
 * data directory, then where it was last. Writes nothing.
 *
 * STATUS_OK with a null link: the journal is in the data directory. A failure is logged, and leaves
 * a link if the location was readable; STATUS_CORRUPT: the journal is missing or does not match. */
MUST_USE enum status journal_link_open(const char *data_path, const struct view *roots,
                                       uint32_t root_count, struct journal_link **link);

/* A link to a new journal in `path`, which is copied like the other paths. Writes nothing. */
struct journal_link *journal_link_new(const char *data_path, const char *home, const char *path,
                                      struct uuid directory_id);

/* Locks the journal's folder. STATUS_BUSY, logged: another process has it. */
MUST_USE enum status journal_link_lock(struct journal_link *link);

/* Makes the folder one that a later move may overwrite. The location still accepts it. */
MUST_USE enum status journal_link_release(struct journal_link *link);

/* Writes the location alone. That commits a move. */
MUST_USE enum status journal_link_commit(struct journal_link *link);

/* Writes both files with a new stamp. The journal has synced the frame `sequence`. After
 * STATUS_NO_SPACE the two still match. */
MUST_USE enum status journal_link_advance(struct journal_link *link, uint64_t sequence);

/* Null is allowed. */
void journal_link_free(struct journal_link *link);

#endif
