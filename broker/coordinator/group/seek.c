/* The fence uses fields that mean nothing in the records of an empty group, so every release reads
 * them: a classic group's leader, as seek-fence-ms:N, and a consumer group's assignment time. */
#include "broker/coordinator/group/seek.h"

#include <stdio.h>

#include "base/log.h"
#include "broker/config/value.h"
#include "broker/coordinator/group/added_partitions.h"
#include "broker/coordinator/group/modern/group.h"
#include "broker/coordinator/group/subscriptions.h"
#include "messages/join_group.h"
#include "messages/steering.h"
#include "protocol/records.h"

#define FENCE_PREFIX "seek-fence-ms:"
#define REASON "an administrator moved its offsets"
#define REWIND_REASON "a log may have lost its tail"
#define STREAMS_PROTOCOL "stream"

enum {
    RECORD_BYTES = COORDINATOR_RECORD_OVERHEAD_BYTES + 96, /* at most, besides the names */
    MEMBER_RECORDS = 3,
    GROUP_RECORDS = 2,
};

static bool reject(struct seek_group_response *response, enum kafka_error error, const char *why)
{
    response->error_code = (int16_t)error;
    response->error_message = view_text(why);
    return false;
}

static void reject_type(struct seek_group_response *response)
{
    reject(response, KAFKA_NON_EMPTY_GROUP,
           "Share groups, Kafka Streams and Connect workers cannot be moved while they run. Stop "
           "the members first.");
}

static bool has_pending_transaction(const struct coordinator *coordinator, struct view group)
{
    for (struct list_link *link = list_first(&coordinator->batches); link != NULL;
         link = list_next(&coordinator->batches, link)) {
        const struct batch *batch = container_of(link, struct batch, link);
        if (batch->producer_id >= 0 && view_equal(batch->group, group)) {
            return true;
        }
    }
    return offset_store_has_open(&coordinator->store, group);
}

static bool fits(const struct coordinator_host *host, const struct seek_group_request *seek,
                 size_t other_bytes)
{
    size_t each = RECORD_BYTES + seek->group_id.length;
    size_t bytes = BATCH_HEADER_BYTES + GROUP_RECORDS * each + other_bytes;
    for (int32_t t = 0; t < seek->topics_count; t++) {
        bytes += (size_t)seek->topics[t].partitions_count * (each + seek->topics[t].name.length);
    }
    return bytes <= (host->max_batch_bytes != NULL ? host->max_batch_bytes(host->owner)
                                                   : COORDINATOR_BATCH_MOST_BYTES);
}

static bool put_topic(const struct request_context *request,
                      const struct seek_group_request_topic *wanted, struct batch *batch,
                      struct seek_group_response *response)
{
    struct coordinator *coordinator = request->coordinator;
    struct coordinator_topic topic = {0};
    coordinator->in_host = true;
    enum kafka_error error =
        coordinator->host.find_topic(coordinator->host.owner, request->context->token, request->api,
                                     wanted->name, (struct uuid){0}, &topic);
    coordinator->in_host = false;
    if (error != KAFKA_NONE) {
        return reject(response, error, NULL);
    }
    batch->origin = topic.origin.data != NULL ? topic.origin : batch->origin;
    for (int32_t i = 0; i < wanted->partitions_count; i++) {
        int32_t index = wanted->partitions[i].partition_index;
        struct coordinator_offset offset = {.offset = wanted->partitions[i].offset,
                                            .commit_timestamp_ms = coordinator->now_ms,
                                            .expire_timestamp_ms = -1,
                                            .leader_epoch = -1,
                                            .topic_id = topic.id,
                                            .metadata = VIEW_EMPTY};
        if (index < 0 || index >= topic.partition_count) {
            return reject(response, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, NULL);
        }
        if (offset.offset < 0) {
            return reject(response, KAFKA_INVALID_REQUEST, "An offset is negative.");
        }
        offset.first_partition_count = added_partitions_first_count(
            coordinator, offset_store_group(&coordinator->store, batch->group), &topic);
        rewind_check_commit(coordinator, batch->group, topic.name, index, &offset);
        coordinator_batch_put_offset(batch, batch->group, topic.name, index, &offset);
    }
    return true;
}

/* The records of the offsets, or null after an error. Nothing has changed yet. */
static struct batch *prepare(const struct request_context *request,
                             const struct seek_group_request *seek, size_t other_bytes,
                             struct seek_group_response *response)
{
    if (seek->topics_count > 0 && has_pending_transaction(request->coordinator, seek->group_id)) {
        reject(response, KAFKA_UNSTABLE_OFFSET_COMMIT,
               "An open transaction has offsets of the group. Try again when it has ended.");
        return NULL;
    }
    if (!fits(&request->coordinator->host, seek, other_bytes)) {
        reject(response, KAFKA_INVALID_COMMIT_OFFSET_SIZE,
               "The change does not fit one batch. Move fewer topics at a time.");
        return NULL;
    }
    struct batch *batch = coordinator_batch_new(BATCH_EMPTY_GROUP, seek->group_id);
    bool is_valid = true;
    for (int32_t t = 0; t < seek->topics_count && is_valid; t++) {
        is_valid = put_topic(request, &seek->topics[t], batch, response);
    }
    if (is_valid && batch->count == 0) {
        is_valid = reject(response, KAFKA_INVALID_REQUEST, "The request has no offsets.");
    }
    if (!is_valid) {
        coordinator_batch_free(batch);
        return NULL;
    }
    log_event(LOG_EVENT_REBALANCE, "coordinator",
              "Moving %zu offsets of consumer group %.*s, and removing its members.", batch->count,
              VIEW_PRINT(seek->group_id));
    return batch;
}

/* ---- Classic groups ------------------------------------------------------------------------- */

static bool has_only_consumers(const struct consumer_group *group)
{
    const struct consumer_member *member = consumer_group_first(group);
    for (size_t i = 0; member != NULL && i < member->protocol_count; i++) {
        if (view_is(member->protocols[i].name, STREAMS_PROTOCOL)) {
            return false;
        }
    }
    return member == NULL || consumer_group_is_consumer(group);
}

static void set_fence(struct consumer_group *group, int32_t duration_ms)
{
    group->seek_fence_ms = duration_ms;
    group->last_seek =
        (struct last_seek){group->generation, duration_ms, group->state_timestamp_ms};
}

static void empty_group(struct coordinator *coordinator, struct consumer_group *group,
                        const char *reason)
{
    int32_t fence_ms = group->seek_fence_ms; /* members of an earlier seek may still be out */
    coordinator_stop_sync(coordinator, group);
    coordinator_timer_stop(&coordinator->timers, &group->join);
    while (group->member_count > 0) {
        struct consumer_member *member = consumer_group_first(group);
        fence_ms = member->session_timeout_ms > fence_ms ? member->session_timeout_ms : fence_ms;
        coordinator_remove_member(coordinator, member);
    }
    while (group->pending != NULL) {
        coordinator_remove_pending(coordinator, group->pending);
    }
    if (group->state != GROUP_PREPARING_REBALANCE) {
        consumer_group_transition(group, GROUP_PREPARING_REBALANCE, coordinator->now_ms);
    }
    consumer_group_next_generation(group, coordinator->now_ms);
    set_fence(group, fence_ms);
    last_rebalance_set(&group->last_rebalance, coordinator->now_ms, VIEW_NULL, reason);
}

static void put_group(struct batch *batch, const struct consumer_group *group)
{
    char fence[sizeof FENCE_PREFIX "-2147483648"];
    snprintf(fence, sizeof fence, FENCE_PREFIX "%d", group->seek_fence_ms);
    const struct group_metadata_value value = {
        .protocol_type = group->protocol_type.data != NULL ? group->protocol_type : VIEW_EMPTY,
        .generation = group->generation,
        .leader = view_text(fence),
        .current_state_timestamp = group->state_timestamp_ms};
    coordinator_batch_put_group(batch, group->id, &value);
}

void seek_load_fence(struct consumer_group *group, const struct group_metadata_value *value)
{
    const struct view prefix = VIEW_LITERAL(FENCE_PREFIX);
    struct view leader = value->leader;
    int64_t ms;
    bool has_fence =
        value->members_count == 0 && view_starts_with(leader, prefix) &&
        config_number_parse(view_slice(leader, prefix.length, leader.length - prefix.length), &ms);
    if (has_fence && ms > 0 && ms <= INT32_MAX) {
        set_fence(group, (int32_t)ms);
    }
}

void coordinator_handle_seek(const struct request_context *request, const void *message)
{
    const struct seek_group_request *seek = message;
    struct coordinator *coordinator = request->coordinator;
    struct consumer_group *group = coordinator_group(coordinator, seek->group_id);
    struct seek_group_response *response = arena_take(request->context->arena, 1, sizeof *response);
    struct seek_group_response rejection = {0};
    struct batch *batch = NULL;
    if (response == NULL) {
        reject(&rejection, KAFKA_UNKNOWN_SERVER_ERROR, NULL);
    } else if (group == NULL) {
        reject(&rejection, KAFKA_GROUP_ID_NOT_FOUND, NULL);
    } else if (!has_only_consumers(group)) {
        reject_type(&rejection);
    } else {
        batch = prepare(request, seek, group->protocol_type.length, &rejection);
    }
    if (batch == NULL) {
        coordinator_answer(coordinator, request->context->token, request->api, &rejection);
        return;
    }
    empty_group(coordinator, group, REASON);
    put_group(batch, group);
    coordinator_answer_with(request, coordinator_emit(coordinator, batch), response);
}

/* ---- Consumer groups (KIP-848) -------------------------------------------------------------- */

/* The size of the pending changes, once all members are removed. */
static size_t removal_bytes(const struct modern_group *group)
{
    size_t each = RECORD_BYTES + group->id.length;
    size_t bytes = group->pending.bytes;
    for (const struct modern_member *at = group->members; at != NULL; at = at->hh.next) {
        bytes += MEMBER_RECORDS * (each + at->id.length);
    }
    for (const struct subscribed_pattern *at = group->patterns; at != NULL; at = at->hh.next) {
        bytes += each + at->expression.length;
    }
    return bytes;
}

/* Takes the batch. */
static void empty_modern_group(struct modern_group *group, struct batch *offsets,
                               const char *reason)
{
    const struct coordinator_record *records =
        offsets->count > 0 ? coordinator_batch_views(offsets) : NULL;
    for (size_t i = 0; i < offsets->count; i++) {
        record_map_put(&group->pending, records[i].key, records[i].value);
    }
    coordinator_batch_free(offsets);
    while (group->members != NULL) {
        modern_remove(group->members);
    }
    modern_members_left(group, reason, VIEW_NULL);
    modern_set_assignment_epoch(group, group->epoch, modern_now(group));
}

void seek_modern_group(struct modern_call *call, struct modern_group *group)
{
    const struct request_context request = {call->all->coordinator, &call->context, call->api};
    struct batch *offsets = NULL;
    if (group->type != &consumer_group_type) {
        reject_type(call->response);
    } else {
        offsets = prepare(&request, call->request, removal_bytes(group), call->response);
    }
    if (offsets == NULL) {
        modern_respond(call, NULL);
        return;
    }
    call->origin = offsets->origin;
    empty_modern_group(group, offsets, REASON);
    modern_respond(call, group);
}

bool seek_remove_members(struct coordinator *coordinator, struct batch *offsets)
{
    struct modern_group *modern = modern_find(coordinator->modern, offsets->group);
    struct consumer_group *classic = coordinator_group(coordinator, offsets->group);
    if (modern != NULL && (modern->has_failed || modern->is_ending)) {
        coordinator_batch_free(offsets);
        return false;
    }
    if (modern != NULL && modern->members != NULL) {
        empty_modern_group(modern, offsets, REWIND_REASON);
        return true;
    }
    if (modern == NULL && classic != NULL && classic->member_count > 0) {
        offsets->kind = BATCH_EMPTY_GROUP;
        empty_group(coordinator, classic, REWIND_REASON);
        put_group(offsets, classic);
    }
    coordinator_emit(coordinator, offsets);
    return true;
}

struct view seek_modern_origin(const struct coordinator *coordinator, struct view group_id)
{
    const struct modern_group *group = modern_find(coordinator->modern, group_id);
    for (struct list_link *link = group != NULL ? list_first(&group->waiting) : NULL; link != NULL;
         link = list_next(&group->waiting, link)) {
        const struct modern_call *call = container_of(link, struct modern_call, link);
        if (call->origin.data != NULL) {
            return call->origin;
        }
    }
    return VIEW_NULL;
}

static bool is_within(const struct coordinator *coordinator, int64_t start_ms, int64_t duration_ms)
{
    /* The clock of an earlier coordinator may have been ahead. */
    return start_ms > 0 && start_ms > coordinator->now_ms - duration_ms &&
           start_ms < coordinator->now_ms + duration_ms;
}

bool seek_rejects_join(const struct coordinator *coordinator, const struct join_group_request *join)
{
    const struct consumer_group *group = coordinator_group(coordinator, join->group_id);
    return group != NULL &&
           is_within(coordinator, group->last_seek.time_ms, group->last_seek.duration_ms) &&
           join->member_id.length == 0 && join->protocols_count > 0 &&
           subscription_owns_partitions(join->protocols[0].metadata);
}

bool seek_is_fenced(const struct coordinator *coordinator, struct view group_id)
{
    const struct modern_group *modern = modern_find(coordinator->modern, group_id);
    if (modern != NULL) {
        return modern->type == &consumer_group_type && modern->members == NULL &&
               is_within(coordinator, modern->assignment_ms,
                         modern_number(modern->all, group_id, modern->type->session_timeout));
    }
    const struct consumer_group *group = coordinator_group(coordinator, group_id);
    return group != NULL && is_within(coordinator, group->state_timestamp_ms, group->seek_fence_ms);
}
