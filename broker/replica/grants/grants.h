/* A replica's side of grants (docs/internals/replication.md, "Two replicas"): it decides when to
 * request one, and passes those of the metadata on to Raft. */
#ifndef OTTLA_BROKER_REPLICA_GRANTS_GRANTS_H
#define OTTLA_BROKER_REPLICA_GRANTS_GRANTS_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/raft.h"

struct checkpoint;
struct group;

/* A replica's state; zero when it opens. */
struct group_grants {
    uint64_t stalled_since_ms; /* 0: the partition group makes progress */
    uint64_t commit_index;     /* at that time */
    bool is_leaving;           /* superseded.h */
};

/* The partition group's latest grant in this node's metadata. */
struct raft_grant grants_latest(const struct group *group);

/* The config's log_unclean_term, once its grant and its start are set. */
uint32_t grants_log_unclean_term(const struct checkpoint *checkpoint,
                                 const struct raft_config *config);

/* Raises the term of a leader above a later epoch in the leader cache, which a superseded replica
 * has announced. No node would accept the real leader otherwise. `group` may be null. */
void grants_pass_epoch(struct group *group);

/* The topic image has changed; `before` is the grant that the previous one had. */
void grants_update(struct group *group, struct raft_grant before);

/* Notes that a superseded replica moves its data aside. False if it does already. */
bool grants_begin_leaving(struct group *group);

/* Notes the progress. Call it at each Raft tick. */
void grants_tick(struct group *group, uint64_t now_ms);

/* The term for which the replica should request a grant now, or 0. */
uint64_t grants_wanted_term(const struct group *group, uint64_t now_ms);

#endif
