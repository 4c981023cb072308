/* Streams groups (KIP-1071): the coordinator keeps the application's topology, creates its internal
 * topics and assigns its tasks. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_STREAMS_H
#define OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_STREAMS_H

#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/streams/assignor.h"
#include "broker/coordinator/group/streams/tasks.h"
#include "broker/coordinator/group/streams/topology.h"

struct streams_member {
    struct streams_group_member_metadata_value value; /* of modern_member.record */
    struct task_offsets offsets;                      /* as last reported; not stored */
    struct task_offsets end_offsets;
};

struct streams_group {
    struct topology topology;
    int32_t validated_epoch;    /* the topology's epoch once its topics are right; else -1 */
    int64_t standby_replicas;   /* at the last refresh */
    int32_t endpoints_epoch;    /* rises when the partitions of the members' endpoints change */
    int64_t first_join_ms;      /* of the initial rebalance delay; 0: it is over */
    struct view shutdown_by;    /* owned: the member that asked all to shut down, or null */
    int64_t creation_ms;        /* when internal topics were last asked for */
    struct view creation_error; /* owned, or null */
};

/* StreamsGroupHeartbeat and StreamsGroupDescribe. */
void streams_heartbeat(struct modern_call *call);
void streams_describe_groups(struct modern_call *call);

/* Whether all topics of the topology exist, with the right partition counts. */
bool streams_is_ready(const struct modern_group *group);

/* Whether a subtopology reads the topic. `tasks`, if not null, gets the id of its active tasks. */
bool streams_reads(const struct modern_group *group, struct view topic, struct uuid *tasks);

/* Releases member->streams. */
void streams_member_free(struct modern_member *member);

/* Members were removed. */
void streams_members_left(struct modern_group *group);

/* internal_topics.c: asks the controller for the missing internal topics, with the rights of the
 * call's sender, unless it was asked a moment ago. */
void streams_create_topics(struct modern_call *call, struct modern_group *group);
void streams_topics_created(struct modern_group *group, const void *response);

#endif
