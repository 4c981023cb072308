/* PeerInstall and PeerRead: another node's leader wants this replica to catch up from its logs, and
 * a replica reads them. Both run on the group's shard. */
#include <assert.h>

#include "base/bytes.h"
#include "broker/api/handlers.h"
#include "broker/node.h"
#include "broker/replica/peer_service.h"
#include "broker/request/request.h"
#include "broker/peer/liveness.h"
#include "messages/errors.h"
#include "messages/peer_install.h"
#include "raft/members.h"
#include "storage/log_prefetch.h"

struct install_state {
    struct install_order order;
    struct request *request;
    struct shard *shard;         /* of the group */
};

static void answer_install(struct install_state *state, int16_t error)
{
    struct peer_install_response response = {.error_code = error};
    request_answer(state->request, state->shard, &response);
}

static void install_done(struct install_order *order, int16_t error)
{
    answer_install(container_of(order, struct install_state, order), error);
}

/* The bytes after the message. */
static struct view trailer_of(struct request *request)
{
    struct peer_install_request message;
    struct view rest = request->body;
    enum status status = message_decode(&peer_install_request_type, request->api_version, &rest,
                                        &request->arena, &message);
    return status == STATUS_OK ? rest : VIEW_EMPTY;
}

/* The next field of the trailer; empty if the trailer ends before it. */
static struct view take_field(struct view *trailer)
{
    const size_t prefix = sizeof(uint32_t);
    if (trailer->length < prefix || load_be32(trailer->data) > trailer->length - prefix) {
        return VIEW_EMPTY;
    }
    struct view bytes = view_slice(*trailer, prefix, load_be32(trailer->data));
    *trailer = view_slice(*trailer, prefix + bytes.length, trailer->length - prefix - bytes.length);
    return bytes;
}

static bool fill_order(struct install_state *state)
{
    struct request *request = state->request;
    const struct peer_install_request *wire = request->message;
    size_t member_count = (size_t)wire->members_count;
    size_t partition_count = (size_t)wire->partitions_count;
    if (wire->members_count < 1 || wire->members_count > RAFT_MEMBERS_MAX ||
        wire->partitions_count < 0 || wire->index < 1 || wire->index_term < 1 || wire->term < 1) {
        return false;
    }
    struct raft_member *members = request_take(request, member_count, sizeof *members);
    for (size_t i = 0; i < member_count; i++) {
        members[i] = (struct raft_member){.id = wire->members[i].node_id,
                                          .flags = (uint8_t)wire->members[i].flags};
    }
    if (!raft_members_valid(members, member_count)) {
        return false;
    }
    struct install_partition *partitions =
        request_take(request, partition_count, sizeof *partitions);
    struct view trailer = trailer_of(request);
    for (size_t i = 0; i < partition_count; i++) {
        const struct peer_install_request_partition *from = &wire->partitions[i];
        if (from->log_start_offset < 0 || from->end_offset < from->log_start_offset) {
            return false;
        }
        partitions[i] = (struct install_partition){
            from->partition_index, from->log_start_offset, from->end_offset, from->producers,
            take_field(&trailer)};
    }
    state->order = (struct install_order){
        .leader = liveness_id(request->connection->peer),
        .term = (uint64_t)wire->term,
        .index = (uint64_t)wire->index,
        .index_term = (uint64_t)wire->index_term,
        .members = members,
        .member_count = member_count,
        .move_epoch = wire->move_epoch,
        .partitions = partitions,
        .partition_count = partition_count,
        .lost_tail = take_field(&trailer),
        .done = install_done,
    };
    for (size_t i = 0; i < partition_count; i++) {
        const struct view field = take_field(&trailer);
        if (field.length >= 3 * sizeof(uint64_t)) {
            partitions[i].horizon = (struct producer_horizon){
                .known_from = (int64_t)load_be64(field.data),
                .active_from = (int64_t)load_be64(field.data + sizeof(uint64_t)),
                .kept_from = (int64_t)load_be64(field.data + 2 * sizeof(uint64_t))};
        }
    }
    for (size_t i = 0; i < partition_count; i++) {
        partitions[i].arrivals = take_field(&trailer);
    }
    return true;
}

static void install_arrived(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    struct install_state *state = request->state;
    const struct peer_install_request *wire = request->message;
    state->shard = shard;
    replicas_install(shard->replicas, (uint64_t)wire->group, &state->order);
}

void peer_install_handle(struct request *request)
{
    const struct peer_install_request *wire = request->message;
    struct install_state *state = request_take(request, 1, sizeof *state);
    assert(request->connection->peer != NULL);
    request->state = state;
    state->request = request;
    state->shard = request->home;
    if (!fill_order(state)) {
        answer_install(state, KAFKA_INVALID_REQUEST);
        return;
    }
    request_send(request, broker_shard_of(request->home->broker, (uint64_t)wire->group),
                 install_arrived);
}

struct read_state {
    struct served_read read;
    struct request *request;
    struct shard *shard;
};

/* Runs again after each miss of the page cache. */
static void try_read(struct log_prefetch *prefetch)
{
    struct read_state *state = container_of(prefetch, struct read_state, read.prefetch);
    struct peer_read_response response = peer_read_response_default;
    struct buffer batches = {0};
    if (replicas_serve_read(state->shard->replicas, &state->read, state->request->message,
                            &response, &batches)) {
        request_answer(state->request, state->shard, &response);
    }
    buffer_free(&batches);
}

static void read_arrived(struct shard *shard, struct mail *mail)
{
    struct read_state *state = request_of_mail(mail)->state;
    assert(shard == state->shard);
    (void)shard;
    try_read(&state->read.prefetch);
}

void peer_read_handle(struct request *request)
{
    const struct peer_read_request *wire = request->message;
    assert(request->connection->peer != NULL);
    struct read_state *state = request_take(request, 1, sizeof *state);
    state->read = (struct served_read){.retry = try_read,
                                     .sender = liveness_id(request->connection->peer),
                                     .version = request->api_version};
    state->request = request;
    state->shard = broker_shard_of(request->home->broker, (uint64_t)wire->group);
    request->state = state;
    request_send(request, state->shard, read_arrived);
}
