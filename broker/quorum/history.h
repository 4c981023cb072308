/* Whose metadata a data directory has: that of a broker which stood alone, or of a cluster's
 * member. Such a lone broker becomes a cluster's first node by ottla format --standalone, and by
 * nothing else: others that have nothing yet do not vote, or would begin without what it has. */
#ifndef OTTLA_BROKER_QUORUM_HISTORY_H
#define OTTLA_BROKER_QUORUM_HISTORY_H

#include "base/status.h"
#include "broker/quorum/quorum_file.h"
#include "storage/log_dir.h"

struct broker;

enum history {
    HISTORY_NONE,               /* no broker ran there yet */
    HISTORY_ALONE,
    HISTORY_MEMBER,             /* others were there, or may have been */
    HISTORY_UNTOLD,             /* it was killed so soon that no checkpoint says which */
};

/* Fails if the directory or its checkpoint cannot be read. */
MUST_USE enum status history_of(const struct log_dir *dir, enum history *history);

/* At the start of a node among others, with its data directory open: STATUS_INVALID, with a line in
 * the log that says what to do, when the broker of this directory stood alone until now. */
MUST_USE enum status history_check(const struct broker *broker);

/* Likewise, when it has just been told for the first time who votes: STATUS_INVALID when it voted
 * so far, among fixed voters, and does not there. It would join with another history. */
MUST_USE enum status history_fits(const struct broker *broker, struct quorum_list found);

#endif
