/* A partition group's side of writing large batches once (storage/bypass/log_place.h): which
 * entries are placed, the references that the journal gets for them, and when places end. */
#ifndef OTTLA_BROKER_REPLICA_BYPASS_PLACING_H
#define OTTLA_BROKER_REPLICA_BYPASS_PLACING_H

#include "base/list.h"
#include "protocol/records.h"
#include "storage/journal/journal.h"
#include "storage/bypass/log_place.h"

struct group;
struct partition;
struct raft_entry;

/* An entry with this tag has, in place of its batch: the payload's prefix and the batch header,
 * then the segment's base offset and the position, 8 bytes each. */
enum { PLACED_TAG = 1, PLACED_HEAD_BYTES = 4 + BATCH_HEADER_BYTES };
enum { PLACED_REFERENCE_BYTES = PLACED_HEAD_BYTES + 16 };

struct placing {
    struct log_place_owner owner;
    struct list held; /* journal writes that wait for a place, and those behind them */
    /* While truncations of placed entries are not durable, nothing is placed, and no entry from
     * `truncated_from` on is applied: a restart would still need the bytes that it overwrites. */
    unsigned truncations;
    uint64_t truncated_from;
};

/* For a new group. */
void placing_init(struct group *group);

/* Starts to write the entry's batch to its place, if it is large and the log has one. Returns the
 * reference, with a block of its own; else a slice without a block. */
struct slice placing_begin(struct group *group, const struct raft_entry *entry);

/* Whether the batch of this reference is not durable yet. */
bool placing_is_writing(const struct group *group, struct view reference, uint64_t index);

/* Whether the entries from this index on may have places. */
bool placing_exists(const struct group *group, uint64_t index);

/* The journal no longer refers to the places of the unapplied entries from this index on. */
void placing_drop(struct group *group, uint64_t index);

/* A durable checkpoint, or a copy in the journal, covers this index. */
void placing_release(struct group *group, uint64_t index);

/* Where the entry's batch will be in the partition's log. False if the entries before it are too
 * many to look at, or if their offsets do not lead to it. */
MUST_USE bool placing_locate(const struct partition *partition, const struct raft_entry *entry,
                             uint64_t most_entries, struct log_location *location);

#endif
