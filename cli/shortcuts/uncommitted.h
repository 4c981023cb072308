/* Warns on stderr when a read_uncommitted consumer has printed records of a transaction that is
 * aborted, or is not known to be committed. Each of the two warnings comes once. */
#ifndef OTTLA_CLI_SHORTCUTS_UNCOMMITTED_H
#define OTTLA_CLI_SHORTCUTS_UNCOMMITTED_H

#include "client/records/fetcher.h"

/* Starts zeroed. */
struct uncommitted {
    struct buffer open; /* the transactions whose marker has not been read */
    bool has_told_aborted;
    bool has_told_open;
};

/* For each record that is printed, and each transaction marker. */
void uncommitted_note(struct uncommitted *watch, const struct consumed *consumed);

/* At the end of the output. Releases the memory. */
void uncommitted_finish(struct uncommitted *watch);

#endif
