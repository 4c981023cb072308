/* Checks committed offsets against lost tails (docs/internals/replication.md, "Lost tails").
 *
 * An offset carries the epoch of the latest lost tail that was known when it was committed. Later
 * ones cut it to their end, so it is moved once. A pass over the groups stores the result and
 * removes the members; until then the group's reads get the result, and its commits fail.
 *
 * - An offset is cut to the lowest end of the tails that are later than both its checked epoch
 *   and its leader epoch. So is a new commit with a leader epoch. One in an open transaction is
 *   checked when that has committed.
 * - A group with an older offset at or below the end loses its members too, because they may
 *   have read further. If it has none, the offset stays unchecked until the next commit, so a
 *   later pass may remove them once.
 * - A leader epoch from before the tail is dropped once the offset is checked. sarama repeats
 *   the epoch of OffsetFetch in every commit, so an epoch does not prove that a client tracks
 *   any. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_REWIND_H
#define OTTLA_BROKER_COORDINATOR_GROUP_REWIND_H

#include "broker/coordinator/common/timers.h"
#include "broker/coordinator/group/records.h"

struct coordinator;

enum rewind_phase { REWIND_IDLE, REWIND_DUE, REWIND_AWAITS_BATCHES, REWIND_RUNS };

/* Zero: no pass is due. */
struct rewind {
    struct coordinator_timer timer;
    enum rewind_phase phase;
    uint64_t last_batch_id; /* that the pass waits for */
    bool is_first_pass;     /* since the last new tail */
    bool needs_repeat;      /* the pass has changed a group, or could not */
    bool awaits_marker;     /* an open transaction has an offset in a lost tail */
};

/* A stored offset, cut to the lost tails that it has not been checked against. */
struct coordinator_offset rewind_check(const struct coordinator *coordinator, struct view topic,
                                       int32_t partition, struct coordinator_offset offset);

/* Cuts a new commit to the end of its leader epoch, and marks it as checked. */
void rewind_check_commit(const struct coordinator *coordinator, struct view group,
                         struct view topic, int32_t partition, struct coordinator_offset *offset);

/* Whether the group is about to lose its members, whose positions may be in a lost tail. */
bool rewind_is_due(const struct coordinator *coordinator, struct view group);

/* Starts the pass again. */
void rewind_start(struct coordinator *coordinator, bool has_new_tail);

/* TIMER_REWIND. */
void rewind_step(struct coordinator *coordinator);

#endif
