/* The way of a group's entries and votes into the shared journal, and of the durable notice back to
 * the group's shard. */
#ifndef OTTLA_BROKER_REPLICA_CORE_GROUP_JOURNAL_H
#define OTTLA_BROKER_REPLICA_CORE_GROUP_JOURNAL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "broker/replica/machine.h"
#include "raft/raft.h"
#include "storage/journal/journal.h"

struct shard_task;
struct group;

/* A replica's writes to the journal. */
struct group_journal {
    struct list writes; /* in flight, oldest first; only with peers */
    unsigned awaited_writes; /* in flight, and not in the background */
    uint32_t turn; /* stored with each vote (recovery/group_kept.h) */
    bool is_copying; /* group_journal_copy is in flight */
};

/* Submits entries first..last of the group's window; RAFT_EVENT_PERSISTED follows. */
void group_journal_append(struct group *group, uint64_t first, uint64_t last, uint64_t term);

/* Entries of the write cache, or references to them. */
struct group_entries {
    const struct journal_record *records; /* copied */
    size_t count;
    struct raft_event after; /* fed to Raft when they are durable; kind 0: nothing */
    bool is_background;      /* later cached entries do not wait for them */
    void (*done)(void *context, enum status status);
    void *context;
};

/* Submits them; `done` runs on the shard. */
void group_journal_write_entries(struct group *group, const struct group_entries *entries);

/* Submits what is not applied once more, so that the journal need not keep where it was written
 * first. All that is applied must be covered by a checkpoint, and something must not be applied;
 * one at a time (`copying`). Not inside a step. */
void group_journal_copy(struct group *group);

/* Submits the hard state, and with it what is known of a loss; RAFT_EVENT_SAVED follows. */
void group_journal_save(struct group *group, uint64_t term, int32_t voted_for);

/* Submits what is known of a loss, for itself; Raft hears nothing of it. With `anew` everything of
 * the group before that is void. `done` may be null; it runs on the shard. */
void group_journal_save_loss(struct group *group, bool anew,
                             void (*done)(void *context, enum status status), void *context);

/* Submits records that were set aside (group_kept.h): everything of the group before that is void,
 * and behind them its votes have the next turn. `done` runs on the shard. */
void group_journal_return(struct group *group, const struct journal_record *records, size_t count,
                          void (*done)(void *context, enum status status), void *context);

/* Sets the turn that the votes from now on have, when the replica opens. */
void group_journal_set_turn(struct group *group, uint32_t turn);

/* Submits a truncation; nothing follows. */
void group_journal_truncate(struct group *group, uint64_t index);

/* Submits, behind what was submitted before, that all of these groups so far is void: they leave
 * `dir`, and may come back. The carrier's writes take it along; it may be one of them. `done`
 * runs on the shard when that is durable or has failed. */
void group_journal_forget(struct group *carrier, struct shard_dir *dir, const uint64_t *ids,
                          size_t count, void (*done)(void *context, enum status status),
                          void *context);

/* When the oldest write was submitted that is still under way; UINT64_MAX: there is none. Kept for
 * groups with peers only. */
uint64_t group_journal_oldest_ms(const struct group *group);

/* The task of a shard's replicas that hands the turn's writes to the journal. */
void group_journal_submit(struct shard_task *task);

/* An operation of the journal or the log writer begins. A closed replica is not freed before it has
 * ended. */
void group_io_begin(struct group *group);

/* One operation of the journal or the log writer ended; a closed group goes with its last. */
void group_io_done(struct group *group);

/* Applies what was committed while applying was paused. */
void group_resume(struct group *group);

/* Submits the entries that the group has in the run queue (bypass/run_queue.h), if any. Runs of at
 * least `min_run_bytes` are placed; with SIZE_MAX none is, and other runs may be in flight. */
void group_journal_dispatch(struct group *group, size_t min_run_bytes);

/* The group's runs have ended: completes the writes that waited for them. */
void group_journal_release(struct group *group);

/* Submits the record that all runs of the group are durable. None may be in flight. */
void group_journal_seal(struct group *group);

/* Submits a truncation of entries that have or had places. */
void group_journal_truncate_places(struct group *group, uint64_t index);

#endif
