/* The life cycle of a shard's share state. */
#include "features/queues/share_shard.h"

#include <stdlib.h>

#include "base/memory.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/replica/machine.h"
#include "features/queues/leader.h"
#include "features/queues/session.h"
#include "features/queues/shard_state.h"
#include "features/queues/share_stats.h"
#include "broker/share_state/state_host.h"
#include "broker/metadata/topic_image.h"

void share_shard_open(struct shard *shard)
{
    shard->share = memory_new_zero(1, sizeof *shard->share);
    list_init(&shard->share->retries);
    list_init(&shard->share->examiners);
    list_init(&shard->share->waiting);
    if (shard->number == 0) {
        shard->share->sessions = share_sessions_new();
    }
}

void share_shard_stop(struct shard *shard)
{
    if (shard->share != NULL) {
        shard->share->is_stopped = true;
        share_leaders_close(shard);
        share_state_calls_stop(shard);
    }
}

void share_shard_close(struct shard *shard)
{
    if (shard->share == NULL) {
        return;
    }
    assert(shard->share->leaders == NULL && list_is_empty(&shard->share->retries));
    if (shard->share->sessions != NULL) {
        share_sessions_free(shard->share->sessions);
    }
    buffer_free(&shard->share->key);
    free(shard->share);
    shard->share = NULL;
}

void share_shard_prepare(struct shard *shard, struct group_start *start)
{
    if (view_is(start->topic->name, share_coordinator_type.topic)) {
        coordinators_prepare(shard, start, &share_coordinator_type);
    }
}

struct share_stats share_stats_of(const struct shard *shard)
{
    const struct share_shard *share = shard->share;
    return (struct share_stats){
        .acquired = share->counters.acquired,
        .accepted = share->counters.accepted,
        .released = share->counters.released,
        .rejected = share->counters.rejected,
        .lock_timeouts = share->counters.lock_timeouts,
        .dead_lettered = share->dead_lettered,
        .sessions = share->sessions != NULL ? share_sessions_count(share->sessions) : 0,
        .in_flight = share->counters.locked};
}

struct share_sessions *share_sessions_of(const struct shard *shard)
{
    return shard->broker->shards[0].share->sessions;
}
