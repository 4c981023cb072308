/* Runs an assignor on each line of its input, for tests/cluster/test_assignments.py, which has the
 * format. */
#include <stdio.h>
#include <stdlib.h>

#include "broker/coordinator/group/modern/assignors.h"
#include "broker/coordinator/group/share/share.h"
#include "broker/coordinator/group/streams/streams.h"

enum { STREAMS, UNIFORM, RANGE, SIMPLE };

struct question {
    struct arena arena;
    char *rest;
    struct task_input tasks;
    struct assignor_input partitions;
};

static int32_t next(struct question *question)
{
    return (int32_t)strtol(question->rest, &question->rest, 10);
}

static void read_member(struct question *question, int32_t index, struct modern_member *member)
{
    struct stream_thread *thread = &question->tasks.threads[index];
    *thread = (struct stream_thread){(uint64_t)next(question), &member->target};
    next(question); /* its id, by which the members are sorted */
    for (int32_t left = next(question); left > 0; left--) {
        struct assignor_topic *topic = &question->partitions.topics[next(question)];
        topic->subscribers[topic->subscriber_count++] = index;
    }
    for (enum task_role role = ROLE_ACTIVE; role <= ROLE_STANDBY; role++) {
        for (int32_t left = next(question); left > 0; left--) {
            struct uuid topic = task_topic(next(question), role);
            assigned_add(&member->target, topic, next(question), 0);
        }
    }
    assigned_sort(&member->target);
    int32_t count = thread->offsets.count = next(question);
    thread->offsets.items =
        arena_take_unbounded(&question->arena, count, sizeof(struct task_offset));
    for (struct task_offset *item = thread->offsets.items; count > 0; count--, item++) {
        item->subtopology = next(question);
        item->partition = next(question);
        item->offset = next(question);
    }
}

static void read_question(struct question *question)
{
    struct arena *arena = &question->arena;
    struct task_input *tasks = &question->tasks;
    struct assignor_input *partitions = &question->partitions;
    tasks->standby_replicas = next(question);
    int32_t count = tasks->stage_count = partitions->topic_count = next(question);
    int32_t members = tasks->thread_count = partitions->member_count = next(question);
    struct task_stage *stages = arena_take_unbounded(arena, count, sizeof *stages);
    tasks->stages = stages;
    tasks->threads = arena_take_unbounded(arena, members, sizeof *tasks->threads);
    partitions->topics = arena_take_unbounded(arena, count, sizeof *partitions->topics);
    partitions->members = arena_take_unbounded(arena, members, sizeof(struct modern_member *));
    partitions->targets = arena_take_unbounded(arena, members, sizeof *partitions->targets);
    for (int32_t s = 0; s < count; s++) {
        stages[s].task_count = next(question);
        stages[s].is_stateful = next(question) != 0;
        partitions->topics[s] =
            (struct assignor_topic){task_topic(s, ROLE_ACTIVE), stages[s].task_count,
                                    arena_take_unbounded(arena, members, sizeof(int32_t))};
    }
    for (int32_t m = 0; m < members; m++) {
        partitions->members[m] = arena_take_unbounded(arena, 1, sizeof(struct modern_member));
        read_member(question, m, partitions->members[m]);
    }
}

static void answer(char *line)
{
    static void (*const assignors[])(struct assignor_input *input) = {
        [UNIFORM] = assign_uniform, [RANGE] = assign_range, [SIMPLE] = assign_simple};
    struct question question = {.rest = line};
    arena_init_unbounded(&question.arena);
    arena_init_unbounded(&question.partitions.arena);
    int32_t kind = next(&question);
    read_question(&question);
    if (kind == STREAMS) {
        assign_tasks(&question.tasks);
    } else {
        assignors[kind](&question.partitions);
    }
    for (int32_t m = 0; m < question.tasks.thread_count; m++) {
        struct assignment *target =
            kind == STREAMS ? &question.tasks.threads[m].target : &question.partitions.targets[m];
        for (size_t i = 0; i < target->count; i++) {
            const struct assigned *item = &target->items[i];
            printf("%d %d %d %d ", m, task_role(item->topic), task_subtopology(item->topic),
                   item->partition);
        }
        assigned_free(target);
        assigned_free(&question.partitions.members[m]->target);
    }
    printf("\n");
    fflush(stdout);
    arena_free(&question.partitions.arena);
    arena_free(&question.arena);
}

int main(void)
{
    char *line = NULL;
    size_t size = 0;
    while (getline(&line, &size, stdin) > 0) {
        answer(line);
    }
    free(line);
    return 0;
}
