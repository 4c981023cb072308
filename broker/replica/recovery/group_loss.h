/* What a group does on a node that lost its part of it: the data directory, or its journal, went
 * away and the node came back under its old id; or the group's checkpoint is gone or broken; or the
 * group moves here, where it may have been before: what it promised then went with its files, and
 * an old replica that missed the moves since could lead with the help of those who forgot them.
 *
 * A vote of such a node could elect a leader without an entry that the node once acknowledged, and
 * an entry that it takes from a leader of the past would count, although the node's vote may have
 * helped to replace that one. So it hears no leader before one was confirmed by the others
 * (PeerConfirm); then it takes entries of that leader's term and later ones, but is forgetful, as
 * Raft calls it (raft_config), before it has what that leader had on its disk
 * (docs/internals/raft.md,
 * Extensions): it does not campaign, and its votes say so. Among an even number of voters one of
 * those counts, as two majorities have another voter in common: without it two voters of which one
 * lost its disk would have no leader any more. When another one leads meanwhile it asks that one
 * too: what the first one had beyond what is committed may be gone.
 *
 * That a group is held back is written into the journal before it hears anybody, with everything
 * before that made void; the group's later votes say so too, and up to where it has to get, until
 * the one that it gives itself at the end. So a process that begins anew knows which groups may
 * vote, whatever the directory or the moves say by then.
 */
#ifndef OTTLA_BROKER_REPLICA_RECOVERY_GROUP_LOSS_H
#define OTTLA_BROKER_REPLICA_RECOVERY_GROUP_LOSS_H

#include <stdbool.h>
#include <stdint.h>

#include "broker/replica/machine.h"
#include "raft/raft.h"
#include "storage/journal/journal.h"

struct checkpoint;
struct group;
struct replicas;

/* The state of a recovering replica. */
struct group_recovery {
    /* null unless it has lost its votes and entries, and does not vote yet. */
    struct group_loss *loss;
    /* the leader's last index at the first contact or the confirmation; UINT64_MAX: unknown.
     * The metadata log has it without a loss too. */
    uint64_t catch_up_to;
    int64_t unchecked_offset; /* of the metadata log: group_loss_unchecked_offset */
    bool is_rejoining; /* it has caught up, and its vote is not synced yet */
    bool is_recorded; /* its latest vote in the journal says that it is recovering */
    bool awaits_checkpoint; /* and does not lead before it (lost_journal.h) */
};

/* Whether the replica was lost with its directory, and has become the only one before its rebuild
 * began. It must stay offline. */
bool group_loss_is_total(struct group *group, const struct group_start *start);

/* Whether any checkpoint of the replica is from before its removal. A reassignment's new replica
 * writes to the journal before its first checkpoint, so an intact journal would know it. */
bool group_loss_was_removed(const struct group *group, const struct group_start *start);

/* At the opening, when it is known whether there is a checkpoint (STATUS_NOT_FOUND, STATUS_CORRUPT:
 * none that can be used), and who would be the members without one. Whether the group's part is
 * lost: up to where it had got, and with which members, nothing else says, unless the journal has
 * all of it. Then nothing of the journal's part is used; the logs stay, as the beginning of a copy.
 * An error that keeps the group from opening is stored in `failure`. */
bool group_loss_of_checkpoint(struct group *group, const struct group_start *start,
                              enum status status, enum status *failure);

/* At the opening, when the members are known and Raft is not made yet. `boot` is what the journal
 * has of the group and is used; null: nothing. */
void group_loss_begin(struct group *group, const struct group_start *start,
                      const struct checkpoint *checkpoint, const struct journal_boot *boot,
                      bool checkpoint_is_lost);

/* When Raft is made and has not started: writes down what begins. */
void group_loss_record(struct group *group);

/* The last step of an opening: on an older disk, the replica stores that it is suspect. */
void group_loss_store_check(struct group *group, const struct group_start *start);

/* Whether a checkpoint may be written: not before it is on the disk that what the journal had is
 * void, as that would not follow on it. Nor before the quorum file has a second voter: a node that
 * lost that checkpoint would lead the metadata log alone. */
bool group_loss_lets_checkpoint(const struct group *group);

/* A checkpoint of the group is on the disk. */
void group_loss_checkpointed(struct group *group);

/* What the journal keeps of it with a vote. */
void group_loss_fill(struct group *group, struct journal_record *vote);

/* A quiesced leader sends nothing, and does not notice a replica that was discarded on a running
 * node. A recovering replica that has confirmed no leader therefore asks the known one. */
void group_loss_tick(struct group *group, uint64_t now_ms);

/* Whether the replica takes no Raft message yet, because its disk is empty or older, and this
 * process has not registered. The right disk may return, and only a registration tells it that
 * there were votes and acknowledgements in between. */
bool group_loss_awaits_registration(const struct group *group);

/* Whether a message may be stepped. The first one of a leader in each term makes the group ask
 * whether it leads, and how far there is to go. */
bool group_loss_lets_pass(struct group *group, const struct raft_message *message);

/* Whether a leader of this term may bring the group up to date. */
bool group_loss_lets_lead(const struct group *group, uint64_t term);

/* After a step: whether the group has what it needs, on the disk. If so it votes again once the
 * caller has fed REJOIN, and counts as catching up until what that saves is on the disk too: the
 * directory must not pass for complete before a power cut would leave it so. */
bool group_loss_is_over(struct group *group);

/* REJOIN was fed: nothing is held back at the next start. */
void group_loss_rejoined(struct group *group);

/* Whether the replica is recovering, and its state on disk is usable. */
bool group_loss_is_recorded(const struct group *group);

/* A sole replica has opened, and cannot lead: it is recovering or superseded. */
void group_loss_sole_waits(struct group *group);

/* Holds a problem with the remedy while such a replica of the shard has no leader. */
void group_loss_report(struct replicas *replicas, uint64_t now_ms);

/* The group ends. */
void group_loss_end(struct group *group);

#endif
