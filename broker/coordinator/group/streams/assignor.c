/* Finds the instances and what each holds, has the active tasks placed, places the standby tasks,
 * and deals each instance's tasks to its threads. */
#include "broker/coordinator/group/streams/assignor.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/min_max.h"
#include "broker/coordinator/group/modern/record_map.h"
#include "broker/coordinator/group/streams/task_plan.h"
#include "broker/coordinator/group/streams/tasks.h"

#define RANK_ACTIVE INT64_MAX
#define RANK_STANDBY (INT64_MAX - 1)

struct planner {
    struct task_plan plan;
    struct stream_thread **threads; /* those of an instance are together */
    int32_t *first_threads;         /* of each instance */
    int32_t *first_tasks;           /* of each stage */
    struct task_home *homes;
    size_t home_count;
};

static int32_t *take_counts(struct planner *planner, int64_t count)
{
    return arena_take_unbounded(&planner->plan.arena, count, sizeof(int32_t));
}

static int compare_threads(const void *left, const void *right)
{
    const struct stream_thread *a = *(struct stream_thread *const *)left;
    const struct stream_thread *b = *(struct stream_thread *const *)right;
    return a->process != b->process ? (a->process < b->process ? -1 : 1) : (int)(a - b);
}

static void list_instances(struct planner *planner)
{
    struct task_plan *plan = &planner->plan;
    int32_t count = plan->input->thread_count;
    planner->threads = arena_take_unbounded(&plan->arena, count, sizeof(struct stream_thread *));
    planner->first_threads = take_counts(planner, count);
    plan->weights = take_counts(planner, count);
    for (int32_t t = 0; t < count; t++) {
        planner->threads[t] = &plan->input->threads[t];
    }
    qsort((void *)planner->threads, (size_t)count, sizeof(struct stream_thread *), compare_threads);
    for (int32_t t = 0; t < count; t++) {
        if (t == 0 || planner->threads[t]->process != planner->threads[t - 1]->process) {
            planner->first_threads[plan->instance_count++] = t;
        }
        plan->weights[plan->instance_count - 1]++;
    }
}

static void list_tasks(struct planner *planner)
{
    struct task_plan *plan = &planner->plan;
    const struct task_input *input = plan->input;
    plan->copies = 1 + (int32_t)min_i64(input->standby_replicas, plan->instance_count - 1);
    planner->first_tasks = take_counts(planner, input->stage_count);
    for (int32_t s = 0; s < input->stage_count; s++) {
        planner->first_tasks[s] = plan->task_count;
        plan->task_count += input->stages[s].task_count;
    }
    int32_t *holders = take_counts(planner, (int64_t)plan->task_count * plan->copies);
    memset(holders, 0xff, (size_t)plan->task_count * (size_t)plan->copies * sizeof *holders);
    plan->tasks = arena_take_unbounded(&plan->arena, plan->task_count, sizeof *plan->tasks);
    for (int32_t s = 0; s < input->stage_count; s++) {
        for (int32_t p = 0; p < input->stages[s].task_count; p++, holders += plan->copies) {
            plan->tasks[planner->first_tasks[s] + p] =
                (struct planned_task){s, p, .holders = holders};
        }
    }
}

static void add_home(struct planner *planner, int32_t stage, int32_t partition,
                     struct task_home home)
{
    const struct task_input *input = planner->plan.input;
    if (stage >= 0 && stage < input->stage_count && partition >= 0 &&
        partition < input->stages[stage].task_count) {
        home.task = planner->first_tasks[stage] + partition;
        planner->homes[planner->home_count++] = home;
    }
}

static void add_homes(struct planner *planner, int32_t instance, int32_t index)
{
    const struct stream_thread *thread = planner->threads[index];
    for (size_t i = 0; i < thread->last->count; i++) {
        const struct assigned *item = &thread->last->items[i];
        int64_t rank = task_role(item->topic) == ROLE_ACTIVE ? RANK_ACTIVE : RANK_STANDBY;
        add_home(planner, task_subtopology(item->topic), item->partition,
                 (struct task_home){0, instance, index, rank});
    }
    for (int32_t i = 0; i < thread->offsets.count; i++) {
        const struct task_offset *item = &thread->offsets.items[i];
        add_home(planner, item->subtopology, item->partition,
                 (struct task_home){0, instance, -1, min_i64(item->offset, RANK_STANDBY - 1)});
    }
}

static int compare_homes(const void *left, const void *right)
{
    const struct task_home *a = left;
    const struct task_home *b = right;
    if (a->task != b->task) {
        return a->task - b->task;
    }
    return a->rank != b->rank ? (a->rank > b->rank ? -1 : 1) : a->instance - b->instance;
}

static void list_homes(struct planner *planner)
{
    struct task_plan *plan = &planner->plan;
    int64_t count = 0;
    for (int32_t t = 0; t < plan->input->thread_count; t++) {
        count += (int64_t)planner->threads[t]->last->count + planner->threads[t]->offsets.count;
    }
    planner->homes = arena_take_unbounded(&plan->arena, count, sizeof *planner->homes);
    for (int32_t i = 0; i < plan->instance_count; i++) {
        for (int32_t t = 0; t < plan->weights[i]; t++) {
            add_homes(planner, i, planner->first_threads[i] + t);
        }
    }
    qsort(planner->homes, planner->home_count, sizeof *planner->homes, compare_homes);
    for (size_t i = 0; i < planner->home_count; i++) {
        struct task_home *home = &planner->homes[i];
        struct planned_task *task = &plan->tasks[home->task];
        task->homes = task->homes != NULL ? task->homes : home;
        if (task_home_on(task, home->instance) == NULL) {
            task->homes[task->home_count++] = *home;
        }
    }
}

/* The first free place among the task's copies; -1 if there is none, or the instance has a copy. */
static int32_t free_copy(const struct task_plan *plan, const struct planned_task *task,
                         int32_t instance)
{
    int32_t copies = plan->input->stages[task->stage].is_stateful ? plan->copies : 1;
    for (int32_t i = 0; i < copies && task->holders[i] != instance; i++) {
        if (task->holders[i] < 0) {
            return i;
        }
    }
    return -1;
}

/* The standby tasks that each instance should get, so that the loads of all threads become even. */
static int32_t *standby_quotas(struct planner *planner)
{
    const struct task_plan *plan = &planner->plan;
    int32_t *quotas = take_counts(planner, plan->instance_count);
    int32_t *loads = take_counts(planner, plan->instance_count);
    int32_t *own = take_counts(planner, plan->instance_count);  /* stateful active tasks */
    int32_t *held = take_counts(planner, plan->instance_count); /* states of others' tasks */
    int32_t stateful_count = 0;
    for (const struct planned_task *task = plan->tasks; task < plan->tasks + plan->task_count;
         task++) {
        bool is_stateful = plan->input->stages[task->stage].is_stateful;
        loads[task->holders[0]]++;
        own[task->holders[0]] += is_stateful;
        stateful_count += is_stateful;
        for (int32_t i = 0; is_stateful && i < task->home_count; i++) {
            held[task->homes[i].instance] += task->homes[i].instance != task->holders[0];
        }
    }
    for (int64_t left = (int64_t)stateful_count * (plan->copies - 1); left > 0; left--) {
        int32_t best = -1;
        for (int32_t i = 0; i < plan->instance_count; i++) {
            int64_t excess = best < 0 ? -1
                                      : ((2LL * loads[i] + 1) * plan->weights[best]) -
                                            ((2LL * loads[best] + 1) * plan->weights[i]);
            bool is_better =
                excess < 0 || (excess == 0 && held[i] - quotas[i] > held[best] - quotas[best]);
            best = is_better && own[i] + quotas[i] < stateful_count ? i : best;
        }
        assert(best >= 0);
        quotas[best]++;
        loads[best]++;
    }
    return quotas;
}

static void place_standby_tasks(struct planner *planner)
{
    const struct task_plan *plan = &planner->plan;
    int32_t *quotas = standby_quotas(planner);
    for (struct planned_task *task = plan->tasks; task < plan->tasks + plan->task_count; task++) {
        for (const struct task_home *home = task->homes; home < task->homes + task->home_count;
             home++) {
            int32_t copy = free_copy(plan, task, home->instance);
            if (copy > 0 && quotas[home->instance] > 0) {
                task->holders[copy] = home->instance;
                quotas[home->instance]--;
            }
        }
    }
    for (struct planned_task *task = plan->tasks; task < plan->tasks + plan->task_count; task++) {
        for (int32_t copy; (copy = free_copy(plan, task, plan->instance_count)) > 0;) {
            int32_t best = -1;
            for (int32_t i = 0; i < plan->instance_count; i++) {
                best = (best < 0 || quotas[i] > quotas[best]) && free_copy(plan, task, i) > 0
                           ? i
                           : best;
            }
            assert(best >= 0);
            task->holders[copy] = best;
            quotas[best]--;
        }
    }
}

/* A copy of a task on its instance. */
struct copy {
    const struct planned_task *task;
    int32_t instance;
    bool is_dealt;
};

/* By partition first, so that a thread which keeps only some tasks has a part of each stage. */
static int compare_copies(const void *left, const void *right)
{
    const struct copy *a = left;
    const struct copy *b = right;
    int32_t order = a->instance != b->instance ? a->instance - b->instance
                                               : a->task->partition - b->task->partition;
    return order != 0 ? order : a->task->stage - b->task->stage;
}

static void give(struct stream_thread *thread, struct copy *copy, enum task_role role)
{
    assigned_add(&thread->target, task_topic(copy->task->stage, role), copy->task->partition, 0);
    copy->is_dealt = true;
}

/* Evens out the threads of one instance. A thread keeps its tasks up to its share. */
static void deal_to_threads(struct planner *planner, struct copy *copies, size_t count,
                            enum task_role role)
{
    int32_t instance = copies->instance;
    struct stream_thread **threads = planner->threads + planner->first_threads[instance];
    size_t thread_count = (size_t)planner->plan.weights[instance];
    size_t total = count;
    assert(thread_count > 0);
    for (size_t t = 0; t < thread_count; t++) {
        total += threads[t]->target.count;
    }
    size_t each = total / thread_count;
    size_t extra = total % thread_count;
    for (size_t t = 0; t < thread_count; t++) {
        extra -= threads[t]->target.count > each;
    }
    for (struct copy *copy = copies; copy < copies + count; copy++) {
        const struct task_home *home = task_home_on(copy->task, instance);
        struct stream_thread *last =
            home != NULL && home->thread >= 0 ? planner->threads[home->thread] : NULL;
        if (last != NULL && last->target.count < each + (extra > 0)) {
            extra -= last->target.count == each;
            give(last, copy, role);
        }
    }
    for (struct copy *copy = copies; copy < copies + count; copy++) {
        struct stream_thread *lightest = threads[0];
        for (size_t t = 1; t < thread_count && !copy->is_dealt; t++) {
            lightest = threads[t]->target.count < lightest->target.count ? threads[t] : lightest;
        }
        if (!copy->is_dealt) {
            give(lightest, copy, role);
        }
    }
}

static void deal(struct planner *planner, enum task_role role)
{
    struct task_plan *plan = &planner->plan;
    struct copy *copies = arena_take_unbounded(
        &plan->arena, (int64_t)plan->task_count * plan->copies, sizeof *copies);
    size_t count = 0;
    for (const struct planned_task *task = plan->tasks; task < plan->tasks + plan->task_count;
         task++) {
        for (int32_t i = 0; i < plan->copies; i++) {
            if (task->holders[i] >= 0 && (i == 0) == (role == ROLE_ACTIVE)) {
                copies[count++] = (struct copy){task, task->holders[i]};
            }
        }
    }
    qsort(copies, count, sizeof *copies, compare_copies);
    for (size_t start = 0, end = 0; start < count; start = end) {
        while (end < count && copies[end].instance == copies[start].instance) {
            end++;
        }
        deal_to_threads(planner, copies + start, end - start, role);
    }
}

void assign_tasks(const struct task_input *input)
{
    struct planner planner = {{input}};
    assert(input->thread_count > 0 && input->standby_replicas >= 0);
    arena_init_unbounded(&planner.plan.arena);
    list_instances(&planner);
    list_tasks(&planner);
    list_homes(&planner);
    place_active_tasks(&planner.plan);
    place_standby_tasks(&planner);
    deal(&planner, ROLE_ACTIVE);
    deal(&planner, ROLE_STANDBY);
    arena_free(&planner.plan.arena);
}
