/* Queues (KIP-932): the APIs of share partitions, and the life cycle of a shard's share state. */
#include "base/memory.h"
#include "broker/api/columns.h"
#include "features/all.h"
#include "features/queues/api/handlers.h"
#include "features/queues/leader.h"
#include "features/queues/metrics.h"
#include "features/queues/session.h"
#include "features/queues/shard_state.h"

static const struct service services[] = {
    {API_SHARE_FETCH, ON_BROKER, EACH(READ, GROUP), share_fetch_handle, .changes = true,
     .is_routine = true},
    {API_SHARE_ACKNOWLEDGE, ON_BROKER, EACH(READ, GROUP), share_acknowledge_handle, .changes = true,
     .is_routine = true},
    {API_PEER_SHARE_WAKEUP, INSIDE, CLUSTER(CLUSTER_ACTION), peer_share_wakeup_handle},
    {API_SKIP_SHARE_RECORD, ON_BROKER, NAMED(READ, GROUP), skip_share_record_handle,
     .changes = true},
    {0},
};

static enum status open_shards(struct broker *broker)
{
    for (int i = 0; i < broker->shard_count; i++) {
        struct share_shard *share = memory_new_zero(1, sizeof *share);
        list_init(&share->examiners);
        list_init(&share->waiting);
        share->sessions = i == 0 ? share_sessions_new() : NULL;
        broker->shards[i].share = share;
    }
    return STATUS_OK;
}

static void stop_shard(struct shard *shard)
{
    if (shard->share != NULL) {
        shard->share->is_stopped = true;
        share_leaders_close(shard);
    }
}

static void close_shard(struct shard *shard)
{
    if (shard->share == NULL) {
        return;
    }
    assert(shard->share->leaders == NULL);
    if (shard->share->sessions != NULL) {
        share_sessions_free(shard->share->sessions);
    }
    buffer_free(&shard->share->key);
    memory_free(shard->share);
    shard->share = NULL;
}

struct share_sessions *share_sessions_of(const struct shard *shard)
{
    return shard->broker->shards[0].share->sessions;
}

const struct node_feature queues_feature = {
    .services = services,
    .bind = open_shards,
    .stop_shard = stop_shard,
    .close_shard = close_shard,
    .connection_closed = share_sessions_connection_closed,
    .share_state_rewound = share_leader_reload,
    .describe_waits = share_describe_waits,
    .sample = share_sample,
    .render = render_share,
};
