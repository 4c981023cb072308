/* The machine's entry points: each is one event. Happy path: replay, loaded, then requests, ticks
 * and the fate of batches in any order. Time never runs backwards inside; an event with an older
 * time is taken as happening now. Calling back from the host, or out of turn, is a bug and
 * asserted. */
#include "broker/coordinator/group/coordinator.h"

#include <assert.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "broker/coordinator/group/added_partitions.h"
#include "broker/coordinator/group/machine.h"
#include "broker/coordinator/group/modern/modern.h"
#include "broker/coordinator/group/records.h"
#include "broker/coordinator/group/seek.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"

void coordinator_config_init(struct coordinator_config *config)
{
    *config = (struct coordinator_config){
        .min_session_timeout_ms = 6000,
        .max_session_timeout_ms = 1800000,
        .initial_rebalance_delay_ms = 3000,
        .group_max_size = INT32_MAX,
        .offset_metadata_max_bytes = 4096,
        .offsets_retention_ms = 10080LL * 60 * 1000,
        .offsets_retention_check_interval_ms = 600000,
    };
}

struct coordinator *coordinator_new(const struct coordinator_config *config,
                                    const struct coordinator_host *host)
{
    assert(host->append != NULL && host->answer != NULL);
    assert(host->find_topic != NULL && host->new_uuid != NULL);
    struct coordinator *coordinator = memory_new_zero(1, sizeof(*coordinator));
    coordinator->host = *host;
    list_init(&coordinator->batches);
    list_init(&coordinator->running);
    list_init(&coordinator->idle);
    list_init(&coordinator->gaps.dirty);
    coordinator->modern = modern_groups_new(coordinator);
    coordinator_configure(coordinator, config);
    return coordinator;
}

void coordinator_free(struct coordinator *coordinator)
{
    if (coordinator == NULL) {
        return;
    }
    assert(!coordinator->active && coordinator->groups == NULL);
    modern_groups_free(coordinator->modern);
    offset_store_free(&coordinator->store);
    gaps_free_accounts(&coordinator->gaps);
    coordinator_timers_free(&coordinator->timers);
    free(coordinator);
}

void coordinator_configure(struct coordinator *coordinator, const struct coordinator_config *config)
{
    assert(config->group_max_size > 0 && config->offset_metadata_max_bytes >= 0);
    assert(config->offsets_retention_check_interval_ms > 0);
    coordinator->config = *config;
    if (config->offsets_retention_check_interval_ms > INT64_MAX / 2) {
        coordinator->config.offsets_retention_check_interval_ms = INT64_MAX / 2; /* added to now */
    }
}

/* Every event starts here. */
static void begin(struct coordinator *coordinator, int64_t now_ms)
{
    assert(!coordinator->in_host);
    if (now_ms > coordinator->now_ms) {
        coordinator->now_ms = now_ms;
    }
}

/* The type of a key, or the version of a value. */
static int prefix_of(struct view bytes)
{
    return bytes.length >= 2 ? (int16_t)load_be16(bytes.data) : -1;
}

/* Logs the first record of a load that this build cannot read. */
static void check_readable(struct coordinator *coordinator, struct view key, struct view value)
{
    struct coordinator_key name = coordinator_read_key(key);
    if (name.kind == COORDINATOR_KEY_OTHER) {
        if (!coordinator->has_unknown_records) {
            log_warn("coordinator", "A partition of __consumer_offsets has records of unknown type "
                     "%d, probably from a newer version. They are skipped but kept.",
                     prefix_of(key));
        }
        coordinator->has_unknown_records = true;
    } else if (!coordinator->is_unavailable && !coordinator_value_is_readable(name.kind, value)) {
        log_error("coordinator", "Cannot read %s of consumer group %.*s in __consumer_offsets: it "
                  "has value version %d. The consumer groups of that partition are unavailable; "
                  "run the newer version that wrote it.",
                  name.kind == COORDINATOR_KEY_OFFSET ? "a committed offset" : "the metadata",
                  VIEW_PRINT(name.group), prefix_of(value));
        coordinator->has_unknown_records = true;
        coordinator->is_unavailable = true;
    }
}

void coordinator_replay(struct coordinator *coordinator, struct view key, struct view value)
{
    assert(!coordinator->active);
    if (gaps_replay(coordinator, key, value)) {
        return;
    }
    enum modern_replay result = modern_replay(coordinator->modern, key, value);
    if (result == REPLAY_FOREIGN) {
        check_readable(coordinator, key, value);
        offset_store_apply(&coordinator->store, key, value);
    } else if (result == REPLAY_UNREADABLE && !coordinator->is_unavailable) {
        log_error("coordinator", "Cannot read a record of type %d in __consumer_offsets: it has "
                  "value version %d. The groups of that partition are unavailable; run the newer "
                  "version that wrote it.", prefix_of(key), prefix_of(value));
        coordinator->is_unavailable = true;
    }
}

void coordinator_replay_transactional(struct coordinator *coordinator, int64_t producer_id,
                                      struct view key, struct view value)
{
    assert(!coordinator->active && producer_id >= 0);
    check_readable(coordinator, key, value);
    offset_store_apply_open(&coordinator->store, producer_id, key, value);
}

/* A simple group comes with the offsets a marker brought in, or goes with those it took away. */
static void settle_group(void *owner, struct view id)
{
    struct coordinator *coordinator = owner;
    struct consumer_group *group = coordinator_group_revive(coordinator, id);
    if (group != NULL) {
        coordinator_group_drop_if_void(coordinator, group);
    }
}

void coordinator_replay_marker(void *self, int64_t producer_id, bool commit)
{
    struct coordinator *coordinator = self;
    assert(!coordinator->in_host);
    offset_store_end_transaction(&coordinator->store, producer_id, commit,
                                 coordinator->active ? settle_group : NULL, coordinator);
    if (coordinator->rewind.awaits_marker) {
        rewind_start(coordinator, false);
    }
}

void coordinator_loaded(void *self, int64_t now_ms)
{
    struct coordinator *coordinator = self;
    assert(!coordinator->active && coordinator->groups == NULL);
    coordinator->now_ms = now_ms;
    coordinator->active = true;
    coordinator->store.moved = coordinator->host.offset_moved;
    coordinator->store.owner = coordinator->host.owner;
    if (coordinator->is_unavailable) {
        return; /* no live group and no timer, so nothing is written */
    }
    modern_loaded(coordinator->modern);
    const struct stored_group *stored;
    for (stored = coordinator->store.groups; stored != NULL; stored = stored->hh.next) {
        coordinator_group_load(coordinator, stored);
    }
    coordinator_timer_start(&coordinator->timers, &coordinator->retention.check, TIMER_RETENTION,
                            now_ms + coordinator->config.offsets_retention_check_interval_ms);
    retention_check_metadata(coordinator);
}

static void refuse_group(struct coordinator *coordinator, struct consumer_group *group)
{
    for (struct consumer_member *member = consumer_group_first(group); member != NULL;
         member = consumer_group_next(group, member)) {
        coordinator_fail_join(coordinator, member, member->id, KAFKA_NOT_COORDINATOR);
        coordinator_finish_sync(coordinator, member, KAFKA_NOT_COORDINATOR);
    }
}

void coordinator_resign(struct coordinator *coordinator)
{
    assert(!coordinator->in_host);
    if (!coordinator->active) {
        return;
    }
    for (struct list_link *link = list_pop_front(&coordinator->batches); link != NULL;
         link = list_pop_front(&coordinator->batches)) {
        struct batch *batch = container_of(link, struct batch, link);
        coordinator_refuse_batch(coordinator, batch);
        coordinator_batch_free(batch);
    }
    modern_resign(coordinator->modern);
    while (coordinator->groups != NULL) {
        refuse_group(coordinator, coordinator->groups);
        coordinator_group_drop(coordinator, coordinator->groups);
    }
    retention_stop(coordinator);
    coordinator_timer_stop(&coordinator->timers, &coordinator->rewind.timer);
    coordinator->rewind = (struct rewind){0};
    assert(coordinator->timers.count == 0);
    coordinator->active = false;
}

bool coordinator_is_active(const struct coordinator *coordinator)
{
    return coordinator->active;
}

typedef void request_handler(const struct request_context *request, const void *message);

static request_handler *handler_of(enum api_key api)
{
    switch (api) {
    case API_JOIN_GROUP:
        return coordinator_handle_join;
    case API_SYNC_GROUP:
        return coordinator_handle_sync;
    case API_HEARTBEAT:
        return coordinator_handle_heartbeat;
    case API_LEAVE_GROUP:
        return coordinator_handle_leave;
    case API_OFFSET_COMMIT:
        return coordinator_handle_commit;
    case API_TXN_OFFSET_COMMIT:
        return coordinator_handle_txn_commit;
    case API_OFFSET_FETCH:
        return coordinator_handle_fetch;
    case API_OFFSET_DELETE:
        return coordinator_handle_delete_offsets;
    case API_LIST_GROUPS:
        return coordinator_handle_list;
    case API_DESCRIBE_GROUPS:
        return coordinator_handle_describe;
    case API_DESCRIBE_REBALANCE:
        return coordinator_handle_describe_rebalance;
    case API_DESCRIBE_GAPS:
        return gaps_handle_describe;
    case API_SEEK_GROUP:
        return coordinator_handle_seek;
    case API_PEER_REWIND:
        return coordinator_handle_rewind;
    case API_DELETE_GROUPS:
        return coordinator_handle_delete_groups;
    default:
        return NULL;
    }
}

bool coordinator_serves(enum api_key api)
{
    return handler_of(api) != NULL || modern_serves(api);
}

void coordinator_handle_classic(const struct request_context *request, const void *message)
{
    request_handler *handler = handler_of(request->api);
    assert(handler != NULL);
    handler(request, message);
}

static void reject_unavailable(struct coordinator *coordinator,
                               const struct coordinator_context *context, enum api_key api,
                               const void *request)
{
    assert(coordinator->groups == NULL && list_is_empty(&coordinator->batches));
    void *response = arena_take(context->arena, 1, api_find(api)->response->body->size_bytes);
    assert(response != NULL);
    coordinator_refuse(api, context->version, request, KAFKA_COORDINATOR_NOT_AVAILABLE,
                       context->arena, response);
    coordinator_answer(coordinator, context->token, api, response);
}

void coordinator_request(struct coordinator *coordinator, const struct coordinator_context *context,
                         enum api_key api, const void *request)
{
    assert(coordinator->active && coordinator_serves(api));
    assert(context->arena != NULL && request != NULL);
    begin(coordinator, context->now_ms);
    if (coordinator->is_unavailable) {
        reject_unavailable(coordinator, context, api, request);
        return;
    }
    struct request_context in_work = {coordinator, context, api};
    if (!modern_request(&in_work, request)) {
        coordinator_handle_classic(&in_work, request);
    }
}

/* Takes the batch out of the queue; commits come in order, failures in any. */
static struct batch *take_batch(struct coordinator *coordinator, uint64_t batch_id)
{
    for (struct list_link *link = list_first(&coordinator->batches); link != NULL;
         link = list_next(&coordinator->batches, link)) {
        struct batch *batch = container_of(link, struct batch, link);
        if (batch->id == batch_id) {
            list_remove(link);
            return batch;
        }
    }
    return NULL;
}

void coordinator_committed(void *self, uint64_t batch_id, int64_t now_ms)
{
    struct coordinator *coordinator = self;
    assert(coordinator->active);
    begin(coordinator, now_ms);
    struct list_link *first = list_first(&coordinator->batches);
    assert(first != NULL && container_of(first, struct batch, link)->id == batch_id);
    list_remove(first);
    struct batch *batch = container_of(first, struct batch, link);
    coordinator_batch_committed(coordinator, batch);
    coordinator_batch_free(batch);
}

void coordinator_failed(void *self, uint64_t batch_id, enum kafka_error error,
                        int64_t now_ms)
{
    struct coordinator *coordinator = self;
    assert(coordinator->active && error != KAFKA_NONE);
    begin(coordinator, now_ms);
    struct batch *batch = take_batch(coordinator, batch_id);
    assert(batch != NULL);
    coordinator_batch_failed(coordinator, batch, error);
    coordinator_batch_free(batch);
}

void coordinator_topic_deleted(struct coordinator *coordinator, struct view name, struct uuid id,
                               int64_t now_ms)
{
    begin(coordinator, now_ms);
    if (coordinator->active && !coordinator->is_unavailable) {
        retention_add_deleted(coordinator, name, id);
        gaps_delete_unused(coordinator, &id);
    }
}

void coordinator_topic_grown(struct coordinator *coordinator, const struct coordinator_topic *topic,
                             int32_t old_count, int64_t now_ms)
{
    begin(coordinator, now_ms);
    if (coordinator->active && !coordinator->is_unavailable) {
        added_partitions_store(coordinator, topic, old_count);
    }
}

void coordinator_check_offsets(struct coordinator *coordinator, int64_t now_ms)
{
    assert(coordinator->active);
    begin(coordinator, now_ms);
    if (!coordinator->is_unavailable) {
        retention_check(coordinator);
    }
}

void coordinator_tails_changed(void *self, int64_t now_ms)
{
    struct coordinator *coordinator = self;
    assert(coordinator->active);
    begin(coordinator, now_ms);
    if (!coordinator->is_unavailable) {
        rewind_start(coordinator, true);
    }
}

static void fire(struct coordinator *coordinator, struct coordinator_timer *timer)
{
    switch ((enum group_timer_kind)timer->kind) {
    case TIMER_MEMBER_SESSION:
        coordinator_session_expired(coordinator,
                                    container_of(timer, struct consumer_member, session));
        break;
    case TIMER_PENDING_MEMBER:
        coordinator_pending_expired(coordinator,
                                    container_of(timer, struct pending_member, session));
        break;
    case TIMER_INITIAL_DELAY:
        coordinator_initial_delay_over(coordinator,
                                       container_of(timer, struct consumer_group, join));
        break;
    case TIMER_REBALANCE:
        coordinator_rebalance_timed_out(coordinator,
                                        container_of(timer, struct consumer_group, join));
        break;
    case TIMER_SYNC:
        coordinator_sync_timed_out(coordinator, container_of(timer, struct consumer_group, sync));
        break;
    case TIMER_REWIND:
        rewind_step(coordinator);
        break;
    case TIMER_RETENTION:
        if (timer == &coordinator->retention.check) {
            retention_check(coordinator);
        } else if (timer == &coordinator->retention.metadata) {
            retention_await_metadata(coordinator);
        } else {
            retention_step(coordinator);
        }
        break;
    }
}

void coordinator_tick(void *self, int64_t now_ms)
{
    struct coordinator *coordinator = self;
    begin(coordinator, now_ms);
    modern_tick(coordinator->modern);
    uint64_t sequence = coordinator->timers.sequence;
    for (;;) {
        struct coordinator_timer *timer =
            coordinator_timers_pop(&coordinator->timers, coordinator->now_ms, sequence);
        if (timer == NULL) {
            return;
        }
        fire(coordinator, timer);
    }
}

void coordinator_clock_set(void *self, int64_t by_ms)
{
    struct coordinator *coordinator = self;
    assert(!coordinator->in_host);
    coordinator->now_ms += by_ms;
    coordinator_timers_move(&coordinator->timers, by_ms);
    modern_clock_set(coordinator->modern, by_ms);
}

int64_t coordinator_next_deadline_ms(const void *self)
{
    const struct coordinator *coordinator = self;
    int64_t classic_ms = coordinator_timers_next_ms(&coordinator->timers);
    int64_t modern_ms = modern_next_deadline_ms(coordinator->modern);
    return classic_ms < modern_ms ? classic_ms : modern_ms;
}
