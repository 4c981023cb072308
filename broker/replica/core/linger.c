/* A list and a timer. Nothing can fail. */
#include "broker/replica/core/linger.h"

#include <assert.h>

#include "broker/replica/core/shard_replicas.h"
#include "io/clock.h"

/* Many quiet groups cost as much as one busy group. So from BUSY_ENTRIES proposals in a period
 * on, all groups of the shard have spares, and a committed batch waits for the next tick, up to
 * 50 ms. That holds while a period has at most MAX_ENTRIES, which take at most a quarter of the
 * shard's memory for Raft logs. */
enum { PERIOD_MS = 100, BUSY_ENTRIES = 8, MAX_ENTRIES = 256, WINDOW_SHARE = 4 };

static void lingered(struct shard_timer *timer)
{
    struct lingering *linger = container_of(timer, struct lingering, timer);
    uint64_t now_ms = clock_monotonic_ms();
    struct list_link *link;
    while ((link = list_first(&linger->groups)) != NULL) {
        struct group *group = container_of(link, struct group, lingering);
        assert(!group_is_closed(group));
        if (linger->is_busy && now_ms < group->lingering_since_ms + linger->wait_ms) {
            shard_timer_set(group->shard, timer,
                            group->lingering_since_ms + linger->wait_ms - now_ms);
            return;
        }
        list_remove(link);
        group_step(group, &(struct raft_event){.kind = RAFT_EVENT_LINGERED});
    }
}

/* More would reach a spare in bursts, and fill frames well enough within the linger time. */
static bool can_wait(const struct replicas *replicas)
{
    return replicas->linger.period_entries <= MAX_ENTRIES &&
           replicas->linger.period_bytes <= replicas->window_max_bytes / WINDOW_SHARE;
}

bool linger_count(struct group *group, size_t bytes)
{
    struct replicas *replicas = group->shard->replicas;
    struct lingering *linger = &replicas->linger;
    uint64_t now_ms = clock_monotonic_ms();
    if (now_ms >= linger->period_end_ms) {
        linger->is_busy = linger->period_entries >= BUSY_ENTRIES &&
                          now_ms < linger->period_end_ms + PERIOD_MS && can_wait(replicas);
        linger->period_end_ms = now_ms + PERIOD_MS;
        linger->period_entries = linger->period_bytes = 0;
    }
    linger->period_entries++;
    linger->period_bytes += bytes;
    linger->is_busy &= can_wait(replicas);
    return linger->is_busy;
}

void linger_init(struct lingering *linger, uint32_t wait_ms)
{
    *linger = (struct lingering){.timer.run = lingered, .wait_ms = wait_ms};
    list_init(&linger->groups);
}

void linger_begin(struct group *group)
{
    struct lingering *linger = &group->shard->replicas->linger;
    assert(linger->wait_ms > 0);
    if (group_is_closed(group) || list_contains(&group->lingering)) {
        return;
    }
    group->lingering_since_ms = clock_monotonic_ms();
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
