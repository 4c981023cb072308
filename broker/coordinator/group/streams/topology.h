/* The topology of a streams group, and the partition counts that follow from its source topics. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_TOPOLOGY_H
#define OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_TOPOLOGY_H

#include "broker/coordinator/group/modern/group.h"

#define SUBTOPOLOGY streams_group_topology_value_subtopology
#define TOPIC_INFO streams_group_topology_value_topic_info

/* The status codes of StreamsGroupHeartbeat. */
enum streams_status {
    STREAMS_READY = -1,
    STREAMS_STALE_TOPOLOGY = 0,
    STREAMS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_INCORRECTLY_PARTITIONED_TOPICS = 2,
    STREAMS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_SHUTDOWN_APPLICATION = 4,
    STREAMS_ASSIGNMENT_DELAYED = 5,
};

enum { TOPOLOGY_DETAIL_BYTES = 1024 };

/* A repartition or changelog topic. A changelog may also be a source or repartition topic. */
struct internal_topic {
    const struct TOPIC_INFO *info;
    bool is_repartition;
    int32_t partition_count; /* that it must have; 0: not known */
    int32_t existing_count;  /* 0: it does not exist */
};

/* Zeroed: none. */
struct topology {
    struct kept_value record;
    struct streams_group_topology_value value; /* its subtopologies are sorted by id */
    struct internal_topic *internal;           /* sorted by name */
    int32_t internal_count;
    int32_t *task_counts; /* of each subtopology */
    bool is_configured;
    uint64_t topics_hash; /* when it was */
    enum streams_status status;
    char detail[TOPOLOGY_DETAIL_BYTES];
};

/* Replaces the topology with that of a record. */
void topology_take(struct topology *topology, struct view record);

/* Sorts the subtopologies of a value. */
void topology_sort(struct streams_group_topology_value *value);

/* Null, or why no metadata can make the topology valid. */
const char *topology_problem(struct topology *topology);

/* The subtopology's index, or -1. */
int32_t topology_find(const struct topology *topology, struct view subtopology_id);

/* The internal topic, or null. */
struct internal_topic *topology_internal(const struct topology *topology, struct view name);

/* A subtopology's inputs: its source topics, then its repartition source topics. */
int32_t topology_input_count(const struct SUBTOPOLOGY *subtopology);
struct view topology_input(const struct SUBTOPOLOGY *subtopology, int32_t index);

/* Whether the sender of the call may describe every topic that the topology names. */
bool topology_is_visible(const struct topology *topology, struct modern_call *call);

/* Derives the status, the task counts and the internal topics' partition counts from the metadata,
 * if that has changed. Returns a hash of the topics. */
uint64_t topology_configure(struct topology *topology, const struct modern_groups *all);

#endif
