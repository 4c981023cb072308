/* Keeps the causes of a replica's deletions, which replica_deletions (read.h) returns. */
#ifndef OTTLA_BROKER_REPLICA_READ_DELETIONS_H
#define OTTLA_BROKER_REPLICA_READ_DELETIONS_H

#include "protocol/gaps.h"

struct checkpoint_partition;
struct partition;

/* The log is about to lose the offsets below `end`. */
void deletions_note(struct partition *partition, int64_t end, enum gap_cause cause);

/* The replica takes its leader's log start offset, without the causes. */
void deletions_note_unknown(struct partition *partition, int64_t end);

/* The log has a transaction's marker. */
void deletions_note_marker(struct partition *partition);

/* The log is open. Takes the marks of its checkpoint, which may be null; invalid ones are left.
 * What the log has lost since that checkpoint has an unknown cause. */
void deletions_open(struct partition *partition, const struct checkpoint_partition *checkpoint);

#endif
