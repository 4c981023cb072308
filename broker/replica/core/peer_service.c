/* The requests of other replicas that need more than one part of this one. */
#include "base/min_max.h"
#include "broker/replica/core/awaited.h"
#include "broker/replica/core/group.h"
#include "broker/replica/core/partition.h"
#include "broker/replica/divergence/compare.h"
#include "broker/replica/peer_service.h"
#include "broker/replica/reassignment/install.h"
#include "broker/replica/reassignment/throttle.h"
#include "messages/errors.h"
#include "messages/peer.h"
#include "messages/peer_install.h"
#include "protocol/records.h"

enum { READ_BYTES_MAX = 8 * 1024 * 1024, SYNC_WAIT_MS = 5 };

static int16_t sender_error(const struct replicas *replicas, const struct group *group,
                            int32_t sender)
{
    if (group == NULL) {
        return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return replicas_knows_sender(replicas, group, sender) ? KAFKA_NONE
                                                          : KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

void replicas_leader_announced(struct replicas *replicas, uint64_t group_id)
{
    awaited_end(replicas, group_id);
    grants_pass_epoch(replicas_group(replicas, group_id));
}

/* If the membership makes the asker the only voter, this node leads no more once that has
 * committed, and no replica could send the entries after it. */
static uint64_t last_for(const struct group *group, int32_t asker)
{
    size_t count;
    bool is_alone = true;
    const struct raft_member *members = raft_members(group->raft, &count);
    for (size_t i = 0; i < count; i++) {
        is_alone = is_alone && ((members[i].flags & RAFT_LEARNER) != 0 || members[i].id == asker);
    }
    return is_alone ? raft_members_index(group->raft) : raft_last_index(group->raft);
}

struct peer_confirm_response group_confirmed_position(const struct group *group, int32_t asker)
{
    bool is_removed = group->leads && !group_is_changing(group) && !group_has_member(group, asker);
    return (struct peer_confirm_response){.term = (int64_t)raft_term(group->raft),
                                          .last_index = (int64_t)last_for(group, asker),
                                          .is_removed = is_removed};
}

void replicas_install(struct replicas *replicas, uint64_t group_id, struct install_order *order)
{
    struct group *group = replicas_group(replicas, group_id);
    int16_t error = sender_error(replicas, group, order->leader);
    if (error != KAFKA_NONE) {
        order->done(order, error);
    } else {
        install_take(group, order);
    }
}

static size_t read_size(const struct group *group, int32_t partition, int32_t max_bytes)
{
    size_t most = max_bytes < 1 ? 1 : min_u64((uint64_t)max_bytes, READ_BYTES_MAX);
    return throttle_bytes(group, partition, THROTTLE_LEADER, most);
}

/* Moves *offset behind the batches that the sender's previous read gets. */
static int16_t skip(struct group *group, const struct peer_read_request *wire, int64_t *offset)
{
    struct buffer skipped = {0};
    size_t most = read_size(group, wire->partition_index, wire->skip_bytes);
    int16_t error = install_read(group, wire->partition_index, *offset, most, &skipped);
    struct view rest = buffer_view(&skipped);
    struct view batch;
    struct batch_header header;
    while (batch_next(&rest, &batch, &header) == STATUS_OK) {
        *offset = batch_last_offset(&header) + 1;
    }
    buffer_free(&skipped);
    return error;
}

/* Reads at no more than the leader's rate; the wait is above 0 when it is too early. */
static int16_t read_held(struct group *group, const struct peer_read_request *wire,
                         struct peer_read_response *response, struct buffer *batches)
{
    int32_t partition = wire->partition_index;
    response->wait_ms = (int32_t)throttle_wait_ms(group, partition, THROTTLE_LEADER);
    if (response->wait_ms == 0 && install_awaits_sync(group)) {
        response->wait_ms = SYNC_WAIT_MS;
    }
    if (response->wait_ms > 0) {
        return KAFKA_NONE;
    }
    response->offset = wire->offset;
    if (wire->skip_bytes > 0) {
        int16_t error = skip(group, wire, &response->offset);
        if (error != KAFKA_NONE || response->offset >= wire->end_offset) {
            return error;
        }
    }
    size_t most = read_size(group, partition, wire->max_bytes);
    int16_t error = install_read(group, partition, response->offset, most, batches);
    throttle_count(group, partition, THROTTLE_LEADER, batches->length);
    return error;
}

static int64_t allowed_offset_of(const struct group *group, int32_t number)
{
    const struct partition *partition = group == NULL ? NULL : group_partition(group, number);
    return replica_is_open(partition) ? replica_cleanable_offset(partition) : 0;
}

bool replicas_serve_read(struct replicas *replicas, struct served_read *read,
                         const struct peer_read_request *request,
                         struct peer_read_response *response, struct buffer *batches)
{
    struct group *group = replicas_group(replicas, (uint64_t)request->group);
    int64_t allowed_offset = allowed_offset_of(group, request->partition_index);
    const struct shard_dir *dir = group != NULL ? group->dir : &replicas->dirs[METADATA_DIR];
    log_prefetch_begin(&read->prefetch, dir->logs, read->retry);
    response->error_code =
        sender_error(replicas, request->partition_index >= 0 ? group : NULL, read->sender);
    if (response->error_code == KAFKA_NONE && read->version == 0 &&
        request->offset < allowed_offset) {
        response->error_code = KAFKA_UNSUPPORTED_VERSION; /* it has yet to learn the format level */
    } else if (response->error_code == KAFKA_NONE) {
        response->allowed_offset = allowed_offset;
        response->error_code = read_held(group, request, response, batches);
    }
    response->batches = buffer_view(batches);
    return !log_prefetch_submit(&read->prefetch);
}

bool replicas_serve_compare(struct replicas *replicas, struct served_read *read,
                            const struct peer_compare_request *request,
                            struct peer_compare_response *response, struct confirm *confirm)
{
    struct group *group = replicas_group(replicas, (uint64_t)request->group);
    *response =
        (struct peer_compare_response){.error_code = sender_error(replicas, group, read->sender)};
    if (response->error_code != KAFKA_NONE) {
        log_prefetch_cancel(&read->prefetch);
        return true;
    }
    if (request->kind != COMPARE_CONFIRM) {
        log_prefetch_begin(&read->prefetch, group->dir->logs, read->retry);
        *response = compare_respond(group, read->sender, request);
        return !log_prefetch_submit(&read->prefetch);
    }
    response->error_code = compare_respond(group, read->sender, request).error_code;
    if (response->error_code != KAFKA_NONE) {
        return true;
    }
    confirm->has_asker = true;
    confirm->asker = read->sender;
    group_confirm(group, confirm);
    return false;
}
