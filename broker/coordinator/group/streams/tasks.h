/* A task is kept as a partition of a made-up topic id: its role, then its subtopology's index.
 *
 * An active task is claimed in the whole group, and any copy of a task within its process. A
 * standby task that is to become active runs until it can. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_TASKS_H
#define OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_TASKS_H

#include "base/bytes.h"
#include "base/uuid.h"

/* The assignor makes no warm-up tasks. */
enum task_role { ROLE_ACTIVE, ROLE_STANDBY, ROLE_WARMUP };

/* The topic id of a subtopology's tasks in a role. */
static inline struct uuid task_topic(int32_t subtopology, enum task_role role)
{
    struct uuid topic = {{(uint8_t)role}};
    store_be32(topic.bytes + 1, (uint32_t)subtopology);
    return topic;
}

/* Its parts. */
static inline enum task_role task_role(struct uuid topic)
{
    return (enum task_role)topic.bytes[0];
}

static inline int32_t task_subtopology(struct uuid topic)
{
    return (int32_t)load_be32(topic.bytes + 1);
}

/* The same subtopology in another role. */
static inline struct uuid task_with_role(struct uuid topic, enum task_role role)
{
    return task_topic(task_subtopology(topic), role);
}

#endif
