/* Beginning and ending to lead: what changes in a group, and who is told. */
#ifndef OTTLA_BROKER_REPLICA_CORE_GROUP_ROLE_H
#define OTTLA_BROKER_REPLICA_CORE_GROUP_ROLE_H

#include <stdbool.h>
#include <stdint.h>

#include "raft/raft.h"

struct group;

/* A replica's way to its first role, and to serving as a leader. */
struct group_role {
    uint64_t lead_index; /* a new leader serves when it has applied this index */
    uint64_t start_deadline_ms; /* it counts as started then, with or without a leader */
    bool is_starting; /* counted in the shard's groups_starting */
};

/* Raft said that its role, term or leader changed. */
void group_role_changed(struct group *group, enum raft_role role, enum raft_step_down step_down);

/* After each step: leads from now on, if it was elected and has applied all that came before. */
void group_lead_when_ready(struct group *group);

/* Ends leading, if it led; who waits for a proposal is told. */
void group_stop_leading(struct group *group, enum raft_step_down step_down);

/* Writes into the directory who leads. */
void group_tell_role(struct group *group);

/* The group is counted as starting no more: it leads, follows somebody, failed or waited enough. */
void group_started(struct group *group);

#endif
