/* Dead letters: records that tell a share group's dead-letter topic of each record that a member
 * rejected or that reached the delivery limit.
 *
 * The record is durably in the state SHARE_ARCHIVING first, and is archived only when its dead
 * letter is committed. A failed write is repeated without end, so a dead letter may be written
 * twice and is never lost. */
#ifndef OTTLA_FEATURES_QUEUES_DEAD_LETTERS_H
#define OTTLA_FEATURES_QUEUES_DEAD_LETTERS_H

struct share_leader;

/* Starts to write one batch of the dead letters that are due, if any. leader->dead_letters is set
 * until the attempt, and the delay after a failed one, are over. */
void dead_letters_write(struct share_leader *leader);

/* Detaches the share partition from its write, if it has one. */
void dead_letters_cancel(struct share_leader *leader);

#endif
