/* Decides when the replicas of a partition may purge tombstones and transaction markers.
 *
 * A replica that catches up reads from its leader's log, perhaps from several leaders in turn. If
 * it got a record from one log and the tombstone were missing from the next, the key would come
 * back. So nothing is purged below an offset until every member has compacted its log up to there:
 * then no record that needs a tombstone or marker exists, and none can be copied.
 *
 * The leader notes its own clean offset, then asks all members in one term with PeerClean. The
 * minimum stays true for ever, so it needs no Raft entry; followers ask the leader for it. The
 * request also makes a replica clean up to the offset that the sender wants to purge.
 *
 * A replica that was not a member at the time is found out by its catch-up
 * (recovery/group_reopen.h). */
#ifndef OTTLA_BROKER_REPLICA_JOBS_COMPACTION_PURGE_POLL_H
#define OTTLA_BROKER_REPLICA_JOBS_COMPACTION_PURGE_POLL_H

#include "messages/peer_install.h"

struct partition;
struct replicas;

/* Sends PeerClean if some replica's expired tombstones are not allowed to go yet. */
void purge_poll_start(struct partition *partition);

/* Cancels the shard's polls, at shutdown. */
void purge_poll_cancel_all(struct replicas *replicas);

#endif
