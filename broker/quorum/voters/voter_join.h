/* A controller that does not vote on metadata yet asks for it by itself (AddRaftVoter, KIP-853),
 * where controller.quorum.auto.join.enable says so: when it has the metadata, and again whenever it
 * votes no more. One that lost its disk is still a voter, and tells its new directory
 * (voter_address.h).
 */
#ifndef OTTLA_BROKER_QUORUM_VOTERS_VOTER_JOIN_H
#define OTTLA_BROKER_QUORUM_VOTERS_VOTER_JOIN_H

#include <stdint.h>

struct metadata_log;

/* Looks whether there is something to ask for; on shard 0. */
void voter_join_tick(struct metadata_log *log, uint64_t now_ms);

/* Releases it, after the shards have ended. */
void voter_join_free(struct metadata_log *log);

#endif
