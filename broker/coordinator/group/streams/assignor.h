/* The sticky task assignor: a pure function from a topology's stages, the stream threads and what
 * their instances hold, to the next target assignment.
 *
 * State and load belong to an instance, which is a process. Its share follows its number of
 * threads. Within the shares, a task goes to an instance that has its state. */
#ifndef OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_ASSIGNOR_H
#define OTTLA_BROKER_COORDINATOR_GROUP_STREAMS_ASSIGNOR_H

#include "broker/coordinator/group/modern/assignment.h"

struct task_offset {
    int32_t subtopology;
    int32_t partition;
    int64_t offset; /* the sum over the task's changelogs */
};

struct task_offsets {
    struct task_offset *items;
    int32_t count;
};

/* A subtopology. */
struct task_stage {
    int32_t task_count;
    bool is_stateful;
};

struct stream_thread {
    uint64_t process;
    const struct assignment *last; /* its target assignment so far */
    struct task_offsets offsets;   /* the state that it has reported; any task may be named */
    struct assignment target;      /* the result */
};

struct task_input {
    const struct task_stage *stages;
    int32_t stage_count;
    struct stream_thread *threads; /* at least one */
    int32_t thread_count;
    int64_t standby_replicas;
};

/* Each instance gets its share, rounded up or down, of all active tasks, of the stateful ones and
 * of each stage. The copies of a task are on different instances. */
void assign_tasks(const struct task_input *input);

#endif
