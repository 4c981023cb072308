/* Passes over a shard's partition groups. The cursor is a group, and moves on when it closes. */
#include "broker/replica/core/group_pass.h"

#include "broker/replica/core/shard_replicas.h"

enum { PARTITIONS_PER_STEP = 512 };

static void step(struct shard_task *task)
{
    struct group_pass *pass = container_of(task, struct group_pass, task);
    struct replicas *replicas = pass->replicas;
    if (replicas_journals_closed(replicas)) {
        return;
    }
    int64_t work = 0;
    while (pass->next != NULL) {
        struct group *group = pass->next;
        if (work >= PARTITIONS_PER_STEP || (work > 0 && shard_slice_is_over(replicas->shard))) {
            shard_background(replicas->shard, task);
            return;
        }
        work += 1 + group->partition_count;
        pass->next = group->by_id.next;
        pass->visit(replicas, group);
    }
    if (pass->done != NULL) {
        pass->done(replicas);
    }
}

void group_pass_start(struct replicas *replicas, enum group_pass_kind kind,
                      void (*visit)(struct replicas *replicas, struct group *group),
                      void (*done)(struct replicas *replicas))
{
    if (!group_pass_is_running(replicas, kind)) {
        replicas->passes[kind] =
            (struct group_pass){{.run = step}, replicas, replicas->groups, visit, done};
        step(&replicas->passes[kind].task);
    }
}

bool group_pass_is_running(const struct replicas *replicas, enum group_pass_kind kind)
{
    return list_contains(&replicas->passes[kind].task.link);
}

void group_pass_skip(struct replicas *replicas, const struct group *group)
{
    for (int kind = 0; kind < PASS_KINDS; kind++) {
        if (replicas->passes[kind].next == group) {
            replicas->passes[kind].next = group->by_id.next;
        }
    }
}

void group_pass_cancel_all(struct replicas *replicas)
{
    for (int kind = 0; kind < PASS_KINDS; kind++) {
        if (group_pass_is_running(replicas, kind)) {
            list_remove(&replicas->passes[kind].task.link);
        }
    }
}
