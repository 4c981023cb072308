/* The parts of `ottla recover` that its files share. Each function prints the reason for a failure.
 */
#ifndef OTTLA_CLI_RECOVER_STATE_H
#define OTTLA_CLI_RECOVER_STATE_H

#include "base/block.h"
#include "broker/quorum/quorum_file.h"
#include "broker/replica/startup.h"
#include "cli/recover.h"

struct journal_boot;

/* One data directory. */
struct recovery {
    const struct config *config;
    const struct recover_settings *settings;
    struct quorum_list self; /* this node, at its controller listener */
    struct log_dir *dir;
    struct dir_table *table;
    int dir_index; /* of `dir`, in the table */
    int16_t format_level;
    struct journal_link *link;
    struct journal *journal; /* null if it is lost, and not replaced */
    bool has_lost_journal;
    struct boot boot;
    struct slice members;    /* the new entry's payload: this node alone */
    int taken;               /* partition groups */
    int incomplete;          /* of these, the recovering replicas */
    int damaged;             /* corrupt partition groups */
    uint64_t metadata_index; /* of the last entry of the metadata log */
    uint64_t metadata_term;  /* of that entry */
    uint64_t metadata_vote;  /* the metadata log's current term */
    enum status status;      /* of the journal */
};

/* Prints the reason, and returns false. */
bool recovery_refuse(const char *why);

/* Reads a directory's format level. A recovery writes at least the floor, as a start does. */
bool recovery_read_level(struct recovery *recovery, const char *path);

/* Opens and locks the metadata directory, and reads its directory table. */
bool recovery_open_directory(struct recovery *recovery, const char *path);

/* Opens the directory of log.dirs that has this id, with its journal. False, maybe silently. */
bool recovery_open_secondary(struct recovery *recovery, struct uuid id);

/* Opens and replays the journal of the open directory. With `is_new` it may lack a metadata log. */
bool recovery_open_journal(struct recovery *recovery, bool is_new);

/* The last index and the current term of a Raft log. False, silently, if it is corrupt. */
bool recovery_find_end(struct recovery *recovery, struct journal_boot *part, uint64_t *index,
                       uint64_t *term);

/* Submits to the journal: `members` as the entry after `index`, in the term after `term`. */
void recovery_take(struct recovery *recovery, const struct journal_boot *part, uint64_t index,
                   uint64_t term);

/* Closes the journal and the directory, if they are open. */
void recovery_close(struct recovery *recovery);

/* The command with the cluster's own id. `path` is the node's metadata directory. */
bool recover_quorum(struct recovery *node, const char *path, struct arena *arena);

#endif
