/* Adapts the share coordinator's functions to the runtime's, and removes the state of topics that
 * were deleted while no coordinator was loaded. */
#include "broker/share_state/state_host.h"

#include <assert.h>
#include <stdlib.h>

#include "base/memory.h"
#include "broker/gaps/gap_report.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/config/topic_name.h"
#include "broker/coordinator/common/texts.h"
#include "broker/coordinator/known_tails.h"
#include "broker/metadata/topic_image.h"
#include "broker/quorum/auto_create_call.h"
#include "broker/quorum/lag/metadata_barrier.h"

enum { BARRIER_RETRY_MS = 100 };

struct host {
    struct hosted *hosted;
    struct share_coordinator *coordinator;
    struct shard_timer orphans; /* runs while the loaded state has unknown partitions */
};

struct topic_image *share_state_topic(const struct shard *shard)
{
    struct topic_image *topic =
        metadata_topic(shard->metadata, VIEW_LITERAL(TOPIC_SHARE_GROUP_STATE));
    return topic != NULL && topic->partition_count > 0 ? topic : NULL;
}

int32_t share_state_partition(const struct topic_image *state_topic, struct view group,
                              struct uuid topic_id, int32_t partition)
{
    char id[UUID_TEXT_LENGTH + 1];
    struct buffer key = {0};
    uuid_text(topic_id, id);
    buffer_append(&key, group.data, group.length);
    coordinator_text_print(&key, ":%s:%d", id, partition);
    int32_t found =
        coordinator_partition_for_transaction(buffer_view(&key), state_topic->partition_count);
    buffer_free(&key);
    return found;
}

void share_state_topic_create(struct shard *shard, struct controller_call *call,
                              struct buffer *body)
{
    auto_create_call(shard, call, VIEW_LITERAL(TOPIC_SHARE_GROUP_STATE), body);
}

static struct hosted *hosted_of(void *owner)
{
    return ((struct host *)owner)->hosted;
}

struct share_coordinator *share_coordinator_at(struct shard *shard, uint64_t group_id,
                                               int32_t partition)
{
    return coordinators_machine(shard, &share_coordinator_type, group_id, partition);
}

static void append(void *owner, const struct coordinator_batch *batch)
{
    hosted_append(hosted_of(owner), batch);
}

static size_t max_batch_bytes(void *owner)
{
    return hosted_max_batch_bytes(hosted_of(owner));
}

static void respond(void *owner, struct share_operation *operation)
{
    struct coordinator_call *call =
        &container_of(operation, struct share_coordinator_call, operation)->call;
    hosted_answer(hosted_of(owner), call, call->api, operation);
}

static bool has_partition(void *owner, struct uuid topic_id, int32_t partition)
{
    return metadata_has_partition(hosted_shard(hosted_of(owner))->metadata, topic_id, partition);
}

static struct lost_tail lost_tail(void *owner, struct uuid topic_id, int32_t partition,
                                  int32_t valid_epoch)
{
    return known_tails_find(hosted_of(owner), topic_id, partition, valid_epoch);
}

static void rewound(void *owner, const struct share_snapshot_key *key, int64_t from, int64_t to)
{
    const struct rewound_group move = {true,           key->group_id, key->topic_id,
                                       key->partition, from,          to};
    known_tails_add_move(hosted_shard(hosted_of(owner)), &move);
}

static void gap_found(void *owner, const struct gap_key *key, const struct GAP *gap, int64_t added)
{
    gap_report(hosted_shard(hosted_of(owner)), key, gap, added, false);
}

static bool stores_gaps(void *owner)
{
    return gaps_are_stored(hosted_shard(hosted_of(owner)));
}

static void *create(struct hosted *hosted)
{
    struct host *host = memory_new_zero(1, sizeof *host);
    const struct share_host services = {host,    append,        max_batch_bytes,
                                        respond, has_partition, lost_tail,
                                        rewound, gap_found,     stores_gaps};
    host->hosted = hosted;
    host->coordinator = share_coordinator_new(&services);
    return host->coordinator;
}

static void destroy(void *machine)
{
    struct host *host = share_coordinator_owner(machine);
    shard_timer_stop(&host->orphans);
    share_coordinator_free(host->coordinator);
    free(host);
}

static void replay(void *machine, int64_t producer_id, struct view key, struct view value)
{
    (void)producer_id; /* no transaction writes to this topic */
    share_coordinator_replay(machine, key, value);
}

static void delete_orphans(struct shard_timer *timer)
{
    struct host *host = container_of(timer, struct host, orphans);
    struct shard *shard = hosted_shard(host->hosted);
    if (!metadata_barrier_pass(shard, hosted_barrier(host->hosted))) {
        shard_timer_set(shard, timer, BARRIER_RETRY_MS);
        return;
    }
    hosted_begin_event(host->hosted);
    share_coordinator_delete_topic(host->coordinator, NULL);
    hosted_end_event(host->hosted);
}

static void loaded(void *machine, int64_t now_ms)
{
    struct host *host = share_coordinator_owner(machine);
    (void)now_ms;
    if (share_coordinator_has_orphans(host->coordinator)) {
        host->orphans.run = delete_orphans;
        shard_timer_set(hosted_shard(host->hosted), &host->orphans, 0);
    }
}

static struct share_operation *operation_of(struct coordinator_call *call)
{
    assert(call->type == &share_coordinator_type);
    return &container_of(call, struct share_coordinator_call, call)->operation;
}

static void request(void *machine, struct coordinator_call *call)
{
    operation_of(call)->arena = call->arena;
    share_coordinator_request(machine, operation_of(call), call->context.now_ms);
}

static void reject(struct coordinator_call *call, enum kafka_error error)
{
    assert(error != KAFKA_NONE);
    operation_of(call)->error = (int16_t)error;
    operation_of(call)->message = VIEW_NULL;
    call->answered(call, call->api, operation_of(call));
}

/* A deposed coordinator would return old state, and accepted records would be delivered again. */
static enum coordinator_confirmation confirmation(const struct coordinator_call *call)
{
    (void)call;
    return CONFIRM_AFTER;
}

static void committed(void *machine, uint64_t batch_id, int64_t now_ms)
{
    (void)now_ms;
    share_coordinator_committed(machine, batch_id);
}

static void ignore_time(void *machine, int64_t ms)
{
    (void)machine;
    (void)ms;
}

static void tails_changed(void *machine, int64_t now_ms)
{
    (void)now_ms;
    share_coordinator_tails_changed(machine);
}

static int64_t next_deadline_ms(const void *machine)
{
    return share_coordinator_is_rewinding(machine) ? 0 : INT64_MAX;
}

static void topic_deleted(void *machine, const struct topic_image *topic, int64_t now_ms)
{
    (void)now_ms;
    share_coordinator_delete_topic(machine, &topic->id);
}

const struct coordinator_type share_coordinator_type = {
    .topic = TOPIC_SHARE_GROUP_STATE,
    .subjects = "share partitions",
    .has_memory_share = true,
    .memory_kind = CLIENT_GROUPS,
    .create = create,
    .destroy = destroy,
    .replay = replay,
    .loaded = loaded,
    .request = request,
    .reject = reject,
    .confirmation = confirmation,
    .flush = share_coordinator_flush,
    .committed = committed,
    .tick = share_coordinator_rewind,
    .next_deadline_ms = next_deadline_ms,
    .clock_set = ignore_time,
    .topic_deleted = topic_deleted,
    .tails_changed = tails_changed,
};
