/* A partition group's side of writing batches once (storage/bypass/log_place.h): which
 * entries are placed, the references that the journal gets for them, and when places end.
 *
 * Places take at most three quarters of journal.size.bytes, and count for the memory of a
 * recovery. From two thirds of that on, the groups that have places are checkpointed together,
 * and near the limit the run queue waits for them.
 *
 * These go through the journal whole: batches beyond that limit, of compacted and internal
 * topics, of recovering replicas, and in a segment whose file is not synced or rewritten
 * (storage/flush/resync.h) yet. */
#ifndef OTTLA_BROKER_REPLICA_BYPASS_PLACING_H
#define OTTLA_BROKER_REPLICA_BYPASS_PLACING_H

#include "base/list.h"
#include "protocol/records.h"
#include "storage/journal/journal.h"
#include "storage/bypass/log_place.h"

struct group;
struct partition;
struct raft;
struct raft_entry;
struct shard_dir;

struct placing {
    struct log_place_owner owner;
    /* Entries in the run queue. They are not applied, which would cost them their place. */
    struct group_write *queued; /* null: there are none */
    uint64_t queued_from;
    size_t queued_bytes;
    uint64_t first_queued_us;
    uint64_t last_queued_us;
    struct list_link waiting;  /* in the run queue */
    struct list_link unsealed; /* likewise */
    struct list_link holding;  /* likewise */
    bool is_releasing;         /* its checkpoint counts in the run queue */

    bool is_writing;     /* runs or their references are in flight */
    bool is_cached;      /* they are the cache queue's */
    unsigned runs;       /* in flight */
    enum status failure; /* of a run; no later write of the group counts as durable */
    struct list held;    /* finished journal writes that wait for the runs, in order */
    /* While truncations of placed entries are not durable, nothing is placed, and no entry from
     * `truncated_from` on is applied: a restart would still need the bytes that it overwrites. */
    unsigned truncations;
    uint64_t truncated_from;
};

/* For a new group. */
void placing_init(struct group *group);

/* The group is offline or closed: ends its queued entries and its wait for runs. */
void placing_close(struct group *group);

/* Whether the group's state allows new places. */
bool placing_is_possible(const struct group *group);

/* Starts a run for each partition that has at least `min_run_bytes` in these consecutive entries,
 * and replaces their records by references. Returns the number of records that are left. */
size_t placing_begin(struct group *group, struct journal_record *records, size_t count,
                     size_t min_run_bytes);

/* Adds the entry to its partition's cached run, and stores RUN_REFERENCE_BYTES. False if it cannot
 * be placed. */
MUST_USE bool placing_add_cached(struct group *group, const struct journal_record *record,
                                 uint8_t *reference);

/* Starts the runs, as log_place_start does. */
void placing_start(struct group *group, struct list *cached);

/* Starts checkpoints if the shard's places in the directory approach their limit. */
void placing_make_room(struct shard_dir *dir);

/* The group has places, which such a checkpoint can release. */
void placing_hold(struct group *group);

/* Any checkpoint of the group has ended, with success or not. */
void placing_checkpoint_ended(struct group *group);

/* The last entry that may be applied now, of those up to `index`. */
uint64_t placing_apply_limit(const struct group *group, uint64_t index);

/* Raft's entry of that index, if it has this very payload; else null. */
const struct raft_entry *placing_entry_with(const struct raft *raft, uint64_t index,
                                            const uint8_t *payload);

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
