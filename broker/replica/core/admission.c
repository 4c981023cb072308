/* Groups with appends that wait are on a list of their shard, which looks at them whenever
 * something is committed there, and with each tick. */
#include "broker/replica/core/admission.h"

#include <assert.h>
#include <stdlib.h>

#include "base/list_each.h"
#include "broker/node.h"
#include "broker/peer/express.h"
#include "broker/peer/peers.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/memory/replay_limit.h"
#include "broker/replica/core/partition.h"
#include "io/clock.h"

/* The node's count may be off by this part of its limit, so that shards seldom write to it. */
enum { UNPUBLISHED_PART = 16 };

static void look(struct shard_task *task);

void admission_init(struct replicas *replicas)
{
    replicas->admissions = (struct admissions){.task = {.run = look}};
    list_init(&replicas->admissions.waiting);
}

bool admission_waits_for_disk(const struct shard_dir *dir)
{
    return log_shard_is_behind(dir->logs) || replay_limit_is_reached(dir);
}

static bool is_full(const struct group *group)
{
    const struct broker *broker = group->shard->broker;
    const struct admissions *here = &group->shard->replicas->admissions;
    if (admission_waits_for_disk(group->dir) || lost_tail_holds(group)) {
        return true;
    }
    if (!group_is_replicated(group)) {
        return false;
    }
    if (peers_are_full(group->shard) && raft_has_unsent(group->raft, EXPRESS_BYTES / 2)) {
        return true;
    }
    uint64_t usual = broker->admission->usual_bytes;
    uint64_t all = atomic_load_explicit(&broker->admission->bytes, memory_order_relaxed) +
                   (uint64_t)here->unpublished_bytes;
    if (all <= usual || here->groups == 0) {
        return false;
    }
    uint64_t share = usual / (unsigned)broker->shard_count / here->groups;
    return all > 2 * usual || group->admission.bytes > share;
}

bool admission_holds(struct append *append)
{
    struct group *group = append->partition->group;
    if (!append->is_client || append->is_admitted ||
        (list_is_empty(&group->admission.held) && !is_full(group))) {
        return false;
    }
    assert(!group_is_closed(group));
    if (list_is_empty(&group->admission.held)) {
        list_push_back(&group->shard->replicas->admissions.waiting, &group->admission.link);
    }
    list_push_back(&group->admission.held, &append->proposal.link);
    return true;
}

static struct append *first_held(const struct group *group)
{
    struct list_link *link = list_first(&group->admission.held);
    return link == NULL ? NULL : container_of(link, struct append, proposal.link);
}

static void take(struct group *group, struct append *append)
{
    list_remove(&append->proposal.link);
    if (list_is_empty(&group->admission.held)) {
        list_remove(&group->admission.link);
    }
}

static void admit(struct group *group, struct append *append)
{
    take(group, append);
    append->is_admitted = true;
    partition_append(append->partition, append);
}

static void end_late(struct group *group, uint64_t now_ms)
{
    LIST_EACH(struct append, append, &group->admission.held, proposal.link) {
        if (append->proposal.deadline_ms != 0 && append->proposal.deadline_ms <= now_ms) {
            take(group, append);
            partition_refuse(append, CAUSE_TIMEOUT);
        }
    }
}

void admission_tick(struct replicas *replicas, uint64_t now_ms)
{
    struct list *waiting = &replicas->admissions.waiting;
    struct list visited; /* whoever leaves a list while others are looked at is in neither */
    struct list_link *link;
    list_init(&visited);
    while ((link = list_pop_front(waiting)) != NULL) {
        struct group *group = container_of(link, struct group, admission.link);
        list_push_back(&visited, link);
        end_late(group, now_ms);
        while (!list_is_empty(&group->admission.held) && !is_full(group)) {
            admit(group, first_held(group));
        }
    }
    list_append_all(waiting, &visited);
}

static void look(struct shard_task *task)
{
    admission_tick(container_of(task, struct replicas, admissions.task), clock_monotonic_ms());
}

void admission_wake(struct replicas *replicas)
{
    if (!list_is_empty(&replicas->admissions.waiting)) {
        shard_defer(replicas->shard, &replicas->admissions.task);
    }
}

void admission_count(struct group *group)
{
    struct admissions *here = &group->shard->replicas->admissions;
    bool counts = raft_role(group->raft) == RAFT_LEADER && group_is_replicated(group) &&
                  !group_is_closed(group);
    uint64_t before = group->admission.bytes;
    /* Followers can commit an entry without the leader, which holds it until its own sync. */
    uint64_t durable = raft_durable_index(group->raft);
    uint64_t done = durable < group->applied_index ? durable : group->applied_index;
    uint64_t now = counts ? raft_bytes_behind(group->raft, done) : 0;
    if (now == before) {
        return;
    }
    group->admission.bytes = now;
    here->bytes += now - before;
    here->groups += (now > 0) - (before > 0);
    here->unpublished_bytes += (int64_t)(now - before);
    const struct broker *broker = group->shard->broker;
    if ((uint64_t)llabs(here->unpublished_bytes) * UNPUBLISHED_PART * (unsigned)broker->shard_count
        >= broker->admission->usual_bytes) {
        atomic_fetch_add_explicit(&broker->admission->bytes, (uint64_t)here->unpublished_bytes,
                                  memory_order_relaxed);
        here->unpublished_bytes = 0;
    }
    if (now < before) {
        admission_wake(group->shard->replicas);
    }
}

void admission_end(struct group *group)
{
    struct append *append;
    assert(!group->leads);
    while ((append = first_held(group)) != NULL) {
        admit(group, append); /* which refuses it */
    }
}
