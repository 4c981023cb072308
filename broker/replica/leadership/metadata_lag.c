/* A fenced node advertises a slow disk. Other nodes then give it no leaderships, even if the active
 * controller has not fenced it, and two such nodes do not pass one back and forth. */
#include "broker/replica/leadership/metadata_lag.h"

#include "base/log.h"
#include "broker/node.h"
#include "broker/peer/liveness.h"
#include "broker/replica/core/shard_replicas.h"
#include "io/problems.h"

enum { MAX_TICK_MS = 2 * SHARD_IDLE_MS, TRANSFER_INTERVAL_MS = 1000, ADVERTISED_MS = 3000 };

static void transfer_all(struct replicas *replicas, uint64_t now_ms)
{
    struct liveness *liveness = replicas->shard->broker->liveness;
    if (atomic_load(&liveness->disk_slow_until_ms) < now_ms + ADVERTISED_MS) {
        atomic_store(&liveness->disk_slow_until_ms, now_ms + ADVERTISED_MS);
    }
    for (struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        if (group->leads) {
            leadership_give_up(group);
        }
    }
}

static void set_fenced(struct metadata_lag *lag, struct metadata_lag *node, bool is_fenced)
{
    if (lag->is_fenced == is_fenced) {
        return;
    }
    lag->is_fenced = is_fenced;
    if (is_fenced && atomic_fetch_add(&node->fenced_shards, 1) == 0) {
        problem_hold(PROBLEM_BROKER_LAGGING, ABOUT(node, VIEW_LITERAL("metadata")),
                     "This node has not applied the active controller's metadata for "
                     "broker.session.timeout.ms. It gives up its leaderships, and deletes nothing "
                     "until it has caught up.");
    } else if (!is_fenced && atomic_fetch_sub(&node->fenced_shards, 1) == 1) {
        problem_clear(PROBLEM_BROKER_LAGGING, node);
        log_info("metadata", "This node has caught up with the active controller's metadata.");
    }
}

/* The shards tick at different times, so the first one that is due takes the others with it. */
static bool is_overdue(const struct replicas *replicas, const struct metadata_lag *node)
{
    int64_t stalled_ms = (int64_t)replicas->lag.stalled_ms;
    if (atomic_load(&node->fenced_shards) > 0) {
        return stalled_ms >= METADATA_LAG_MS / 2;
    }
    const struct config *config = replicas->shard->broker->config;
    return stalled_ms >= METADATA_LAG_MS &&
           stalled_ms >= config_int(config, CONFIG_BROKER_SESSION_TIMEOUT_MS);
}

void metadata_lag_tick(struct replicas *replicas, uint64_t now_ms)
{
    const struct broker *broker = replicas->shard->broker;
    if (!broker->in_cluster || !atomic_load(&broker->serving) || atomic_load(&broker->stopping)) {
        return;
    }
    struct metadata_lag *lag = &replicas->lag;
    struct metadata_lag *node = &broker->shards[0].replicas->lag;
    unsigned catch_ups = atomic_load(&node->catch_ups);
    unsigned advances = atomic_load(&node->advances);
    uint64_t elapsed_ms = now_ms - lag->tick_ms < MAX_TICK_MS ? now_ms - lag->tick_ms : MAX_TICK_MS;
    lag->stalled_ms = advances == lag->seen_advances ? lag->stalled_ms + elapsed_ms : 0;
    if (catch_ups != lag->seen_catch_ups) {
        set_fenced(lag, node, false);
    } else if (is_overdue(replicas, node)) {
        set_fenced(lag, node, true);
    }
    lag->tick_ms = now_ms;
    lag->seen_advances = advances;
    lag->seen_catch_ups = catch_ups;
    if (lag->is_fenced && now_ms >= lag->next_transfer_ms) {
        lag->next_transfer_ms = now_ms + TRANSFER_INTERVAL_MS;
        transfer_all(replicas, now_ms);
    }
}

bool replicas_metadata_lags(const struct replicas *replicas)
{
    return metadata_lags(&replicas->lag);
}

bool replicas_are_fenced(const struct broker *broker)
{
    return atomic_load(&broker->shards[0].replicas->lag.fenced_shards) > 0;
}
