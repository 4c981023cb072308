/* The leader's side: tells a replica what to install, and reads logs for it. A call that fails is
 * reported to Raft, which asks again when the replica shows itself; one that has no slot
 * (catch_up_slots.h) has its turn in the same way. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/log.h"
#include "base/memory.h"
#include "base/planted.h"
#include "broker/node.h"
#include "broker/replica/caching/held_batches.h"
#include "broker/replica/caching/write_cache.h"
#include "broker/replica/core/shard_replicas.h"
#include "broker/replica/delay/delay_store.h"
#include "broker/replica/reassignment/install.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/core/topic_logs.h"
#include "broker/peer/peers.h"
#include "messages/errors.h"
#include "messages/peer_install.h"
#include "protocol/api_table.h"
#include "protocol/codec.h"
#include "storage/arrivals.h"
#include "storage/cache/log_cache.h"
#include "storage/verify/log_repair.h"

enum {
    INSTALL_VERSION = 2,
    SENDING_MS = 10 * 60 * 1000, /* the replica itself notices when it gets nothing more */
    PRODUCER_BYTES_MAX = 64 * 1024 * 1024, /* of the snapshots in one request */
};

struct install_sending {
    struct peer_call call;
    struct list_link link; /* in the group's */
    struct catch_up_slot slot;
    struct group *group;
    uint64_t index;
};

static void tell_raft(struct group *group, int32_t node, uint64_t index)
{
    struct raft_event event = {.kind = RAFT_EVENT_SNAPSHOT_DONE};
    event.snapshot.node = node;
    event.snapshot.index = index;
    group_step(group, &event);
}

static void drop(struct install_sending *sending)
{
    list_remove(&sending->slot.link);
    list_remove(&sending->link);
    free(sending);
}

static int16_t error_of(enum status status, struct slice body)
{
    struct peer_install_response response;
    if (status == STATUS_OK &&
        message_decode_flat_whole(&peer_install_response_type, 0, slice_view(body), &response) !=
            STATUS_OK) {
        status = STATUS_INVALID;
    }
    return status == STATUS_OK ? response.error_code : KAFKA_NETWORK_EXCEPTION;
}

static void answered(struct peer_call *call, enum status status, struct slice body)
{
    struct install_sending *sending = container_of(call, struct install_sending, call);
    struct group *group = sending->group;
    int32_t node = call->node;
    uint64_t index = sending->index;
    int16_t error = error_of(status, body);
    drop(sending);
    if (error == KAFKA_NONE) {
        log_debug("replica", "The replica of %s on node %d has caught up to Raft index "
                  "%" PRIu64 ".", GROUP_LABEL(group), node, index);
    } else {
        log_debug("replica", "The catch-up of %s on node %d failed: %s. Retrying.",
                  GROUP_LABEL(group), node, kafka_error_name(error));
    }
    tell_raft(group, node, error == KAFKA_NONE ? index : 0);
}

static void fill_members(const struct group *group, struct arena *arena,
                         struct peer_install_request *request)
{
    struct raft_member alone = {.id = group->shard->broker->node_id, .flags = RAFT_VOTER};
    const struct raft_member *members = group->members.count > 0 ? group->members.items : &alone;
    size_t count = group->members.count > 0 ? group->members.count : 1;
    request->members = arena_take(arena, count, sizeof *request->members);
    request->members_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        request->members[i] = (struct peer_install_request_member){
            .node_id = members[i].id, .flags = (int8_t)members[i].flags};
    }
}

/* The local part of a tiered log does not yield all its producers. */
static struct view producers_of(const struct partition *partition, struct arena *arena,
                                size_t *room)
{
    struct buffer snapshot = {0};
    struct view copy = VIEW_LITERAL("");
    if (partition->tiers == NULL) {
        return copy;
    }
    producer_state_save(partition_log_producers(partition->log), INT64_MAX, &snapshot);
    if (snapshot.length <= *room) {
        copy.data = memcpy(arena_take(arena, snapshot.length, 1), snapshot.data, snapshot.length);
        copy.length = snapshot.length;
        *room -= snapshot.length;
    }
    buffer_free(&snapshot);
    return copy;
}

/* They follow the message (peer-install.schema). */
static void append_past_producers(const struct group *group, struct buffer *body)
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            buffer_append_be32(body, 0);
            size_t start = body->length;
            id_ranges_encode(&at->past_producers, body);
            store_be32(body->data + start - sizeof(uint32_t), (uint32_t)(body->length - start));
        }
    }
}

static void append_horizons(const struct group *group, struct buffer *body)
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            const struct producer_horizon horizon = producer_state_horizon(
                partition_log_producers(at->log), partition_log_end(at->log));
            buffer_append_be32(body, 3 * sizeof(uint64_t));
            buffer_append_be64(body, (uint64_t)horizon.known_from);
            buffer_append_be64(body, (uint64_t)horizon.active_from);
            buffer_append_be64(body, (uint64_t)horizon.kept_from);
        }
    }
}

static void append_arrivals(const struct group *group, struct buffer *body)
{
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            const struct view arrivals = arrivals_of(at->log);
            buffer_append_be32(body, (uint32_t)arrivals.length);
            buffer_append(body, arrivals.data, arrivals.length);
        }
    }
}

static void encode(const struct group *group, struct buffer *body)
{
    size_t room = PRODUCER_BYTES_MAX;
    struct arena arena;
    struct peer_install_request request = {
        .group = (int64_t)group->id,
        .leader_id = group->shard->broker->node_id,
        .term = (int64_t)raft_term(group->raft),
        .index = (int64_t)group->applied_index + (planted(PLANT_INSTALL_OFF_BY_ONE) ? 1 : 0),
        .index_term = (int64_t)group->applied_term,
        .move_epoch = group->move_epoch.applied,
    };
    arena_init(&arena, SIZE_MAX / 2);
    fill_members(group, &arena, &request);
    request.partitions = arena_take(&arena, topic_log_count(group), sizeof *request.partitions);
    for (int32_t i = 0; i < group->partition_count; i++) {
        for (const struct partition *at = group->partitions[i]; at != NULL; at = at->next_log) {
            int64_t end = partition_log_end(at->log);
            request.partitions[request.partitions_count++] =
                (struct peer_install_request_partition){
                    .partition_index = at->number,
                    .log_start_offset = partition_log_start(at->log),
                    .end_offset = planted(PLANT_INSTALL_SHORT) && end > 0 ? end - 1 : end,
                    .producers = producers_of(at, &arena, &room),
                };
        }
    }
    message_encode_valid(&peer_install_request_type, INSTALL_VERSION, &request, body);
    arena_free(&arena);
    append_past_producers(group, body);
    buffer_append_be32(body, (uint32_t)group->lost_tail.event.length);
    lost_tail_save(group, body);
    append_horizons(group, body);
    append_arrivals(group, body);
}

static bool is_under_way(const struct group *group, int32_t node)
{
    for (struct list_link *link = list_first(&group->installs); link != NULL;
         link = list_next(&group->installs, link)) {
        if (container_of(link, struct install_sending, link)->call.node == node) {
            return true;
        }
    }
    return false;
}

void install_send(struct group *group, int32_t node)
{
    struct buffer body = {0};
    if (is_under_way(group, node)) {
        return; /* its end is told to Raft */
    }
    struct install_sending *sending = memory_new_zero(1, sizeof *sending);
    if (!group_is_online(group) || group->applied_index == 0 ||
        !catch_up_slots_take(group, node, &sending->slot)) {
        free(sending);
        tell_raft(group, node, 0);
        return;
    }
    sending->group = group;
    sending->index = group->applied_index;
    sending->call = (struct peer_call){
        .node = node, .api_key = API_PEER_INSTALL, .timeout_ms = SENDING_MS, .done = answered};
    list_push_back(&group->installs, &sending->link);
    sending->call.api_version = INSTALL_VERSION;
    encode(group, &body);
    sending->call.is_metadata = group->id == METADATA_GROUP_ID;
    peers_call(group->shard, &sending->call, buffer_view(&body));
    buffer_free(&body);
}

void install_cancel(struct group *group)
{
    struct list_link *link;
    catch_up_slots_end_wait(group);
    while ((link = list_first(&group->installs)) != NULL) {
        struct install_sending *sending = container_of(link, struct install_sending, link);
        if (list_contains(&sending->call.link)) {
            peers_cancel(group->shard, &sending->call);
        }
        drop(sending);
    }
}

uint64_t install_needed(const struct group *group)
{
    uint64_t needed = UINT64_MAX;
    for (struct list_link *link = list_first(&group->installs); link != NULL;
         link = list_next(&group->installs, link)) {
        uint64_t index = container_of(link, struct install_sending, link)->index;
        needed = index < needed ? index : needed;
    }
    return needed;
}

bool install_awaits_sync(struct group *group)
{
    struct list_link *last = list_last(&group->installs);
    bool waits = last != NULL && container_of(last, struct install_sending, link)->index >
                                     held_batches_stable(group).index;
    if (waits) {
        write_cache_sync(group);
    }
    return waits;
}

int16_t install_read(struct group *group, int32_t number, int64_t offset, size_t max_bytes,
                     struct buffer *out)
{
    struct partition *partition = group_log(group, number, false);
    if (partition == NULL || partition->log == NULL) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (!group_is_online(group) || partition->damaged || divergence_witness(group) >= 0) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    int64_t held_from = log_cache_held_from(partition->log);
    if (offset >= held_from) {
        int64_t end = partition_log_end(partition->log);
        return offset < end    ? KAFKA_OFFSET_NOT_AVAILABLE
               : offset == end ? KAFKA_NONE
                               : KAFKA_OFFSET_OUT_OF_RANGE;
    }
    struct log_read read;
    enum status status =
        partition_log_read_below(partition->log, offset, held_from, max_bytes, true, &read);
    if (status != STATUS_OK) {
        unread_log(group, status);
        return status == STATUS_OUT_OF_RANGE ? KAFKA_OFFSET_OUT_OF_RANGE
                                             : KAFKA_KAFKA_STORAGE_ERROR;
    }
    assert(max_bytes > 0);
    status = log_read_copy(partition->log, &read, out);
    log_read_release(&read);
    unread_log(group, status);
    return status == STATUS_OK ? KAFKA_NONE : KAFKA_KAFKA_STORAGE_ERROR;
}
