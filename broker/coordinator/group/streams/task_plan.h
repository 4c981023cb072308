/* The task assignor's working state, in which instances and tasks are indexes. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_TASK_PLAN_H
#define OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_TASK_PLAN_H

#include "base/arena.h"
#include "broker/coordinator/group/streams/assignor.h"

/* An instance that has a task's state, or has run the task. */
struct task_home {
    int32_t task;
    int32_t instance;
    int32_t thread; /* that had the task, or -1 */
    int64_t rank;   /* the higher, the less there is to restore */
};

struct planned_task {
    int32_t stage;
    int32_t partition;
    struct task_home *homes; /* the best first, and one for an instance */
    int32_t home_count;
    int32_t *holders; /* the instances of its copies, the active one first; -1: none yet */
};

struct task_plan {
    const struct task_input *input;
    struct arena arena;
    struct planned_task *tasks; /* by stage and partition */
    int32_t task_count;
    int32_t copies;   /* of a stateful task, with the active one */
    int32_t *weights; /* the thread count of each instance */
    int32_t instance_count;
};

/* The task's home on that instance, or null. */
static inline const struct task_home *task_home_on(const struct planned_task *task,
                                                   int32_t instance)
{
    for (int32_t i = 0; i < task->home_count; i++) {
        if (task->homes[i].instance == instance) {
            return &task->homes[i];
        }
    }
    return NULL;
}

/* Sets the first holder of each task. */
void place_active_tasks(struct task_plan *plan);

#endif
