/* SeekGroup moves a group that has members. One batch removes them and commits the offsets, so
 * they rejoin as after a session timeout, and fetch their positions again.
 *
 * Some clients commit their old positions once more without a generation, which an empty group
 * accepts. A fence rejects that until a member has rejoined or a session timeout has passed. The
 * fence is in the same batch, so it holds across a failover.
 *
 * A rebalance would not do: members commit on revocation, and cooperative ones keep their
 * positions. A seek that does not fit one batch is rejected.
 *
 * Two more rules for a classic group are lost in a failover once its first members have
 * rejoined:
 * - For a session timeout, a new member that owns partitions gets REBALANCE_IN_PROGRESS.
 *   franz-go rejoins that way after a failed commit, and drops its positions only when the join
 *   fails.
 * - A static member's commit from before the seek gets UNKNOWN_MEMBER_ID, not the fatal
 *   FENCED_INSTANCE_ID. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_SEEK_H
#define OTTLA_BROKER_COORDINATOR_GROUP_SEEK_H

#include "broker/coordinator/group/machine.h"

struct join_group_request;
struct modern_call;
struct modern_group;

/* The handlers for a classic group, and for the other types. */
void coordinator_handle_seek(const struct request_context *request, const void *message);
void seek_modern_group(struct modern_call *call, struct modern_group *group);

/* The seek after a lost tail, for a group of any type. It takes the batch, which may be empty if
 * the group has members. False: the group cannot be changed now. */
bool seek_remove_members(struct coordinator *coordinator, struct batch *offsets);

/* The client of the seek that waits for the group's batch (struct coordinator_topic), or null. */
struct view seek_modern_origin(const struct coordinator *coordinator, struct view group_id);

/* Whether the group rejects commits without a generation. */
bool seek_is_fenced(const struct coordinator *coordinator, struct view group_id);

/* Whether a client joins as a new member soon after a seek, but still owns partitions. franz-go
 * does after a failed commit, and keeps its old positions unless the join fails. */
bool seek_rejects_join(const struct coordinator *coordinator,
                       const struct join_group_request *join);

/* Restores the fence from a classic group's record, if it has one. */
void seek_load_fence(struct consumer_group *group, const struct group_metadata_value *value);

#endif
