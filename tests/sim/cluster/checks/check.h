/* What must be true at every moment, looked at with each step of a group and each batch applied.
 *
 * One leader in each term of a group; what is committed at an offset of a partition is the same on
 * every node, while any copy of it is left; ends of logs do not go back while a process lives. A
 * leader commits by counting only what is of its term and on the disks of the majorities, and
 * changes the members one step after the other. What check_steps.c looks at where it happens.
 */
#ifndef OTTLA_TESTS_SIM_CLUSTER_CHECKS_CHECK_H
#define OTTLA_TESTS_SIM_CLUSTER_CHECKS_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/view.h"

struct group;
struct journal_op;
struct partition;
struct raft_message;

/* A small number for a partition group, to index arrays. Ids jump after `ottla recover`. */
size_t check_slot_of(uint64_t group);

/* Nothing is known yet; and forgets it again. */
void check_start(void);
void check_end(void);

/* Whether all nodes that should hold a group agree: each group has one leader, all its replicas
 * have applied the same, and every node was told so. Says what is missing, when asked. */
bool check_is_whole(bool tell);

/* Whether every replica on a running node follows a leader that serves. */
bool check_all_are_led(void);

/* Whether a member may have the entry on its disk: it has, or cannot be asked, or lost its part. */
bool check_may_have(int32_t node, uint64_t group, uint64_t index);

/* The highest log end that a partition of the work topic has had. */
int64_t check_committed_end(int partition);

/* Where it ends now, and the leader epoch of its last batch; -1 without one. */
struct committed_tail {
    int64_t end_offset;
    int32_t epoch;
};

struct committed_tail check_committed_tail(int partition);

/* The replica begins to lead: it has every committed batch, or may have lost it. */
void check_batches_lead(const struct group *group);
void check_batches_forget(void);

/* Whether all nodes that run know this one as fenced, or all know it as there. */
bool check_is_known(int32_t node, bool fenced);

/* Who the members of a group are follows from what it has applied, on every node. check_end
 * forgets what is known of them. */
void check_members(const struct group *group);
void check_members_forget(void);

/* The replica has won an election, after which changes of the members may be lost. */
void check_members_elected(const struct group *group);

/* Sees what the journal is given; what it is told to forget goes before the logs of it. */
void check_strays_submitted(const struct journal_op *op);
void check_strays_forget(void);

/* Sees what the journal is given: its bytes are held. A node's turn is over: what it let go in that
 * time is freed. */
void check_blocks_submitted(const struct journal_op *op);
void check_blocks_turn_over(void);
void check_blocks_forget(void);

/* Sees what the log writer is given. */
struct log_job;
void check_steps_submitted(const struct log_job *job);

/* Forgets what was proposed. */
void check_steps_forget(void);

/* Who lost its part of a group: sees what the journal is given; a disk is lost, and all that was
 * known of it; who lost its part does not vote, and is not made a voter; whether the process that
 * is run has made up for it. */
void check_losses_submitted(const struct journal_op *op);
void check_losses_disk_lost(int32_t node);

/* An absent disk has returned. Where the node has taken no message without it, a leader that it
 * had confirmed before still counts. */
void check_losses_disk_back(int32_t node);
void check_losses_vote(const struct group *group, const struct raft_message *message);
void check_losses_voter(const struct group *group, int32_t voter);
bool check_losses_ended_here(uint64_t group);
void check_losses_forget(void);

/* Checks that every replica of a compacted topic is a compaction of what was committed. */
void check_compaction(void);

/* Whether no replica holds a tombstone that was cleaned under delete.retention.ms=0. */
bool check_compaction_is_purged(void);

/* The running node takes no other node's metadata log for another history. */
struct sim_node;
void check_histories(const struct sim_node *node);

/* Once a second: the shards of a running node get the metadata that it has committed. */
void check_metadata_goes_on(struct sim_node *node);

/* Compares all replicas' logs: where they begin and end, and their epochs. */
void check_replicas(void);

#endif
