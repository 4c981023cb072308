/* Events only mark a share partition and defer its task. The task starts calls, sets the timer,
 * wakes the waiters and frees a closed share partition, so no waiter runs inside an event. */
#include "features/queues/leader.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/list_each.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/net/clients/client_memory.h"
#include "broker/replica/read.h"
#include "broker/replica/status.h"
#include "features/queues/dead_letters.h"
#include "features/queues/drop_watch.h"
#include "features/queues/handover.h"
#include "features/queues/shard_state.h"
#include "broker/share_state/state_messages.h"
#include "broker/config/syntax/duration.h"
#include "broker/metadata/group_config.h"
#include "broker/metadata/topic_image.h"
#include "io/clock.h"
#include "io/problems.h"
#include "protocol/api_table.h"
#include "protocol/search/where.h"

enum {
    /* The state can be reset only while the group is empty, and a new member has it checked. This
     * interval covers a member that kept its session while it was out of the group. */
    CHECK_INTERVAL_MS = 5000,
    SLOW_COORDINATOR_MS =
        1000, /* requests stop waiting for the state, and serve other partitions */
    IDLE_MS = 60000,
    MAX_CACHED_BYTES = 2 * SHARE_MAX_UNPACKED_BYTES,
    LOOK_AHEAD = 10000,
    TIGHT_LOOK_AHEAD = 100, /* while the memory for sessions is short */
};

struct key_prefix {
    struct uuid topic_id;
    int32_t partition;
};

/* Unpacked batches take only memory that no window needs. */
static void trim_unpacked(struct share_leader *leader)
{
    const struct share_partition *machine = &leader->machine;
    bool keeps = machine->window != NULL && share_window_count(machine->window) > 0 &&
                 client_memory_used(leader->shard, CLIENT_SESSIONS) <=
                     client_memory_limit(leader->shard, CLIENT_SESSIONS) / 4;
    share_batch_cache_trim(&leader->unpacked, keeps ? share_partition_start_offset(machine) : 0,
                           keeps ? MAX_CACHED_BYTES : 0);
}

static void count_window(struct share_leader *leader)
{
    const struct share_window *window = leader->machine.window;
    if (leader->unpacked.bytes > 0) {
        trim_unpacked(leader);
    }
    size_t bytes = window != NULL ? window->entries.capacity + window->free.capacity : 0;
    bytes += leader->unpacked.bytes;
    if (bytes != leader->window_bytes) {
        client_memory_add(leader->shard, CLIENT_SESSIONS,
                          (int64_t)bytes - (int64_t)leader->window_bytes);
        leader->window_bytes = bytes;
    }
}

void share_leader_changed(struct share_leader *leader)
{
    count_window(leader);
    shard_defer(leader->shard, &leader->task);
}

/* With KAFKA_NONE the waiting fetches load the state again. */
static void close_leader(struct share_leader *leader, int16_t error)
{
    struct share_shard *share = leader->shard->share;
    if (leader->state != SHARE_LEADER_CLOSED) {
        assert((leader == share->leaders) == (leader->hh.prev == NULL) && share->leaders != NULL);
        HASH_DEL(share->leaders, leader);
        leader->state = SHARE_LEADER_CLOSED;
        leader->error = error;
        shard_timer_stop(&leader->timer);
        replica_reader_cancel(&leader->seeker);
        dead_letters_cancel(leader);
        drop_watch_end(leader->drop_watch);
        list_unlink(&leader->pause.link);
        list_unlink(&leader->watch.link);
    }
    share_leader_changed(leader);
}

struct partition *share_leader_partition(const struct share_leader *leader)
{
    struct partition *partition =
        replicas_partition(leader->shard->replicas, leader->partition_group, leader->partition);
    return partition != NULL && partition_error(partition) == KAFKA_NONE &&
                   partition_epoch(partition) == leader->leader_epoch
               ? partition
               : NULL;
}

static int64_t number_of(const struct share_leader *leader, enum config_key key)
{
    return group_config_number(leader->cluster, leader->shard->broker->config, leader->group, key);
}

static struct view text_of(const struct share_leader *leader, enum config_key key)
{
    return group_config_text(leader->cluster, leader->shard->broker->config, leader->group, key);
}

static void check_filter(struct share_leader *leader)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX / 2);
    const char *error =
        where_check_filter(&arena, text_of(leader, GROUP_CONFIG_OTTLA_SHARE_FILTER));
    leader->has_invalid_filter = error != NULL;
    arena_free(&arena);
    if (leader->has_invalid_filter) {
        problem_hold(PROBLEM_QUEUE_INVALID_FILTER,
                     ABOUT(leader, leader->group, .group = leader->group),
                     "Share group %.*s has an invalid filter, and gets no records.",
                     VIEW_PRINT(leader->group));
    } else {
        problem_clear(PROBLEM_QUEUE_INVALID_FILTER, leader);
    }
}

static void update_settings(struct share_leader *leader)
{
    struct cluster_image *cluster = leader->shard->metadata->cluster;
    if (leader->cluster == cluster) {
        return;
    }
    cluster_image_unref(leader->cluster);
    leader->cluster = cluster_image_ref(cluster);
    check_filter(leader);
    leader->machine.settings = (struct share_settings){
        .lock_ms = number_of(leader, GROUP_CONFIG_SHARE_RECORD_LOCK_DURATION_MS),
        .backoff_ms = number_of(leader, GROUP_CONFIG_OTTLA_SHARE_RETRY_BACKOFF_MS),
        .max_backoff_ms = number_of(leader, GROUP_CONFIG_OTTLA_SHARE_RETRY_BACKOFF_MAX_MS),
        .max_locks = (int32_t)number_of(leader, GROUP_CONFIG_SHARE_PARTITION_MAX_RECORD_LOCKS),
        .delivery_limit = (int32_t)number_of(leader, GROUP_CONFIG_SHARE_DELIVERY_COUNT_LIMIT),
        .look_ahead = LOOK_AHEAD,
        .has_dead_letters =
            text_of(leader, GROUP_CONFIG_ERRORS_DEADLETTERQUEUE_TOPIC_NAME).length > 0,
        .may_renew = group_config_bool(cluster, leader->shard->broker->config, leader->group,
                                       GROUP_CONFIG_SHARE_RENEW_ACKNOWLEDGE_ENABLE)};
    struct view isolation = text_of(leader, GROUP_CONFIG_SHARE_ISOLATION_LEVEL);
    leader->isolation = view_is(isolation, "read_committed") ? READ_COMMITTED : READ_UNCOMMITTED;
    struct view name = text_of(leader, GROUP_CONFIG_OTTLA_SHARE_ORDER);
    enum share_order order = view_is(name, "key") ? SHARE_ORDER_KEY : SHARE_ORDER_PARTITION;
    bool had_window = leader->machine.window != NULL;
    share_partition_configure(&leader->machine, view_is(name, "none") ? SHARE_ORDER_NONE : order,
                              text_of(leader, GROUP_CONFIG_OTTLA_SHARE_FILTER).length > 0);
    if (had_window) {
        share_leader_changed(leader); /* records may have become free */
    }
}

/* ---- Calls to the coordinator --------------------------------------------------------------- */

static bool is_unconfirmed(const struct share_leader *leader)
{
    return leader->confirmed_call < leader->required_call;
}

static void require_call(struct share_leader *leader)
{
    assert(leader->confirmed_call <= leader->call_count);
    if (!is_unconfirmed(leader)) {
        leader->required_ms = clock_monotonic_ms();
    }
    leader->required_call = leader->call_count + 1;
    share_leader_changed(leader);
}

static void wake_all(struct list *waiters, int16_t error)
{
    struct list woken;
    list_init(&woken);
    list_append_all(&woken, waiters);
    LIST_DRAIN(struct share_waiter, waiter, &woken, link) {
        waiter->wake(waiter, error);
    }
}

static void take_state(struct share_leader *leader, const struct share_operation *result)
{
    assert(leader->state == SHARE_LEADER_LOADING);
    leader->drop_watch = drop_watch_start(leader);
    leader->state_epoch = result->state_epoch;
    leader->machine.outcomes = result->outcomes;
    if (!share_batches_are_valid(result->batches, result->batch_count)) {
        close_leader(leader, KAFKA_UNKNOWN_SERVER_ERROR);
    } else if (result->start_offset < 0) {
        leader->state = SHARE_LEADER_SEEKING;
        leader->required_call = leader->call_count + 1; /* the write of the start offset */
    } else {
        leader->state = SHARE_LEADER_ACTIVE;
        share_partition_load(&leader->machine, result->start_offset, result->batches,
                             result->batch_count, (int64_t)clock_monotonic_ms());
    }
}

static void call_succeeded(struct share_leader *leader, const struct share_operation *result)
{
    assert(leader->confirmed_call < leader->call_count);
    leader->confirmed_call = leader->call_count;
    leader->confirmed_ms = leader->call_began_ms;
    if (result->api == API_READ_SHARE_GROUP_STATE) {
        take_state(leader, result);
    } else if (result->api == API_WRITE_SHARE_GROUP_STATE) {
        share_partition_written(&leader->machine, leader->call_version);
    } else if (result->state_epoch != leader->state_epoch ||
               result->leader_epoch != leader->leader_epoch) {
        close_leader(leader, KAFKA_NONE);
    }
}

/* The locks outlast an unavailable coordinator, and the write is repeated. So an acknowledgement
 * that fails for this reason may still take effect. */
static void call_failed(struct share_leader *leader, int16_t error)
{
    assert(error != KAFKA_NONE);
    bool is_loading = leader->state == SHARE_LEADER_LOADING;
    if (error == KAFKA_COORDINATOR_NOT_AVAILABLE && !is_loading) {
        wake_all(&leader->writers, error);
    } else if (error == KAFKA_FENCED_LEADER_EPOCH) {
        close_leader(leader, KAFKA_NOT_LEADER_OR_FOLLOWER);
    } else if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        close_leader(leader, error);
    } else if (is_loading && error != KAFKA_COORDINATOR_NOT_AVAILABLE) {
        close_leader(leader, KAFKA_UNKNOWN_SERVER_ERROR); /* not initialized; the code is Kafka's */
    } else if (!is_loading ||
               (list_is_empty(&leader->watchers) && list_is_empty(&leader->checkers))) {
        close_leader(leader, KAFKA_NONE);
    }
}

static void call_done(struct share_state_call *call, const void *response)
{
    struct share_leader *leader = container_of(call, struct share_leader, call);
    struct share_operation result = {0};
    struct share_operation *results = &result;
    assert(leader->is_calling);
    share_message_read(api_find((int16_t)call->api)->response, response, &results);
    if (leader->state != SHARE_LEADER_CLOSED && result.error == KAFKA_NONE) {
        call_succeeded(leader, &result);
    } else if (leader->state != SHARE_LEADER_CLOSED) {
        call_failed(leader, result.error);
    }
    leader->is_calling = false;
    share_leader_changed(leader);
}

/* The gaps that are not durable yet, with the causes of their deletions. */
static struct view encode_gaps(struct share_leader *leader)
{
    const struct share_gap *pending = (void *)leader->machine.gaps.data;
    struct gaps gaps = {0};
    struct buffer bytes = {0};
    for (size_t i = 0; i < leader->machine.gaps.length / sizeof *pending; i++) {
        const struct share_gap *gap = &pending[i];
        if (gap->cause == GAP_DELETED) {
            const struct deletions deletions = replica_deletions(share_leader_partition(leader));
            gaps_add_deleted(&gaps, &deletions, gap->first, gap->end, clock_wall_ms());
        } else {
            gaps_add(&gaps,
                     (struct GAP){gap->first, gap->end, clock_wall_ms(), (int8_t)gap->cause});
        }
    }
    gaps_write(&bytes, &gaps);
    gaps_free(&gaps);
    return buffer_move_to_arena(&bytes, &leader->arena);
}

static void start_call(struct share_leader *leader, enum api_key api)
{
    assert(!leader->is_calling && leader->state != SHARE_LEADER_CLOSED);
    const struct share_partition *machine = &leader->machine;
    struct share_operation operation = {.group = leader->group,
                                        .topic_id = leader->topic_id,
                                        .partition = leader->partition,
                                        .state_epoch = leader->state_epoch,
                                        .leader_epoch = leader->leader_epoch};
    struct share_operation *operations = &operation;
    if (api == API_READ_SHARE_GROUP_STATE) { /* the coordinator's metadata may be stale */
        const struct lost_tail last = partition_last_lost_tail(share_leader_partition(leader));
        operation.tails = arena_take(&leader->arena, LOST_TAILS_PER_PARTITION + 1, sizeof last);
        operation.tail_count =
            lost_tails_list(leader->shard->metadata->cluster->lost_tails, leader->topic_id,
                            leader->partition, operation.tails);
        operation.tails[operation.tail_count] = last;
        operation.tail_count += last.epoch > 0;
    } else if (api == API_WRITE_SHARE_GROUP_STATE) {
        struct buffer batches = {0};
        share_partition_changes(machine, &batches);
        operation.batches = arena_take(&leader->arena, batches.length, 1);
        memcpy(operation.batches, buffer_view(&batches).data, batches.length);
        operation.batch_count = (int32_t)(batches.length / sizeof *operation.batches);
        operation.start_offset = share_partition_start_offset(machine);
        operation.outcomes = machine->outcomes;
        operation.gaps = machine->gaps.length > 0 ? encode_gaps(leader) : VIEW_NULL;
        operation.delivery_complete_count =
            machine->complete_count < INT32_MAX ? (int32_t)machine->complete_count : INT32_MAX;
        buffer_free(&batches);
    }
    leader->is_calling = true;
    leader->call_count++;
    leader->call_version = machine->version;
    leader->call_began_ms = clock_monotonic_ms();
    leader->call = (struct share_state_call){
        .api = api,
        .request =
            share_message_make(api_find((int16_t)api)->request, &operations, 1, &leader->arena),
        .arena = &leader->arena,
        .timeout_ms = (uint64_t)config_int(leader->shard->broker->config,
                                           CONFIG_SHARE_COORDINATOR_WRITE_TIMEOUT_MS),
        .done = call_done};
    share_state_call(leader->shard, &leader->call);
}

static void call_if_needed(struct share_leader *leader)
{
    assert(!leader->is_calling);
    arena_free(&leader->arena);
    if (leader->state == SHARE_LEADER_LOADING) {
        start_call(leader, API_READ_SHARE_GROUP_STATE);
    } else if (leader->machine.version > leader->machine.durable_version) {
        start_call(leader, API_WRITE_SHARE_GROUP_STATE);
    } else if (leader->state == SHARE_LEADER_ACTIVE && is_unconfirmed(leader)) {
        start_call(leader, API_READ_SHARE_GROUP_STATE_SUMMARY);
    }
}

/* ---- The task ------------------------------------------------------------------------------- */

static void seeker_woken(struct replica_reader *reader)
{
    share_leader_changed(container_of(reader, struct share_leader, seeker));
}

static void pause_ended(struct watch *watch)
{
    share_leader_changed(container_of(watch, struct share_leader, pause));
}

void share_leader_pause(struct share_leader *leader, struct partition *partition)
{
    assert(leader->state != SHARE_LEADER_CLOSED);
    if (!list_contains(&leader->pause.link)) {
        leader->pause.wake = pause_ended;
        replica_watch(partition, replica_mark(partition, true), &leader->pause);
    }
}

static void seek(struct share_leader *leader, struct partition *partition)
{
    assert(leader->state == SHARE_LEADER_SEEKING);
    struct view reset = text_of(leader, GROUP_CONFIG_SHARE_AUTO_OFFSET_RESET);
    struct log_time_offset found = {.offset = -1};
    int64_t duration_ms;
    if (view_is(reset, "earliest")) {
        found.offset = partition_start_offset(partition);
    } else if (config_by_duration_parse(reset, &duration_ms)) {
        int64_t now_ms = clock_wall_ms();
        int64_t time_ms = duration_ms < now_ms ? now_ms - duration_ms : 0;
        leader->seeker.wake = seeker_woken;
        enum read_outcome outcome = replica_find_time(&leader->seeker, partition, time_ms, &found);
        if (outcome == READ_FAILED) {
            close_leader(leader, leader->seeker.error);
        }
        if (outcome != READ_OK) {
            return;
        }
    }
    leader->state = SHARE_LEADER_ACTIVE;
    int64_t end = replica_synced_end(partition, READ_UNCOMMITTED);
    share_partition_start(&leader->machine,
                          found.offset >= 0 && found.offset < end ? found.offset : end);
}

int64_t share_leader_end(const struct share_leader *leader, const struct partition *partition)
{
    return replica_synced_end(partition, leader->isolation);
}

/* Java's consumer fetches from all brokers at once, so a record that crashes it would use up the
 * last deliveries of other brokers' records. The brokers therefore take turns by the clock. The
 * pause after a turn outlasts a fetch with the default wait, and its odd length keeps a client that
 * visits the brokers one by one from always missing a turn. */
static void await_turn(struct share_leader *leader)
{
    enum { TURN_MS = 500, PAUSE_MS = 630, MAX_TURNS = 9 };
    const struct cluster_image *cluster = leader->cluster;
    const struct cluster_broker *self = cluster_image_find(cluster, leader->shard->broker->node_id);
    if (self == NULL || cluster->broker_count == 1) {
        return;
    }
    int64_t cycle_ms = min_i64(cluster->broker_count, MAX_TURNS) * (TURN_MS + PAUSE_MS);
    int64_t start_ms = (self - cluster->brokers) % MAX_TURNS * (TURN_MS + PAUSE_MS);
    int64_t elapsed_ms = (clock_wall_ms() + cycle_ms - start_ms) % cycle_ms;
    if (elapsed_ms >= TURN_MS) {
        share_partition_postpone_suspects(&leader->machine,
                                          (int64_t)clock_monotonic_ms() + cycle_ms - elapsed_ms);
        share_leader_changed(leader);
    }
}

int64_t share_leader_next(struct share_leader *leader, const struct partition *partition,
                          int32_t max_records, int64_t *below)
{
    assert(leader->state == SHARE_LEADER_ACTIVE);
    struct share_partition *machine = &leader->machine;
    int64_t log_start = partition_start_offset(partition);
    if (share_partition_start_offset(machine) < log_start) {
        uint64_t version = machine->version;
        share_partition_truncate(machine, log_start);
        if (machine->version != version) {
            share_leader_changed(leader);
        }
    }
    if (machine->suspect_count > 0) {
        await_turn(leader);
    }
    if (machine->window != NULL) {
        bool is_tight = client_memory_is_tight(leader->shard, CLIENT_SESSIONS);
        machine->settings.look_ahead = is_tight ? TIGHT_LOOK_AHEAD : LOOK_AHEAD;
    }
    int64_t end = share_leader_end(leader, partition);
    int64_t first = share_partition_next(machine, max_records, below);
    if (first < 0 || first >= end || list_contains(&leader->pause.link) ||
        leader->has_invalid_filter) {
        return -1;
    }
    if (share_handover_has_begun(leader, partition)) {
        if (!leader->is_handing_over) {
            share_leader_changed(leader);
        }
        return -1;
    }
    *below = *below < end ? *below : end;
    return first;
}

static bool is_in_use(const struct share_leader *leader)
{
    const struct share_partition *machine = &leader->machine;
    return machine->locked_count > 0 || machine->archiving_count > 0 ||
           machine->version > machine->durable_version || !list_is_empty(&leader->watchers) ||
           !list_is_empty(&leader->checkers);
}

static void timer_due(struct shard_timer *timer)
{
    share_leader_changed(container_of(timer, struct share_leader, timer));
}

/* A timer that is set for an earlier time stays, which saves most updates. */
static void set_timer(struct share_leader *leader, uint64_t now_ms, uint64_t handover_ms)
{
    uint64_t due_ms = min_u64(leader->used_ms + IDLE_MS, handover_ms);
    if (leader->state == SHARE_LEADER_ACTIVE && (uint64_t)leader->machine.deadline_ms < due_ms) {
        due_ms = (uint64_t)leader->machine.deadline_ms;
    }
    if (!list_is_empty(&leader->checkers) && leader->required_ms + SLOW_COORDINATOR_MS < due_ms) {
        due_ms = leader->required_ms + SLOW_COORDINATOR_MS;
    }
    if (!leader->timer.set || due_ms < leader->timer_ms) {
        leader->timer_ms = due_ms;
        shard_timer_set(leader->shard, &leader->timer, due_ms > now_ms ? due_ms - now_ms : 0);
    }
}

static void notify(struct share_leader *leader, struct partition *partition, uint64_t now_ms)
{
    bool is_confirmed = leader->state == SHARE_LEADER_ACTIVE && !is_unconfirmed(leader);
    int64_t below;
    if (is_confirmed && !list_is_empty(&leader->watchers) &&
        share_leader_next(leader, partition, 1, &below) >= 0) {
        wake_all(&leader->watchers, KAFKA_NONE);
    }
    struct list_link *link;
    while ((link = list_first(&leader->writers)) != NULL) {
        struct share_waiter *waiter = container_of(link, struct share_waiter, link);
        if (waiter->version > leader->machine.durable_version) {
            break;
        }
        list_remove(link);
        waiter->wake(waiter, KAFKA_NONE);
    }
    if (is_confirmed || now_ms >= leader->required_ms + SLOW_COORDINATOR_MS) {
        wake_all(&leader->checkers, KAFKA_NONE);
    }
}

/* With the first chunk of its arena, and the runs of a few consumers. */
static size_t leader_bytes(size_t key_bytes)
{
    return sizeof(struct share_leader) + key_bytes + 1024;
}

static void run_closed(struct share_leader *leader)
{
    assert(leader->dead_letters == NULL && !leader->timer.set);
    share_handover_release(leader);
    wake_all(&leader->writers,
             leader->error != KAFKA_NONE ? leader->error : (int16_t)KAFKA_NOT_LEADER_OR_FOLLOWER);
    wake_all(&leader->checkers, leader->error);
    wake_all(&leader->watchers, leader->error);
    if (!leader->is_calling && !list_contains(&leader->task.link)) {
        share_partition_free(&leader->machine);
        count_window(leader);
        cluster_image_unref(leader->cluster);
        arena_free(&leader->arena);
        client_memory_add(leader->shard, CLIENT_SESSIONS,
                          -(int64_t)leader_bytes(sizeof(struct key_prefix) + leader->group.length));
        problem_clear(PROBLEM_QUEUE_INVALID_FILTER, leader);
        free(leader);
    }
}

static void run(struct shard_task *task)
{
    struct share_leader *leader = container_of(task, struct share_leader, task);
    if (leader->state == SHARE_LEADER_CLOSED) {
        run_closed(leader);
        return;
    }
    struct partition *partition = share_leader_partition(leader);
    uint64_t now_ms = clock_monotonic_ms();
    leader->used_ms = is_in_use(leader) ? now_ms : leader->used_ms;
    if (partition == NULL || now_ms >= leader->used_ms + IDLE_MS) {
        close_leader(leader, KAFKA_NONE);
        return;
    }
    if (!list_contains(&leader->watch.link)) {
        partition_watch(partition, &leader->watch);
    }
    update_settings(leader);
    if (leader->state == SHARE_LEADER_SEEKING && !replica_reader_is_pending(&leader->seeker)) {
        seek(leader, partition);
    }
    if (leader->state == SHARE_LEADER_CLOSED) {
        return;
    }
    if (leader->state == SHARE_LEADER_ACTIVE && leader->machine.deadline_ms <= (int64_t)now_ms) {
        share_partition_expire(&leader->machine, (int64_t)now_ms);
    }
    uint64_t handover_ms = share_handover_run(leader, partition, now_ms);
    leader->is_handing_over = handover_ms != UINT64_MAX;
    if (share_leader_partition(leader) == NULL) {
        close_leader(leader, KAFKA_NONE);
        return;
    }
    if (!leader->is_calling) {
        call_if_needed(leader);
    }
    if (leader->machine.archiving_count > 0 && leader->dead_letters == NULL) {
        dead_letters_write(leader);
    }
    set_timer(leader, now_ms, handover_ms);
    notify(leader, partition, now_ms);
}

/* ---- Requests ------------------------------------------------------------------------------- */

static void partition_changed(struct watch *watch)
{
    share_leader_changed(container_of(watch, struct share_leader, watch));
}

static struct share_leader *new_leader(struct shard *shard, struct view key,
                                       const struct partition *partition)
{
    assert(key.length >= sizeof(struct key_prefix));
    struct share_leader *leader = memory_new_zero(1, sizeof *leader + key.length);
    size_t prefix = sizeof(struct key_prefix);
    memcpy(leader->key, key.data, key.length);
    leader->shard = shard;
    leader->group = (struct view){leader->key + prefix, key.length - prefix};
    const struct partition_place place = partition_place(partition);
    leader->topic_id = place.topic->id;
    leader->partition = place.number;
    leader->partition_group = place.group_id;
    leader->leader_epoch = partition_epoch(partition);
    leader->machine.counters = &shard->share->counters;
    leader->watch.wake = partition_changed;
    leader->task.run = run;
    leader->timer.run = timer_due;
    list_init(&leader->watchers);
    list_init(&leader->checkers);
    list_init(&leader->writers);
    arena_init(&leader->arena, SIZE_MAX / 2);
    HASH_ADD_KEYPTR(hh, shard->share->leaders, leader->key, key.length, leader);
    require_call(leader);
    return leader;
}

struct share_leader *share_leader_find(struct shard *shard, struct view group,
                                       struct partition *partition, bool create)
{
    assert(partition_error(partition) == KAFKA_NONE);
    const struct partition_place place = partition_place(partition);
    const struct key_prefix prefix = {place.topic->id, place.number};
    struct buffer *key = &shard->share->key;
    struct share_leader *leader;
    key->length = 0;
    buffer_append(key, &prefix, sizeof prefix);
    buffer_append(key, group.data, group.length);
    HASH_FIND(hh, shard->share->leaders, key->data, key->length, leader);
    if (leader != NULL && leader->leader_epoch != partition_epoch(partition)) {
        close_leader(leader, KAFKA_NONE);
        leader = NULL;
    }
    const struct client_demand demand = {CLIENT_SESSIONS, leader_bytes(key->length)};
    if (leader == NULL && create && !shard->share->is_stopped &&
        client_memory_admit(shard, &demand)) {
        client_memory_add(shard, CLIENT_SESSIONS, (int64_t)demand.bytes);
        leader = new_leader(shard, buffer_view(key), partition);
    }
    if (leader != NULL) {
        leader->used_ms = clock_monotonic_ms();
        update_settings(leader);
    }
    return leader;
}

bool share_leader_is_current(struct share_leader *leader, bool is_new_member)
{
    bool is_old = clock_monotonic_ms() >= leader->confirmed_ms + CHECK_INTERVAL_MS;
    if (is_new_member || (is_old && !is_unconfirmed(leader))) {
        require_call(leader);
    }
    return leader->state == SHARE_LEADER_ACTIVE && !is_unconfirmed(leader);
}

bool share_leader_await_current(struct share_leader *leader, struct share_waiter *waiter)
{
    assert(leader->state != SHARE_LEADER_CLOSED && is_unconfirmed(leader));
    if (clock_monotonic_ms() >= leader->required_ms + SLOW_COORDINATOR_MS) {
        return false;
    }
    list_push_back(&leader->checkers, &waiter->link);
    share_leader_changed(leader);
    return true;
}

bool share_leader_await_durable(struct share_leader *leader, struct share_waiter *waiter)
{
    assert(leader->state == SHARE_LEADER_ACTIVE);
    waiter->version = leader->machine.version;
    if (waiter->version == leader->machine.durable_version) {
        return false;
    }
    list_push_back(&leader->writers, &waiter->link);
    return true;
}

void share_leader_watch(struct share_leader *leader, struct share_waiter *waiter)
{
    assert(leader->state != SHARE_LEADER_CLOSED);
    list_push_back(&leader->watchers, &waiter->link);
}

struct release {
    struct mail mail;
    uint64_t holder;
};

static void release_here(struct shard *shard, struct mail *mail)
{
    struct release *release = container_of(mail, struct release, mail);
    struct share_leader *leader = shard->share->leaders;
    for (; leader != NULL; leader = leader->hh.next) {
        uint64_t version = leader->machine.version;
        /* In a handover, a client may close its session only because this broker stops. */
        if (leader->machine.locked_count > 0 && !leader->is_handing_over) {
            update_settings(leader);
            share_partition_release(&leader->machine, release->holder);
        }
        if (leader->machine.version != version) {
            share_leader_changed(leader);
        }
    }
    free(release);
}

void share_leaders_release(struct shard *here, uint64_t holder)
{
    assert(holder != 0);
    for (int i = 0; i < here->broker->shard_count && !here->share->is_stopped; i++) {
        struct release *release = memory_new_zero(1, sizeof *release);
        release->mail.run = release_here;
        release->holder = holder;
        shard_post(&here->broker->shards[i], &release->mail);
    }
}

void share_leader_reload(struct shard *shard, struct view group, struct uuid topic_id,
                         int32_t partition)
{
    for (struct share_leader *at = shard->share->leaders; at != NULL; at = at->hh.next) {
        if (at->partition == partition && uuid_equal(at->topic_id, topic_id) &&
            view_equal(at->group, group)) {
            close_leader(at, KAFKA_NONE);
            return;
        }
    }
}

void share_leaders_close(struct shard *shard)
{
    assert(shard->share->is_stopped);
    while (shard->share->leaders != NULL) {
        close_leader(shard->share->leaders, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
}
