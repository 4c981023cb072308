/* Requests that concern one group: JoinGroup, SyncGroup, Heartbeat, LeaveGroup, OffsetCommit,
 * TxnOffsetCommit, OffsetDelete. The request travels to the group's shard, stays there while the
 * coordinator thinks, and is answered from there. */
#include "broker/api/groups/group_call.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "broker/api/handlers.h"
#include "broker/api/legacy/zookeeper_offsets.h"
#include "broker/api/transactions/verification.h"
#include "broker/config/topic_name.h"
#include "broker/metadata/cache/metadata_cache.h"
#include "broker/metadata/topic_image.h"
#include "broker/api/groups/offsets_group.h"
#include "broker/api/groups/old_offsets.h"
#include "broker/node.h"
#include "broker/peer/directory.h"
#include "broker/request/accounting.h"
#include "broker/request/authorize.h"
#include "broker/request/waiting.h"
#include "io/clock.h"
#include "messages/heartbeat.h"
#include "messages/join_group.h"
#include "messages/leave_group.h"
#include "messages/offset_commit.h"
#include "messages/offset_delete.h"
#include "messages/sync_group.h"
#include "messages/txn_offset_commit.h"
#include "protocol/api_table.h"

enum { TXN_COMMIT_ABORTABLE_VERSION = 4, TXN_COMMIT_ADDING_VERSION = 5 };

struct group_request {
    struct coordinator_call call;
    struct request *request;
    struct shard *shard;        /* of the group's partition */
    uint64_t partition_group;
    int32_t partition;
};

struct commit_verification {
    struct verification base;
    struct group_request *group;
};

/* "/127.0.0.1", as Kafka keeps it. */
static struct view client_host(struct request *request)
{
    const char *address = request->connection == NULL ? "" : request->connection->address;
    const char *colon = strrchr(address, ':');
    int length = colon == NULL ? (int)strlen(address) : (int)(colon - address);
    return arena_format(&request->arena, "/%.*s", length, address);
}

struct coordinator_context group_call_context(struct request *request)
{
    const struct mirror_image *mirrors = &request->home->metadata->cluster->mirrors;
    bool named = request->client_id.data != NULL;
    return (struct coordinator_context){
        .now_ms = clock_wall_ms(),
        .version = request->api_version,
        .client_id = named ? request->client_id : VIEW_EMPTY,
        .client_host = client_host(request),
        .is_service = request->connection != NULL && request->connection->is_service,
        .follows_switch = record_table_count(mirrors->switched) > 0,
    };
}

struct topic_image *group_call_topic(const struct request *request)
{
    struct topic_image *topic =
        metadata_topic(request->home->metadata, VIEW_LITERAL(TOPIC_CONSUMER_OFFSETS));
    return topic != NULL && topic->partition_count > 0 ? topic : NULL;
}

bool group_call_may_use_topic(struct coordinator_call *call, struct shard *here, struct view topic)
{
    assert(call->client != NULL);
    bool changes_offsets = call->api == API_OFFSET_COMMIT || call->api == API_TXN_OFFSET_COMMIT ||
                           call->api == API_OFFSET_DELETE || call->api == API_SEEK_GROUP ||
                           call->api == API_ALTER_SHARE_GROUP_OFFSETS ||
                           call->api == API_DELETE_SHARE_GROUP_OFFSETS;
    return request_may(call->client, here, changes_offsets ? ACL_READ : ACL_DESCRIBE, ACL_TOPIC,
                       topic);
}

static void answered(struct coordinator_call *call, enum api_key api, const void *response)
{
    struct group_request *group = container_of(call, struct group_request, call);
    assert((int16_t)api == group->request->api_key);
    (void)api;
    request_answer(group->request, group->shard, response);
}

/* A denied topic keeps its own error, as in Kafka. */
static void reject_commit(struct group_request *group, int16_t error)
{
    struct request *request = group->request;
    struct txn_offset_commit_response response;
    assert(request->api_key == API_TXN_OFFSET_COMMIT && error != KAFKA_NONE);
    coordinator_refuse(API_TXN_OFFSET_COMMIT, request->api_version, request->message,
                       (enum kafka_error)error, &request->arena, &response);
    for (int32_t t = 0; t < response.topics_count; t++) {
        struct txn_offset_commit_response_txn_offset_commit_response_topic *out =
            &response.topics[t];
        const struct topic_image *by_id =
            metadata_topic_by_id(group->shard->metadata, out->topic_id);
        struct view name = by_id != NULL ? by_id->name : out->name;
        bool is_denied =
            name.length > 0 && !group_call_may_use_topic(&group->call, group->shard, name);
        for (int32_t p = 0; p < out->partitions_count && is_denied; p++) {
            out->partitions[p].error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
        }
    }
    request_answer(request, group->shard, &response);
}

static void verified(struct transaction_write *write, int16_t error)
{
    struct group_request *group =
        container_of(write, struct commit_verification, base.write)->group;
    if (error == KAFKA_NONE) {
        coordinators_call(group->shard, group->partition_group, group->partition, &group->call);
        return;
    }
    if (error == KAFKA_COORDINATOR_NOT_AVAILABLE) {
        error = KAFKA_COORDINATOR_LOAD_IN_PROGRESS; /* the client retries at this broker */
    } else if (error == KAFKA_NOT_LEADER_OR_FOLLOWER) {
        error = KAFKA_NOT_COORDINATOR;
    }
    reject_commit(group, error);
}

/* Offsets in a transaction are a transactional write to the group's partition. */
static void verify_commit(struct group_request *group, struct partition *partition)
{
    struct request *request = group->request;
    const struct txn_offset_commit_request *message = request->message;
    struct commit_verification *verification = request_take(request, 1, sizeof *verification);
    verification->group = group;
    verification->base = (struct verification){
        .write = {.producer_id = message->producer_id, .epoch = message->producer_epoch,
                  .done = verified},
        .transactional_id = message->transactional_id,
        .adds = request->api_version >= TXN_COMMIT_ADDING_VERSION,
        .knows_abortable = request->api_version >= TXN_COMMIT_ABORTABLE_VERSION,
    };
    if (partition == NULL || partition_error(partition) != KAFKA_NONE) {
        verified(&verification->base.write, KAFKA_NOT_LEADER_OR_FOLLOWER);
    } else {
        verification_start(&verification->base, partition);
    }
}

static void arrived(struct shard *shard, struct mail *mail)
{
    struct request *request = request_of_mail(mail);
    struct group_request *group = request->state;
    assert(shard == group->shard);
    assert(group->request == request);
    if (request->audit != NULL &&
        (request->api_key == API_OFFSET_COMMIT || request->api_key == API_SEEK_GROUP)) {
        old_offsets_read_committed(request, shard);
    }
    if (request->api_key == API_TXN_OFFSET_COMMIT) {
        verify_commit(
            group, replicas_partition(shard->replicas, group->partition_group, group->partition));
    } else {
        coordinators_call(shard, group->partition_group, group->partition, &group->call);
    }
}

void group_call_refuse(struct request *request, int16_t error)
{
    void *response = request_take(request, 1, request->api->response->body->size_bytes);
    coordinator_refuse((enum api_key)request->api_key, request->api_version, request->message,
                       (enum kafka_error)error, &request->arena, response);
    request_answer(request, request->home, response);
}

void group_call(struct request *request, struct view group_id)
{
    struct topic_image *topic = group_call_topic(request);
    if (topic == NULL) {
        group_call_refuse(request, KAFKA_NOT_COORDINATOR);
        return;
    }
    bool waits = request->api_key == API_JOIN_GROUP || request->api_key == API_SYNC_GROUP;
    if (waits && !waiting_admits(request)) {
        group_call_refuse(request, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    struct broker *broker = request->home->broker;
    struct group_request *group = request_take(request, 1, sizeof *group);
    assert(request->state == NULL);
    accounting_group(request, group_id);
    group->request = request;
    group->call = (struct coordinator_call){.type = &group_coordinator_type,
                                            .api = (enum api_key)request->api_key,
                                            .request = request->message,
                                            .context = group_call_context(request),
                                            .arena = &request->arena,
                                            .answered = answered,
                                            .may_use_topic = group_call_may_use_topic,
                                            .client = request};
    group->partition =
        coordinator_partition_of_group(request->home, group_id, topic->partition_count);
    group->partition_group = topic_image_group(topic, group->partition)->id;
    group->shard = broker_shard_of(broker, group->partition_group);
    request->state = group;
    request->is_with_coordinator = true;
    if (request->api_key == API_SYNC_GROUP &&
        directory_get(broker->directory, group->partition_group).leader == broker->node_id) {
        request->connection->synced_partition_group = group->partition_group;
    }
    if (group->shard == request->home) {
        arrived(request->home, &request->mail);
    } else {
        request_send(request, group->shard, arrived);
    }
}

void join_group_handle(struct request *request)
{
    group_call(request, ((const struct join_group_request *)request->message)->group_id);
}

void sync_group_handle(struct request *request)
{
    group_call(request, ((const struct sync_group_request *)request->message)->group_id);
}

void heartbeat_handle(struct request *request)
{
    group_call(request, ((const struct heartbeat_request *)request->message)->group_id);
}

void leave_group_handle(struct request *request)
{
    group_call(request, ((const struct leave_group_request *)request->message)->group_id);
}

void offset_commit_handle(struct request *request)
{
    const struct offset_commit_request *message = request->message;
    if (request->api_version == 0) {
        zookeeper_offsets_handle(request, message->group_id);
    } else {
        group_call(request, message->group_id);
    }
}

void txn_offset_commit_handle(struct request *request)
{
    const struct txn_offset_commit_request *message = request->message;
    if (!request_may(request, request->home, ACL_READ, ACL_GROUP, message->group_id)) {
        group_call_refuse(request, KAFKA_GROUP_AUTHORIZATION_FAILED);
    } else if (message->group_id.length == 0) {
        group_call_refuse(request, KAFKA_INVALID_GROUP_ID);
    } else {
        group_call(request, message->group_id);
    }
}

void offset_delete_handle(struct request *request)
{
    group_call(request, ((const struct offset_delete_request *)request->message)->group_id);
}
