/* Copies the state of replicas for the layers above. */
#include "base/list_each.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/jobs/jobs.h"
#include "broker/replica/status.h"
#include "broker/replica/tiering/tier_log.h"
#include "messages/balance.h"

struct group_status group_status(const struct group *group)
{
    bool is_recovering = group->recovery.loss != NULL;
    return (struct group_status){.id = group->id,
                                 .shard = group->shard,
                                 .topic = group->topic,
                                 .leads = group->leads,
                                 .has_peers = group->members.count > 0,
                                 .is_offline = !group_is_online(group),
                                 .is_recovering = is_recovering,
                                 .is_unconfirmed =
                                     is_recovering && group->recovery.catch_up_to == UINT64_MAX,
                                 .is_restoring = group->is_restoring};
}

struct partition_place partition_place(const struct partition *partition)
{
    struct group *group = partition->group;
    return (struct partition_place){group,        group->id,         group->shard,
                                    group->topic, partition->number, group->leads};
}

bool group_is_quiesced(const struct group *group)
{
    return group_is_online(group) && !raft_needs_ticks(group->raft);
}

struct partition_stats partition_stats(const struct partition *partition)
{
    if (partition == NULL || partition->log == NULL || !group_is_online(partition->group)) {
        return (struct partition_stats){0};
    }
    struct partition_log *log = partition->log;
    struct partition_stats stats = {
        .is_online = true,
        .segments = (int32_t)partition_log_segment_count(log),
        .open_transactions = (int32_t)producer_state_open_count(partition_log_producers(log)),
        .start_offset = partition_start_offset(partition),
        .end_offset = partition_log_end(log),
        .last_stable_offset = partition_log_last_stable(log),
        .local_bytes = (int64_t)partition_log_size_bytes(log),
        .held_bytes = retention_held(partition).bytes};
    if (partition->tiers != NULL && partition->group->leads) {
        stats.remote_bytes = (int64_t)partition->tiers->list.size_bytes;
        stats.upload_backlog_bytes = (int64_t)tier_upload_backlog_bytes(partition);
    }
    if (partition->delay != NULL) {
        stats.delayed_records = delay_leader_waiting(partition->delay);
    }
    return stats;
}

struct shard_progress replicas_progress(const struct replicas *replicas)
{
    return (struct shard_progress){replicas->checkpoints_pending,
                                   replicas->delay_queue.proposed_bytes,
                                   replicas->last_retention_ms, replicas->released_report};
}

static void add_figure(struct buffer *figures, const struct partition *partition, int64_t value)
{
    if (value > 0) {
        const struct partition_figure figure = {partition->group->topic->id, partition->number,
                                                value};
        buffer_append(figures, &figure, sizeof figure);
    }
}

void replicas_remote_bytes(const struct replicas *replicas, struct buffer *figures)
{
    const struct group *group = replicas->remote != NULL ? replicas->groups : NULL;
    for (; group != NULL; group = group->by_id.next) {
        for (int32_t i = 0; i < group->partition_count && group->leads; i++) {
            const struct partition *partition = group->partitions[i];
            add_figure(figures, partition,
                       (int64_t)partition_remote_segments(partition)->size_bytes);
        }
    }
}

bool replicas_delayed_records(const struct replicas *replicas, struct buffer *figures)
{
    const struct list *leaders = &replicas->delay_queue.leaders;
    bool is_loaded = true;
    LIST_EACH(const struct delay_store, store, leaders, leader.active) {
        assert(store->leader.is_active);
        is_loaded = is_loaded && (store->leader.is_loaded || delay_leader_is_held(store));
        add_figure(figures, store->logs[LOG_RECORDS], delay_leader_waiting(store));
    }
    return is_loaded;
}

static int64_t size_of(const struct group *group)
{
    uint64_t bytes = 0;
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            bytes += replica_is_open(at) ? replica_local_bytes(at) : 0;
        }
    }
    return (int64_t)bytes;
}

void replicas_sample_loads(const struct replicas *replicas, struct buffer *samples)
{
    for (const struct group *group = replicas->groups; group != NULL; group = group->by_id.next) {
        const struct partition_group *place = group_place(group);
        if (place != NULL && group_is_assigned(group)) {
            const struct sample_replicas_response_group report = {
                .group_id = (int64_t)group->id,
                .size_bytes = size_of(group),
                .written_bytes = (int64_t)group->written_bytes,
                .is_leader = group->leads,
                .is_adding = !partition_group_was_on(place, replicas->shard->broker->node_id)};
            buffer_append(samples, &report, sizeof report);
        }
    }
}
