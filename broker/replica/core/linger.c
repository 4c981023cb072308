/* A list and a timer. Nothing can fail. */
#include "broker/replica/core/linger.h"

#include <assert.h>

#include "broker/replica/core/shard_replicas.h"

static void lingered(struct shard_timer *timer)
{
    struct lingering *linger = container_of(timer, struct lingering, timer);
    struct list_link *link;
    while ((link = list_pop_front(&linger->groups)) != NULL) {
        struct group *group = container_of(link, struct group, lingering);
        assert(!group->closed);
        group_step(group, &(struct raft_event){.kind = RAFT_EVENT_LINGERED});
    }
}

void linger_init(struct lingering *linger, uint32_t wait_ms)
{
    *linger = (struct lingering){.timer.run = lingered, .wait_ms = wait_ms};
    list_init(&linger->groups);
}

void linger_begin(struct group *group)
{
    struct lingering *linger = &group->shard->replicas->linger;
    assert(linger->wait_ms > 0 && !list_contains(&group->lingering));
    if (group->closed) {
        return;
    }
    if (list_is_empty(&linger->groups)) {
        shard_timer_set(group->shard, &linger->timer, linger->wait_ms);
    }
    list_push_back(&linger->groups, &group->lingering);
}

void linger_leave(struct group *group)
{
    struct lingering *linger = &group->shard->replicas->linger;
    if (!list_contains(&group->lingering)) {
        return;
    }
    list_remove(&group->lingering);
    if (list_is_empty(&linger->groups)) {
        shard_timer_stop(&linger->timer);
    }
}
