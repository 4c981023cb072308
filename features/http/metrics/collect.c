/* The shards' part of a scrape. A job keeps positions, not pointers, between its slices, because
 * partitions and coordinators may go away meanwhile. */
#include "features/http/metrics/collect.h"

#include <assert.h>
#include <time.h>

#include "base/memory.h"
#include "broker/api/transactions/host.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/group/offset_store.h"
#include "broker/api/groups/offsets_group.h"
#include "features/http/metrics/exposition.h"
#include "features/http/metrics/jmx/details.h"
#include "features/http/metrics/snapshot.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/leader_rank.h"
#include "broker/net/connection.h"
#include "broker/peer/directory.h"
#include "broker/peer/lag.h"
#include "broker/peer/peers.h"
#include "broker/replica/machine.h"
#include "broker/share_state/state_host.h"
#include "io/clock.h"
#include "storage/producer_state.h"

enum {
    SLICE_ITEMS = 512,     /* partitions or committed offsets in one turn of the loop */
    MAX_ESCAPE_BYTES = 5,  /* of one byte in a label */
    SAMPLE_TEXT_BYTES = 96 /* of a sample, besides the names in its labels */
};

static void sample_quorum(const struct group *group, struct quorum_sample *quorum)
{
    const struct raft *raft = group_raft(group);
    bool has_leader = raft_leader(raft) != RAFT_NO_NODE;
    *quorum = (struct quorum_sample){.state = raft_role(raft) == RAFT_LEADER     ? "leader"
                                              : raft_role(raft) != RAFT_FOLLOWER ? "candidate"
                                              : has_leader                       ? "follower"
                                                                                 : "unattached",
                                     .leader = raft_leader(raft),
                                     .voted_for = raft_voted_for(raft),
                                     .term = raft_term(raft),
                                     .commit_index = raft_commit_index(raft),
                                     .last_index = raft_last_index(raft),
                                     .is_active_controller = group_status(group).leads};
}

/* One slice: the index must not change while it is read, and a topic costs one increment. */
static bool metadata_slice(struct shard_job *job)
{
    struct snapshot *snapshot = job->snapshot;
    const struct replicas *replicas = job->shard->replicas;
    const struct group *metadata = replicas_group(replicas, METADATA_GROUP_ID);
    uint32_t cursor = 0;
    assert(job->shard->number == 0);
    snapshot->cluster = cluster_image_ref(job->shard->metadata->cluster);
    snapshot->topic_count = job->shard->metadata->topics_by_name.count;
    snapshot->topics = memory_new_zero(snapshot->topic_count + 1, sizeof *snapshot->topics);
    for (size_t i = 0; i < snapshot->topic_count; i++) {
        snapshot->topics[i].image =
            topic_image_ref(topic_index_next(&job->shard->metadata->topics_by_name, &cursor));
    }
    snapshot->quorum = (struct quorum_sample){.state = "unattached", .leader = -1, .voted_for = -1};
    if (metadata != NULL) {
        sample_quorum(metadata, &snapshot->quorum);
    }
    return false;
}

static bool count_slice(struct shard_job *job)
{
    const struct topic_image *offsets =
        metadata_topic(job->shard->metadata, view_text(TOPIC_CONSUMER_OFFSETS));
    for (int32_t number = 0; offsets != NULL && number < offsets->partition_count; number++) {
        const struct coordinator *coordinator =
            offsets_group_coordinator(job->shard, topic_image_group(offsets, number)->id, number);
        if (coordinator != NULL) {
            atomic_fetch_add(&job->snapshot->group_count, coordinator_stored_count(coordinator));
        }
    }
    return false;
}

void collect_metadata(struct snapshot *snapshot)
{
    assert(snapshot->topics == NULL);
    atomic_store(&snapshot->pending, 1 + snapshot->shard_count);
    for (int i = 0; i < snapshot->shard_count; i++) {
        snapshot_start_job(snapshot, &snapshot->shards[i].job, &snapshot->broker->shards[i],
                           count_slice);
    }
    snapshot_start_job(snapshot, &snapshot->first_shard_job, &snapshot->broker->shards[0],
                       metadata_slice);
}

/* The leader and the ISR are those that Metadata reports. */
static void sample_group(const struct shard *shard, const struct partition_group *place,
                         struct group_sample *sample)
{
    const struct broker *broker = shard->broker;
    const struct group *group = replicas_group(shard->replicas, place->id);
    int32_t leader = directory_get(broker->directory, place->id).leader;
    uint64_t lag = lag_of(directory_lag(broker->directory, place->id), place);
    assert(!sample->is_sampled && place->replica_count > 0);
    sample->is_sampled = true;
    sample->leader = leader >= 0 && peers_is_alive(broker, leader) ? leader : -1;
    for (int32_t i = 0; i < place->replica_count && sample->leader >= 0; i++) {
        int32_t node = place->replicas[i];
        sample->isr_count += node == leader || (!lag_has(lag, i) && in_sync_is_online(shard, node));
    }
    if (group != NULL) {
        sample->is_local = true;
        const struct group_status status = group_status(group);
        sample->is_led = status.leads;
        sample->is_offline = status.is_offline;
        sample->is_recovering = status.is_recovering;
        sample->is_quiesced = group_is_quiesced(group);
    }
}

static void sample_partition(const struct shard *shard, struct topic_sample *topic, int32_t number)
{
    const struct partition_group *place = topic_image_group(topic->image, number);
    if (broker_shard_of(shard->broker, place->id) != shard) {
        return;
    }
    struct group_sample *group = topic_sample_group(topic, number);
    if (!group->is_sampled) {
        sample_group(shard, place, group);
        group->has_preferred_leader =
            group->leader == leader_preferred(shard->metadata->cluster, topic->image, place);
    }
    const struct partition_stats stats =
        partition_stats(replicas_partition(shard->replicas, place->id, number));
    if (stats.is_online) {
        topic->partitions[number] =
            (struct partition_sample){.has_log = true,
                                      .has_end = group->is_led,
                                      .segments = stats.segments,
                                      .start_offset = stats.start_offset,
                                      .log_end_offset = stats.end_offset,
                                      .size_bytes = stats.local_bytes,
                                      .end_offset = stats.end_offset,
                                      .last_stable_offset = stats.last_stable_offset,
                                      .open_transactions = stats.open_transactions,
                                      .remote_bytes = stats.remote_bytes,
                                      .upload_backlog_bytes = stats.upload_backlog_bytes,
                                      .held_bytes = stats.held_bytes,
                                      .delayed_records = stats.delayed_records};
    }
}

static void sample_traffic(const struct shard *shard, struct topic_sample *topic)
{
    const uint64_t *counters = topic_traffic_find(shard, topic->image->id);
    for (int i = 0; counters != NULL && i < TRAFFIC_VALUES; i++) {
        atomic_fetch_add_explicit(&topic->traffic[i], counters[i], memory_order_relaxed);
    }
}

static void partitions_slice(struct shard_sample *sample)
{
    const struct snapshot *snapshot = sample->job.snapshot;
    for (int i = 0; i < SLICE_ITEMS && sample->next_topic < snapshot->topic_count; i++) {
        struct topic_sample *topic = &snapshot->topics[sample->next_topic];
        if (sample->next_partition < topic->image->partition_count) {
            sample_partition(sample->job.shard, topic, sample->next_partition++);
        } else {
            sample_traffic(sample->job.shard, topic);
            sample->next_topic++;
            sample->next_partition = 0;
        }
    }
}

/* Offsets of partitions that do not exist, and the offset -1 for "none", are left out. */
static void sample_offsets(struct shard_sample *sample, struct consumer_sample *consumer,
                           const struct stored_topic *stored)
{
    struct topic_sample *topic = snapshot_topic(sample->job.snapshot, stored->name);
    if (topic == NULL) {
        return;
    }
    struct consumed_topic *consumed = arena_require(
        &sample->arena, 1, sizeof *consumed + stored->count * sizeof consumed->offsets[0]);
    for (size_t i = 0; i < stored->count; i++) {
        const struct stored_offset *offset = &stored->offsets[i];
        if (topic_image_has(topic->image, offset->partition) && offset->offset >= 0) {
            consumed->offsets[consumed->count++] =
                (struct committed_offset){offset->partition, offset->offset, -1};
        }
    }
    assert(consumed->count <= stored->count);
    if (consumed->count > 0) {
        consumed->topic = topic;
        consumed->next = consumer->topics;
        consumer->topics = consumed;
    }
}

static bool reserve_text(struct snapshot *snapshot, int64_t bytes, bool is_running)
{
    _Atomic int64_t *left = is_running ? &snapshot->running_bytes_left : &snapshot->idle_bytes_left;
    assert(bytes > 0);
    if (atomic_fetch_sub(left, bytes) >= bytes) {
        return true;
    }
    atomic_fetch_add(left, bytes);
    return false;
}

/* Returns the work done, in items. */
static size_t sample_consumer(struct shard_sample *sample, const struct stored_group *group,
                              size_t members, bool is_running)
{
    struct buffer label = {0};
    metric_label(&label, "consumergroup", group->id);
    size_t items = 1 + label.length / SAMPLE_TEXT_BYTES;
    size_t bytes = 2 * (label.length + SAMPLE_TEXT_BYTES);
    for (const struct stored_topic *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        items += topic->count;
        bytes += 3 * (topic->count + 1) * (label.length + topic->name.length + SAMPLE_TEXT_BYTES);
    }
    if (reserve_text(sample->job.snapshot, (int64_t)bytes, is_running)) {
        struct consumer_sample *consumer = arena_require(&sample->arena, 1, sizeof *consumer);
        consumer->label = arena_copy(&sample->arena, buffer_view(&label));
        consumer->id = arena_copy(&sample->arena, group->id);
        consumer->members = (int64_t)members;
        consumer->next = sample->consumers;
        sample->consumers = consumer;
        for (const struct stored_topic *at = group->topics; at != NULL; at = at->hh.next) {
            sample_offsets(sample, consumer, at);
        }
    } else {
        sample->omitted_consumers++;
    }
    buffer_free(&label);
    return items;
}

static void count_groups(const struct shard_sample *sample, const struct coordinator *coordinator)
{
    if (sample->details != NULL && coordinator != NULL) {
        struct coordinator_counts counts;
        coordinator_count(coordinator, &counts);
        details_add_groups(&sample->details->groups, &counts);
    }
}

struct picked_group {
    struct picked_group *next;
    struct view id;
    bool is_running;
};

static void add_picked(void *context, struct view id, bool is_running)
{
    struct shard_sample *sample = context;
    struct picked_group *picked = arena_require(&sample->arena, 1, sizeof *picked);
    *picked = (struct picked_group){sample->picked, arena_copy(&sample->arena, id), is_running};
    sample->picked = picked;
}

/* Beyond ottla.metrics.groups.max, each coordinator gets its part of that many idle groups. */
static void pick_groups(struct shard_sample *sample, struct coordinator *coordinator)
{
    const struct snapshot *snapshot = sample->job.snapshot;
    uint64_t max = (uint64_t)config_int(snapshot->broker->config, CONFIG_OTTLA_METRICS_GROUPS_MAX);
    uint64_t all = atomic_load(&snapshot->group_count);
    size_t max_idle =
        all <= max ? SIZE_MAX : (max * coordinator_stored_count(coordinator) + all - 1) / all;
    size_t omitted =
        coordinator_pick_groups(coordinator, max_idle, clock_wall_ms(), add_picked, sample);
    sample->omitted_consumers += (int64_t)omitted;
}

/* Returns whether there are more consumer groups. */
static bool consumers_slice(struct shard_sample *sample)
{
    const struct topic_sample *offsets =
        snapshot_topic(sample->job.snapshot, view_text(TOPIC_CONSUMER_OFFSETS));
    if (offsets == NULL) {
        return false;
    }
    int32_t count = offsets->image->partition_count;
    for (size_t items = 0; items < SLICE_ITEMS && sample->next_coordinator < count; items++) {
        int32_t number = sample->next_coordinator;
        struct coordinator *coordinator = offsets_group_coordinator(
            sample->job.shard, topic_image_group(offsets->image, number)->id, number);
        if (coordinator != NULL && !sample->is_in_coordinator) {
            pick_groups(sample, coordinator);
        }
        const struct picked_group *picked = coordinator != NULL ? sample->picked : NULL;
        sample->is_in_coordinator = picked != NULL;
        sample->picked = picked != NULL ? picked->next : NULL;
        if (picked == NULL) {
            count_groups(sample, coordinator);
            sample->next_coordinator++;
            continue;
        }
        size_t members;
        const struct stored_group *group =
            coordinator_stored_group(coordinator, picked->id, &members);
        if (group != NULL) {
            items += sample_consumer(sample, group, members, picked->is_running);
        }
    }
    return sample->next_coordinator < count;
}

static void sample_share(struct shard_sample *sample, const struct share_sample *share)
{
    const struct share_snapshot_key *key = &share->key;
    int64_t start_offset = share->start_offset;
    const struct topic_image *image =
        metadata_topic_by_id(sample->job.shard->metadata, key->topic_id);
    struct topic_sample *topic =
        image != NULL ? snapshot_topic(sample->job.snapshot, image->name) : NULL;
    if (start_offset < 0 || topic == NULL || !topic_image_has(topic->image, key->partition)) {
        return;
    }
    size_t bytes = MAX_ESCAPE_BYTES * key->group_id.length + image->name.length + SAMPLE_TEXT_BYTES;
    int64_t lines = 2;
    for (int i = 0; i < SHARE_OUTCOMES; i++) {
        lines += share->outcomes.counts[i] > 0;
    }
    if (!reserve_text(sample->job.snapshot, lines * (int64_t)bytes, false)) {
        sample->omitted_consumers++;
        return;
    }
    struct share_outcomes *outcomes = arena_require(&sample->arena, 1, sizeof *outcomes);
    *outcomes = share->outcomes;
    struct consumer_sample *consumer = arena_take(&sample->arena, 1, sizeof *consumer);
    struct consumed_topic *consumed =
        arena_take(&sample->arena, 1, sizeof *consumed + sizeof consumed->offsets[0]);
    assert(consumer != NULL && consumed != NULL);
    consumed->topic = topic;
    consumed->offsets[consumed->count++] =
        (struct committed_offset){key->partition, start_offset, -1};
    *consumer = (struct consumer_sample){.next = sample->consumers,
                                         .id = arena_copy(&sample->arena, key->group_id),
                                         .is_share = true,
                                         .outcomes = outcomes,
                                         .topics = consumed};
    sample->consumers = consumer;
}

/* Returns whether there are more share partitions. */
static bool shares_slice(struct shard_sample *sample)
{
    struct shard *shard = sample->job.shard;
    const struct topic_image *topic = share_state_topic(shard);
    int32_t count = topic != NULL ? topic->partition_count : 0;
    for (int i = 0; i < SLICE_ITEMS && sample->next_share_coordinator < count; i++) {
        int32_t number = sample->next_share_coordinator;
        struct share_coordinator *coordinator =
            share_coordinator_at(shard, topic_image_group(topic, number)->id, number);
        struct share_sample share;
        sample->is_in_coordinator =
            coordinator != NULL &&
            share_coordinator_next(coordinator, !sample->is_in_coordinator, &share);
        if (sample->is_in_coordinator) {
            sample_share(sample, &share);
        } else {
            sample->next_share_coordinator++;
        }
    }
    return sample->next_share_coordinator < count;
}

/* Returns whether there are more transaction coordinators. */
static bool transactions_slice(struct shard_sample *sample)
{
    struct shard *shard = sample->job.shard;
    const struct topic_image *topic = transaction_topic(shard);
    int32_t count = topic != NULL ? topic->partition_count : 0;
    for (int i = 0; i < SLICE_ITEMS && sample->next_transaction_coordinator < count; i++) {
        int32_t number = sample->next_transaction_coordinator++;
        const struct transaction_coordinator *coordinator =
            transaction_coordinator_at(shard, topic_image_group(topic, number)->id, number);
        if (coordinator != NULL) {
            struct transaction_counts counts = transaction_coordinator_count(coordinator);
            sample->transactional_ids += counts.ids;
            sample->open_transactions += counts.open;
        }
    }
    return sample->next_transaction_coordinator < count;
}

static bool shard_slice(struct shard_job *job)
{
    struct shard_sample *sample = container_of(job, struct shard_sample, job);
    struct timespec cpu = {0};
    if (consumers_slice(sample) || shares_slice(sample) || transactions_slice(sample)) {
        return true;
    }
    partitions_slice(sample);
    if (sample->next_topic < job->snapshot->topic_count) {
        return true;
    }
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    sample->cpu_ns = (uint64_t)cpu.tv_sec * 1000000000 + (uint64_t)cpu.tv_nsec;
    sample->counters = job->shard->counters;
    sample->error_counts =
        arena_copy(&sample->arena, buffer_view(&job->shard->connections->error_counts));
    sample->message_batches = atomic_load(&job->shard->mailbox.pushes);
    sample->connections = atomic_load(&job->shard->connections->count);
    const struct replicas_stats stats = replicas_stats(job->shard->replicas);
    sample->raft_log_bytes = stats.raft_log_bytes;
    sample->connections_waiting = connections_waiting_for_memory(job->shard->connections);
    sample->waiting_catch_ups = stats.waiting_catch_ups;
    sample->producers = stats.producers;
    sample->cleaner = stats.cleaner;
    sample->logs = stats.logs;
    sample->corrupt_groups = stats.corrupt_groups;
    FEATURES_CALL(job->shard->broker, sample, sample);
    if (sample->details != NULL) {
        details_sample(job->shard, sample->details);
    }
    return false;
}

void collect_shards(struct snapshot *snapshot)
{
    snapshot_lay_out(snapshot);
    for (int i = 0; snapshot->has_details && i < snapshot->shard_count; i++) {
        snapshot->shards[i].details = snapshot_take(snapshot, 1, sizeof(struct detail_sample));
    }
    atomic_store(&snapshot->pending, snapshot->shard_count);
    for (int i = 0; i < snapshot->shard_count; i++) {
        snapshot_start_job(snapshot, &snapshot->shards[i].job, &snapshot->broker->shards[i],
                           shard_slice);
    }
}
